// Package setcmd implements the set commands.
//
// Each command or small group has its own file. Package set stores the members; this package
// produces the replies, events and effects.
package setcmd

import (
	"sigrun/internal/command"
	"sigrun/internal/datatype/set"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/keyspace"
)

// Handlers returns the handlers of this package by the names of their rows.
func Handlers() map[string]command.Handler {
	return map[string]command.Handler{
		"sadd":        runSAdd,
		"scard":       runSCard,
		"sdiff":       runSDiff,
		"sdiffcard":   runSDiffCard,
		"sdiffstore":  runSDiffStore,
		"sinter":      runSInter,
		"sintercard":  runSInterCard,
		"sinterstore": runSInterStore,
		"sismember":   runSIsMember,
		"smembers":    runSMembers,
		"smismember":  runSMIsMember,
		"smove":       runSMove,
		"spop":        runSPop,
		"srandmember": runSRandMember,
		"srem":        runSRem,
		"sscan":       runSScan,
		"sunion":      runSUnion,
		"sunioncard":  runSUnionCard,
		"sunionstore": runSUnionStore,
	}
}

// Command names and keywords used in effects.
var (
	wordSRem   = []byte("SREM")
	wordUnlink = []byte("UNLINK")
)

// read looks k up for a reading command: ok is false if it is absent, and err
// set if it holds no set.
func read(c *command.Ctx, k keyspace.Key) (s set.Set, ok bool, err error) {
	o, ok, err := c.Read(k, set.Is)
	if ok {
		s = set.Of(o)
	}
	return s, ok, err
}

// mutate looks up the set at k for writing. ok is false if the key is absent, and err is set if it has another type.
func mutate(c *command.Ctx, k keyspace.Key) (m keyspace.Mutable, s set.Set, ok bool, err error) {
	if ok, err = c.Mutate(&m, k, set.Is); ok {
		s = set.Of(m.Object)
	}
	return m, s, ok, err
}

// writeBack writes s back to the record m if its encoding or block has changed.
func writeBack(m *keyspace.Mutable, s *set.Set) {
	if s.Kind != m.Kind() || s.Word != m.Word() {
		m.Set(s.Kind, s.Word)
	}
}

// shrunk finishes the removal of n members from s, the set at k. It saves s, sends the event, and deletes the key if s
// is empty.
func shrunk(c *command.Ctx, k keyspace.Key, m *keyspace.Mutable, s *set.Set, n int, event string) {
	writeBack(m, s)
	m.Changed(n)
	c.Event(command.EventSet, event, k.B)
	if s.Len() == 0 {
		m.Remove()
		c.Event(command.EventGeneric, "del", k.B)
	}
}

// replyMember appends a member as a string.
func replyMember(w *resp.Writer, m set.Member) {
	if m.IsInt {
		w.BulkInt(m.Int)
	} else {
		w.Bulk(m.Bytes())
	}
}
