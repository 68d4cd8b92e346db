// Package effects puts the changes of commands into the feed, and counts them for the
// save points.
//
// A replica or a restart must arrive at the same data by running the feed from one end to the other, although the
// commands ran on several loops at once. It would be cheapest for each loop to append its effects once, at the end of
// its tick. But two loops could then change a key in one order, and append in the other.
//
// So a worker appends an effect while the command's partitions are still locked. Effects on one key then stand in the
// feed in the order in which they happened, and whoever sees a change knows that the feed has it; durability.go relies
// on that. The effects of a transaction or a script are collected, and go in as one unit when it ends.
//
// The worker does this, not the handler. A command's effect is its own command line, unless the handler supplies
// another one (command.Ctx.Effect), as it must if the result depends on the time or on chance. Handlers therefore know
// nothing of the AOF, which is just a reader of the feed.
package effects

import (
	"strconv"
	"sync/atomic"

	"sigrun/internal/base/invariant"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/state"
	"sigrun/internal/exec/turn"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/feed"
	"sigrun/internal/storage/keyspace"
)

// Writer appends the effects of one worker.
type Writer struct {
	Turn       *turn.Turn
	Feed       *feed.Feed
	Config     *config.Store
	State      *state.State
	Local      *Local
	Durability *Durability
	Dirty      *atomic.Int64 // the server's changes since the last save
	Muted      bool          // the worker replays commands, so it appends nothing

	unpublished int64 // changes that Dirty does not include yet
	unit        feed.Unit
	changed     changedKeys      // of unit; only in a group
	collecting  bool             // a transaction is running
	asPrimary   bool             // it began on a primary
	script      *command.Effects // of the running script, or nil
	scriptDB    int              // the database of the script's last effect
}

// Enabled reports whether anybody reads the effects.
func (w *Writer) Enabled() bool { return w.Feed.Enabled() && !w.Muted && !w.onReplica() }

// InGroup reports whether the effects go to a quorum group.
func (w *Writer) InGroup() bool { return w.Durability.Grouped() && !w.Muted }

// onReplica reports whether the feed belongs to a primary's stream. A transaction that demotes
// the server keeps the feed until it ends, so that its effects stay together.
func (w *Writer) onReplica() bool {
	return w.State.Any(state.Replica) && !w.asPrimary && w.unit.Count() == 0
}

// NoteLocal remembers the command that has just run for s, if it is a client's write to a replica.
func (w *Writer) NoteLocal(c *command.Ctx, s *session.Session) {
	// s may be blocked on another loop, which is free to change its flags.
	if w.onReplica() && s.Conn != nil && c.Spec.Is(command.Write) {
		w.Local.wrote(c)
	}
}

// Commit records the changes of the command that has just run for s.
func (w *Writer) Commit(c *command.Ctx, s *session.Session) {
	if c.Tx.Dirty == 0 && !c.Outcome.Published {
		return
	}
	w.unpublished += int64(c.Tx.Dirty)
	if invariant.Enabled {
		w.checkPropagated(c)
	}
	if c.Propagating() {
		w.append(c, s)
	} else if w.State.Any(state.Replica) {
		w.NoteLocal(c, s)
	}
}

// checkPropagated asserts that a change in a group reaches the other members.
func (w *Writer) checkPropagated(c *command.Ctx) {
	lost := !c.Propagating() || c.Outcome.Effects.None()
	if lost && c.Tx.Dirty > 0 && w.InGroup() {
		invariant.Failf("%s has changed data without an effect", c.Spec.Name)
	}
}

// appended notes the keys of the unit that has just entered the feed. Their partitions are still locked.
func (w *Writer) appended(end uint64) {
	if g := w.Durability.group.Load(); g != nil {
		w.changed.appended(&g.offsets, end)
	}
}

// expiredOrEvicted records in a group's KeyOffsets that a key has expired or was evicted, so that no reply shows its
// absence before that is committed. end is the offset after the deletion, or 0 if the deletion is part of the pending
// unit.
func (w *Writer) expiredOrEvicted(key []byte, end uint64) {
	switch g := w.Durability.group.Load(); {
	case g == nil:
	case end == 0:
		w.changed.add(keyspace.KeyOf(key).Hash)
	default:
		g.offsets.note(keyspace.KeyOf(key).Hash, end)
	}
}

func (w *Writer) append(c *command.Ctx, s *session.Session) {
	e := &c.Outcome.Effects
	if e.None() {
		if c.Outcome.Published {
			s.Wrote = w.Feed.End()
		}
		return
	}
	unwrapped := e.Unwrapped
	e.AddTo(w.unit.Extend(c.Tx.DB(), max(1, e.Count())), c.Argv)
	e.Reset()
	if w.InGroup() && !c.Spec.RunsScript() { // AddToScript has noted the keys of a script
		w.changed.addCommand(c)
	}
	switch {
	case w.collecting:
		return
	case unwrapped:
		s.Wrote = w.Feed.AppendUnwrapped(w.ownUnit())
	default:
		s.Wrote = w.Feed.AppendUnit(w.ownUnit())
	}
	w.appended(s.Wrote)
	if c.Tx.Dirty > 0 && !c.Spec.Is(command.ReadOnly) {
		w.Turn.Promise(s)
	}
}

// ownUnit returns the unit, ready to be appended.
func (w *Writer) ownUnit() *feed.Unit {
	w.unit.Loop = w.Turn.Worker
	return &w.unit
}

// Pending reports whether the running transaction or script has effects that are not in the feed yet.
func (w *Writer) Pending() bool { return w.unit.Count() > 0 || w.script != nil && w.script.Count() > 0 }

// BeginTransaction collects all effects until EndTransaction.
func (w *Writer) BeginTransaction() { w.collecting, w.asPrimary = true, !w.State.Any(state.Replica) }

// EndTransaction appends the collected effects of s as one unit.
func (w *Writer) EndTransaction(s *session.Session) {
	w.collecting, w.asPrimary = false, false
	if w.unit.Count() == 0 {
		return
	}
	s.Wrote = w.Feed.AppendUnit(w.ownUnit())
	w.appended(s.Wrote)
	w.Turn.Promise(s)
}

// BeginScript makes the commands of a script the effects of c, the command that runs it.
func (w *Writer) BeginScript(c *command.Ctx) { w.script, w.scriptDB = &c.Outcome.Effects, c.Tx.DB() }

// AddToScript adds the effects of a command that the script has called.
func (w *Writer) AddToScript(c *command.Ctx) {
	w.selectInScript(c.Tx.DB())
	w.script.Merge(&c.Outcome.Effects, c.Argv)
	if w.InGroup() {
		w.changed.addCommand(c)
	}
}

// EndScript ends the script's effects in database db, where they began.
func (w *Writer) EndScript(db int) {
	w.selectInScript(db)
	w.script = nil
}

func (w *Writer) selectInScript(db int) {
	if db != w.scriptDB {
		w.script.Add(wordSelect, strconv.AppendInt(nil, int64(db), 10))
		w.scriptDB = db
	}
}

var wordDel, wordUnlink, wordHDel, wordSelect = []byte("DEL"), []byte("UNLINK"), []byte("HDEL"), []byte("SELECT")

// KeyExpiredOrEvicted appends the deletion of an expired or evicted key. It goes before the
// effect of the command that found the key. It goes after what the running script or
// transaction has done so far, because that may have swapped databases.
func (w *Writer) KeyExpiredOrEvicted(db int, key []byte, why keyspace.Reason) {
	if w.onReplica() {
		w.Local.MarkChanged()
	}
	if !w.Enabled() {
		return
	}
	lazy, word := config.LazyFreeLazyExpire, wordDel
	if why == keyspace.Evicted {
		lazy = config.LazyFreeLazyEviction
	}
	if w.Config.Bool(lazy) {
		word = wordUnlink
	}
	switch {
	case w.script != nil && w.script.Count() > 0:
		w.selectInScript(db)
		w.script.Add(word, key)
		w.expiredOrEvicted(key, 0)
	case w.unit.Count() > 0:
		w.unit.Extend(db, 1).Add(nil, word, key)
		w.expiredOrEvicted(key, 0)
	default:
		w.unit.Extend(db, 1).Add(nil, word, key)
		w.expiredOrEvicted(key, w.Feed.AppendUnit(w.ownUnit()))
	}
}

// FieldsExpired appends the deletion of expired hash fields.
func (w *Writer) FieldsExpired(db int, key []byte, fields [][]byte) {
	if w.Enabled() {
		deletion := resp.AppendCommand(nil, append([][]byte{wordHDel, key}, fields...)...)
		w.expiredOrEvicted(key, w.Feed.Append(db, deletion))
	}
}

// Publish adds the worker's changes to Dirty. Quick commands skip this, to keep the
// shared counter off their path.
func (w *Writer) Publish() {
	if w.unpublished != 0 {
		w.Dirty.Add(w.unpublished)
		w.unpublished = 0
	}
}
