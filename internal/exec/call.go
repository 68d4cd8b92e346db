package exec

import (
	"errors"

	"sigrun/internal/command"
	"sigrun/internal/exec/session"
	"sigrun/internal/memory/budget"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/bigbuf"
)

// This file runs the handler of one command whose partitions are locked.
//
// All handlers are called through worker.runHandler. Ordinary requests, transactions, scripts and resumed blocked
// commands each use a frame of their own.
//
// A panic in a read-only command fails that command alone (call_contain.go).

// frame is one running command and its session. A worker has a frame for each level at
// which commands can nest, and reuses them.
type frame struct {
	ctx     command.Ctx
	session *session.Session
	// turn is used to run potentially slow handlers in a preemptible section. It is nil if the frame's commands are
	// never preempted.
	turn *turn

	// inMemory tells the next runCommand that none of the command's values is in the disk tier, so it can skip that
	// check.
	inMemory bool

	finder command.KeyFinder
}

// begin loads a command line of s into the frame. The caller then sets ctx.Keys, or
// calls findKeys.
func (f *frame) begin(s *session.Session, spec *command.Spec, argv [][]byte) {
	f.session = s
	f.ctx.Begin(spec, argv)
}

// findKeys finds and hashes the keys of the command line.
func (f *frame) findKeys() { f.ctx.Keys = f.finder.Find(f.ctx.Spec, f.ctx.Argv) }

// endSection ends the preemptible section, if any. It is called after every handler, because even a handler that is not
// preemptible may have begun a section itself.
func (f *frame) endSection() {
	if f.turn != nil {
		f.turn.endSection()
	}
}

// trim drops the references to the last command, and frees oversized buffers.
func (f *frame) trim() {
	f.ctx.Argv, f.ctx.Keys = nil, nil
	f.ctx.Outcome.Effects.Reset()
	f.finder.Trim()
}

// runCommand calls the handler of the frame's command, writes its error if it returns one, and
// counts the call. A command that blocks counts when its wait ends. Afterwards
// Ctx.Outcome says what the command did, and the caller commits that.
func (w *worker) runCommand(f *frame) { w.runHandler(f, f.ctx.Spec.Run) }

// errReplyLost is for a script that has written. Only a quorum group can take that back.
const errReplyLost = command.ReplyError(
	"ERR The script has taken effect, but its reply needs more memory than the server can spare")

// refuseReply drops a reply that did not fit into memory. It returns the error to send.
func (w *worker) refuseReply(f *frame) error {
	c := &f.ctx
	err := budget.ErrMemory
	if c.Spec.RunsScript() && c.Tx.Changes() > 0 {
		err = errReplyLost
	}
	err = w.abandonReply(f, c.ReplyStart, err)
	if c.W == &w.output.writer {
		bigbuf.Discard(c.W.Buf[len(c.W.Buf):cap(c.W.Buf)]) // the loop knows only of the remaining length
	}
	// With a higher limit, every other reply of a transaction would get through.
	c.W.Overflowed, c.W.Limit, c.Outcome.Starved = false, len(c.W.Buf)+command.ShortReply, true
	return err
}

// mayGrowOnHeap implements resp.Writer.MayGrow for a frame with a buffer of its own. That lies on the Go heap, and is
// copied once more: to a script's values, or to the connection of a blocked client.
func (f *frame) mayGrowOnHeap(size int) bool {
	c, limit := &f.ctx, size+size/4+tickBudget
	if size > tickBudget && !command.OwesReply(c, size) && command.CheckRoom(c, 2*limit-len(c.W.Buf)) != nil {
		return false
	}
	c.W.Limit = limit
	return true
}

// runHandler is like runCommand, but calls the given handler, such as the continuation in command.Wait.Then.
func (w *worker) runHandler(f *frame, handler command.Handler) {
	c, s := &f.ctx, f.session
	// Check this as late as possible: the AOF may have been turned on while the command waited for its partitions.
	c.Outcome.Effects.Wanted = w.effects.enabled()
	observed := s.Push.Tracker != nil
	if observed {
		w.messages.tracker.actor = trackingActor{s.Push.Tracker, c.Origin == command.FromScript}
	}
	if f.turn != nil && c.Spec.Preemptible(len(c.Argv)) {
		f.turn.beginSection()
	}
	tiered, wantedValues := c.Tx.Tiered(), false
	if tiered {
		wantedValues = c.Tx.Cold().Want(c.Spec.NeedsValues(c.Argv))
	}
	if c.Nested() {
		c.Tx.BeginUnadmitted()
	}
	var err error
	c.ReplyStart = len(c.W.Buf)
	if containable(c.Spec) {
		err = w.invokeContained(f, handler)
	} else {
		err = f.invoke(handler)
	}
	f.endSection()
	command.EndReservation(c)
	if c.W.Overflowed {
		refusal := w.refuseReply(f)
		if command.WaitOf(err) == nil { // a request that waits has to restart, since it is in a queue
			err = refusal
		}
	}
	if w.settings.Replaying && w.engine.Hooks.Reconcile != nil && c.Tx.Changes() == 0 && !keyspace.IsColdError(err) {
		switch again, failure := w.engine.Hooks.Reconcile(c, err); {
		case failure != nil:
			c.W.Buf, err = c.W.Buf[:0], failure
		case again:
			c.W.Buf = c.W.Buf[:0] // a replay keeps no earlier replies
			err = f.invoke(handler)
		}
	}
	c.Outcome.Result = c.Tx.TakeResult()
	if c.Batch != nil {
		c.Batch.Add(int(c.Outcome.Decoded)) // a change may have left a value that cannot be compressed again
	}
	if tiered {
		c.Tx.Cold().Want(wantedValues)
	}
	if observed {
		w.messages.tracker.afterHandler(c, s)
	}
	if wait := command.WaitOf(err); wait != nil && c.MayBlock() {
		c.Outcome.Wait, err = wait, nil
		if c.Outcome.Unfinished() {
			return
		}
	}
	w.stats.Called(s, c.Spec)
	if err == nil {
		return
	}
	w.stats.Failed(c.Spec, err)
	c.Outcome.Starved = c.Outcome.Starved || errors.Is(err, budget.ErrMemory)
	c.Outcome.OverShare, _ = err.(command.ShareError)
	if !errors.Is(err, command.ErrNoReply) {
		c.W.Error(err.Error())
	}
}
