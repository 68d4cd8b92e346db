package exec

import (
	"sigrun/internal/exec/admission"
	"sigrun/internal/exec/call"
	"sigrun/internal/exec/measure"
	"sigrun/internal/exec/messages"
	"sigrun/internal/exec/reply"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/turn"
	"sigrun/internal/exec/window"
	"sigrun/internal/storage/keyspace"
)

// yielder implements scripting.Yielder. While a script is slow, its loop makes inner turns
// in the middle of the script's tick. They use the same worker, so everything that
// belongs to one turn is swapped out for their duration.
type yielder struct {
	worker *Worker
	other  *turnState // of the turn that is not running; nil unless a tick is suspended
}

// turnState is what a worker's parts hold for the length of one turn.
type turnState struct {
	turn    turn.Turn
	tick    tick
	window  window.Window
	frame   call.Frame
	output  reply.Output
	timer   measure.Timer
	actor   messages.Actor
	routing admission.Routing
	ownLoop bool // pubsub.Publisher.Own
}

func (y *yielder) Gates() []*keyspace.Gate { return y.worker.engine.loopGates }

func (y *yielder) SuspendTick() {
	w := y.worker
	w.output.QueueEarlier()
	w.output.AwaitDurability()
	running := w.Turn.Session
	w.window.KeepOnly(running)
	for _, c := range w.tick.ready {
		if s := session.Of(c); s != running {
			s.DiscardParsed()
		}
	}
	left := w.Turn.Loop.BeginTurns(running.Conn)
	w.tick = tick{left, left}
	y.other = &turnState{
		turn: w.Turn.Fresh(&w.frame.Ctx), window: w.window.Fresh(), frame: w.frame.Fresh(), output: w.output.Fresh(),
	}
}

func (y *yielder) ServeOthers() {
	y.swap()
	y.worker.Turn.Loop.Turn()
	y.swap()
}

func (y *yielder) ResumeTick() {
	y.worker.Turn.Loop.EndTurns()
	y.other = nil
}

// swap holds the gate, because other loops may look into the worker while the gates are lent.
func (y *yielder) swap() {
	w, o := y.worker, y.other
	w.gate.Lock()
	defer w.gate.Unlock()
	exchange(&w.Turn, &o.turn)
	exchange(&w.tick, &o.tick)
	exchange(&w.window, &o.window)
	exchange(&w.Admission.Routing, &o.routing)
	exchange(&w.frame, &o.frame)
	exchange(&w.output, &o.output)
	exchange(&w.Stats.Timer, &o.timer)
	exchange(&w.Messages.Tracker.Actor, &o.actor)
	exchange(&w.Messages.Publisher.Own, &o.ownLoop)
}

func exchange[T any](a, b *T) { *a, *b = *b, *a }
