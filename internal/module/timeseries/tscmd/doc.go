// Package tscmd has the TS.* commands, in the dialect of RedisTimeSeries. docs/internals/differences.md lists the
// differences.
//
// Clients rely on that dialect's lax parsing: an option counts wherever its keyword first appears, even among the
// labels. So the handlers find their options with [command.Args.Seek], and then check that no word is left over
// (options.go).
//
// These commands use keys that they do not name ([command.UndeclaredKeys]). A query by labels uses a read view, and
// runs in slices that lock one partition at a time (reader.go). A write locks the partitions of a rule's destinations
// only when it reaches them, which most samples do not (locking.go). Compaction is deterministic, so replicas get only
// the samples of the source.
package tscmd
