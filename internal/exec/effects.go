package exec

import (
	"strconv"

	"sigrun/internal/base/invariant"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/state"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/feed"
	"sigrun/internal/storage/keyspace"
)

// This file puts the changes of commands into the feed, and counts them for the
// save points.
//
// A replica or a restart must arrive at the same data by running the feed from one end to the other, although the
// commands ran on several loops at once. It would be cheapest for each loop to append its effects once, at the end of
// its tick. But two loops could then change a key in one order, and append in the other.
//
// So a worker appends an effect while the command's partitions are still locked. Effects on one key then appear in the
// feed in the order in which they happened, and any visible change is already in the feed; durability.go relies on
// that. The effects of a transaction or a script are collected, and appended as one unit when it ends.
//
// The worker does this, not the handler. A command's effect is its own command line, unless the handler supplies
// another one (command.Ctx.Effect), as it must if the result depends on the time or on chance. Handlers therefore know
// nothing of the AOF, which is just a reader of the feed.

// effectWriter appends the effects of one worker.
type effectWriter struct {
	w     *worker
	muted bool // the worker replays commands, so it appends nothing

	unpublished int64 // changes not yet added to Engine.Dirty
	unit        feed.Unit
	changed     changedKeys      // the keys that unit changes; only in a quorum group
	collecting  bool             // a transaction is running
	asPrimary   bool             // the server was a primary when the transaction began
	script      *command.Effects // the running script's effects, or nil
	scriptDB    int              // the database of the script's last effect
}

// enabled reports whether anybody reads the effects.
func (ew *effectWriter) enabled() bool {
	return ew.w.engine.Feed.Enabled() && !ew.muted && !ew.onReplica()
}

// inGroup reports whether the effects go to a quorum group.
func (ew *effectWriter) inGroup() bool { return ew.w.engine.Durability.Grouped() && !ew.muted }

// onReplica reports whether the feed only relays a primary's stream, so that local effects must stay out of it. A
// transaction that demotes the server still appends until it ends, so that its effects stay together.
func (ew *effectWriter) onReplica() bool {
	return ew.w.engine.State.Any(state.Replica) && !ew.asPrimary && ew.unit.Count() == 0
}

// noteLocal remembers the command that has just run for s, if it is a client's write to a replica.
func (ew *effectWriter) noteLocal(c *command.Ctx, s *session.Session) {
	// Test s.Conn instead of the session's flags: s may be blocked on another loop, which is free to change them.
	if ew.onReplica() && s.Conn != nil && c.Spec.Is(command.Write) {
		ew.w.engine.Local.wrote(c)
	}
}

// commit records the changes of the command that has just run for s.
func (ew *effectWriter) commit(c *command.Ctx, s *session.Session) {
	if c.Outcome.Changes == 0 && !c.Outcome.Published {
		return
	}
	ew.unpublished += int64(c.Outcome.Changes)
	if invariant.Enabled {
		ew.checkPropagated(c)
	}
	if c.Propagating() {
		ew.append(c, s)
	} else if ew.w.engine.State.Any(state.Replica) {
		ew.noteLocal(c, s)
	}
}

// checkPropagated asserts that a change in a group reaches the other members.
func (ew *effectWriter) checkPropagated(c *command.Ctx) {
	lost := !c.Propagating() || c.Outcome.Effects.None()
	if lost && c.Outcome.Changes > 0 && ew.inGroup() {
		invariant.Failf("%s has changed data without an effect", c.Spec.Name)
	}
}

// appended records, in a quorum group, that the changes just appended to the feed end at offset end. The partitions of
// the changed keys are still locked.
func (ew *effectWriter) appended(end uint64) {
	if g := ew.w.engine.Durability.group.Load(); g != nil {
		ew.changed.appended(&g.offsets, end)
		g.Appended()
	}
}

// expiredOrEvicted records in a group's keyOffsets that a key has expired or was evicted, so that no reply shows its
// absence before that is committed. end is the offset after the deletion, or 0 if the deletion is part of the pending
// unit.
func (ew *effectWriter) expiredOrEvicted(key []byte, end uint64) {
	switch g := ew.w.engine.Durability.group.Load(); {
	case g == nil:
	case end == 0:
		ew.changed.add(keyspace.KeyOf(key).Hash)
	default:
		g.offsets.note(keyspace.KeyOf(key).Hash, end)
	}
}

func (ew *effectWriter) append(c *command.Ctx, s *session.Session) {
	e := &c.Outcome.Effects
	if e.None() {
		if c.Outcome.Published {
			s.Wrote = ew.w.engine.Feed.End()
		}
		return
	}
	unwrapped := e.Unwrapped
	e.AddTo(ew.unit.Extend(c.Tx.DB(), max(1, e.Count())), c.Argv)
	e.Reset()
	if ew.inGroup() && !c.Spec.RunsScript() { // addToScript has noted the keys of a script
		ew.changed.addCommand(c)
	}
	switch {
	case ew.collecting:
		return
	case unwrapped:
		s.Wrote = ew.w.engine.Feed.AppendUnwrapped(&ew.unit)
	default:
		s.Wrote = ew.w.engine.Feed.AppendUnit(&ew.unit)
	}
	ew.appended(s.Wrote)
	if c.Outcome.Changes > 0 && !c.Spec.Is(command.ReadOnly) {
		ew.w.turn.promise(s)
	}
}

// pending reports whether the running transaction or script has effects that are not in the feed yet.
func (ew *effectWriter) pending() bool {
	return ew.unit.Count() > 0 || ew.script != nil && ew.script.Count() > 0
}

// copyOf returns the memory that effects of size bytes take.
func (ew *effectWriter) copyOf(size int) int {
	if !ew.enabled() {
		return 0
	}
	return size
}

// beginTransaction collects all effects until endTransaction.
func (ew *effectWriter) beginTransaction() {
	ew.collecting, ew.asPrimary = true, !ew.w.engine.State.Any(state.Replica)
}

// endTransaction appends the collected effects of s as one unit.
func (ew *effectWriter) endTransaction(s *session.Session) {
	ew.collecting, ew.asPrimary = false, false
	if ew.unit.Count() == 0 {
		return
	}
	s.Wrote = ew.w.engine.Feed.AppendUnit(&ew.unit)
	ew.appended(s.Wrote)
	ew.w.turn.promise(s)
}

// beginScript makes the commands of a script the effects of c, the command that runs it.
func (ew *effectWriter) beginScript(c *command.Ctx) {
	ew.script, ew.scriptDB = &c.Outcome.Effects, c.Tx.DB()
}

// addToScript adds the effects of a command that the script has called.
func (ew *effectWriter) addToScript(c *command.Ctx) {
	ew.selectInScript(c.Tx.DB())
	ew.script.Merge(&c.Outcome.Effects, c.Argv)
	if ew.inGroup() {
		ew.changed.addCommand(c)
	}
}

// endScript stops collecting a script's effects. If needed, it appends a SELECT to return to db, the database in which
// the script began.
func (ew *effectWriter) endScript(db int) {
	ew.selectInScript(db)
	ew.script = nil
}

func (ew *effectWriter) selectInScript(db int) {
	if db != ew.scriptDB {
		ew.script.Add(wordSelect, strconv.AppendInt(nil, int64(db), 10))
		ew.scriptDB = db
	}
}

var wordDel, wordUnlink, wordHDel, wordSelect = []byte("DEL"), []byte("UNLINK"), []byte("HDEL"), []byte("SELECT")

// keyExpiredOrEvicted appends the deletion of an expired or evicted key. It goes before the
// effect of the command that found the key. It goes after what the running script or
// transaction has done so far, because that may have swapped databases.
func (ew *effectWriter) keyExpiredOrEvicted(db int, key []byte, why keyspace.Reason) {
	if ew.onReplica() {
		ew.w.engine.Local.markChanged()
	}
	if !ew.enabled() {
		return
	}
	lazy, word := config.LazyFreeLazyExpire, wordDel
	if why == keyspace.Evicted {
		lazy = config.LazyFreeLazyEviction
	}
	if ew.w.engine.Config.Bool(lazy) {
		word = wordUnlink
	}
	switch {
	case ew.script != nil && ew.script.Count() > 0:
		ew.selectInScript(db)
		ew.script.Add(word, key)
		ew.expiredOrEvicted(key, 0)
	case ew.unit.Count() > 0:
		ew.unit.Extend(db, 1).Add(nil, word, key)
		ew.expiredOrEvicted(key, 0)
	default:
		ew.unit.Extend(db, 1).Add(nil, word, key)
		ew.expiredOrEvicted(key, ew.w.engine.Feed.AppendUnit(&ew.unit))
	}
}

// fieldsExpired appends the deletion of expired hash fields.
func (ew *effectWriter) fieldsExpired(db int, key []byte, fields [][]byte) {
	if ew.enabled() {
		deletion := resp.AppendCommand(nil, append([][]byte{wordHDel, key}, fields...)...)
		ew.expiredOrEvicted(key, ew.w.engine.Feed.Append(db, deletion))
	}
}

// publish adds the worker's changes to Dirty. Quick commands skip this, to keep the
// shared counter off their path.
func (ew *effectWriter) publish() {
	if ew.unpublished != 0 {
		ew.w.engine.Dirty.Add(ew.unpublished)
		ew.unpublished = 0
	}
}
