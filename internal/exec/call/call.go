// Package call runs the handler of one command whose partitions are locked.
//
// Runner.Run is the only place that calls a handler. A request gets there from the
// worker. A transaction, a script and a blocked client that runs again come back
// through the same door, each with its own Frame.
//
// A panic in a read-only command fails that command alone (contain.go). So does a cold value that cannot be read
// (cold.go).
package call

import (
	"errors"

	"sigrun/internal/command"
	"sigrun/internal/exec/effects"
	"sigrun/internal/exec/measure"
	"sigrun/internal/exec/reply"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/turn"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/contain"
)

// Frame is one running command and its session. A worker has a frame for each level at
// which commands can nest, and reuses them.
type Frame struct {
	Ctx     command.Ctx
	Session *session.Session
	// Turn, unless nil, is where the handlers of data commands that may take long run in a section.
	Turn *turn.Turn

	// InMemory tells the next Run that none of the command's keys is cold, which saves it a look.
	InMemory bool

	keys command.KeyFinder
}

// Begin loads a command line of s into the frame. The caller then sets Ctx.Keys, or
// calls FindKeys.
func (f *Frame) Begin(s *session.Session, spec *command.Spec, argv [][]byte) {
	f.Session = s
	f.Ctx.Begin(spec, argv)
}

// FindKeys finds and hashes the keys of the command line.
func (f *Frame) FindKeys() { f.Ctx.Keys = f.keys.Find(f.Ctx.Spec, f.Ctx.Argv) }

// endSection follows a handler. Even one that is not preemptible may have begun a section.
func (f *Frame) endSection() {
	if f.Turn != nil {
		f.Turn.EndSection()
	}
}

// Trim lets go of the last command, and frees the room that a huge one needed.
func (f *Frame) Trim() {
	f.Ctx.Argv, f.Ctx.Keys = nil, nil
	f.Ctx.Outcome.Effects.Reset()
	f.keys.Trim()
}

// Observer sees the commands of the sessions that use CLIENT TRACKING.
type Observer interface {
	BeforeHandler(c *command.Ctx, s *session.Session)
	AfterHandler(c *command.Ctx, s *session.Session)
}

// Runner calls handlers for one worker.
type Runner struct {
	Effects  *effects.Writer
	Stats    *measure.Recorder
	Observer Observer
	Output   *reply.Output
	Panics   *contain.Panics
	// Reconcile, unless nil, takes a command of an AOF or a primary that has changed nothing, and its
	// error. It may adjust the keys to what the command's writer had, and have the command run again.
	Reconcile func(c *command.Ctx, err error) (again bool)
}

// Run calls the handler of the frame's command, writes its error if it returns one, and
// counts the call. A command that blocks counts when its wait ends. Afterwards
// Ctx.Outcome and Tx.Dirty say what the command did, and the caller commits that.
func (r *Runner) Run(f *Frame) { r.RunHandler(f, f.Ctx.Spec.Run) }

// RunHandler is Run with a given handler, such as command.Wait.Then.
func (r *Runner) RunHandler(f *Frame, handler command.Handler) {
	c, s := &f.Ctx, f.Session
	c.Tx.Dirty = 0
	// Ask only now: the AOF may have been turned on while the command waited for its partitions.
	c.Outcome.Effects.Wanted = r.Effects.Enabled()
	observed := s.Push.Tracker != nil
	if observed {
		r.Observer.BeforeHandler(c, s)
	}
	if f.Turn != nil && c.Spec.Preemptible(len(c.Argv)) {
		f.Turn.BeginSection()
	}
	tiered, wantedValues := c.Tx.Tiered(), false
	if tiered {
		wantedValues = c.Tx.Cold().Want(c.Spec.NeedsValues(c.Argv))
	}
	var err error
	if containable(c.Spec) {
		err = r.read(f, handler)
	} else {
		err = r.invoke(f, handler)
	}
	f.endSection()
	if r.Reconcile != nil && c.Tx.Dirty == 0 && !keyspace.IsColdError(err) && r.Reconcile(c, err) {
		c.W.Buf = c.W.Buf[:0] // a replay keeps no earlier replies
		err = r.invoke(f, handler)
	}
	if tiered {
		c.Tx.Cold().Want(wantedValues)
	}
	if observed {
		r.Observer.AfterHandler(c, s)
	}
	if wait := command.WaitOf(err); wait != nil && c.MayBlock() {
		c.Outcome.Wait, err = wait, nil
		if c.Outcome.Unfinished() {
			return
		}
	}
	r.Stats.Called(s, c.Spec)
	if err == nil {
		return
	}
	r.Stats.Failed(c.Spec, err)
	if !errors.Is(err, command.ErrNoReply) {
		c.W.Error(err.Error())
	}
}
