// Package tscmd has the TS.* commands, in the dialect of RedisTimeSeries. docs/using/time-series.md lists the
// differences.
//
// Clients rely on two liberties of that dialect: an option counts wherever its keyword first stands, and unknown words
// are ignored. So the handlers find their options with [command.Args.Seek].
//
// These commands use keys that they do not name ([command.UndeclaredKeys]). A query by labels locks each shard. A write
// does so only when it reaches the destination of a rule, which most samples do not. Compaction is deterministic, so
// replicas get only the samples of the source.
package tscmd
