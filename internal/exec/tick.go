package exec

import (
	"sigrun/internal/exec/session"
	"sigrun/internal/net/netio"
)

// tick is the connections of the running tick.
type tick struct {
	ready    []*netio.Conn
	unparsed []*netio.Conn // the end of ready that may have more requests
}

// Tick implements netio.Handler. It runs the requests of all ready connections.
func (e *Engine) Tick(l *netio.Loop, ready []*netio.Conn) {
	w := e.workers[l.Index]
	before := l.Requests
	w.beginTick(l, ready)
	for len(w.tick.unparsed) > 0 && !w.output.Full() {
		w.tick.unparsed = w.window.Fill(w.tick.unparsed, int(w.settings.MaxBulk))
		l.Requests += len(w.window.Requests)
		w.runWindow()
	}
	w.endTick()
	w.makeDurable(l.Requests - before)
}

func (w *Worker) beginTick(l *netio.Loop, ready []*netio.Conn) {
	w.beginTurn(l)
	w.Turn.Ticking = true
	w.tick = tick{ready, ready}
	w.output.BeginTick()
	w.Messages.BeginTurn()
	w.output.StartBudget()
}

func (w *Worker) runWindow() {
	w.Stats.BeginWindow(&w.window)
	for i := 0; i < len(w.window.Requests); i++ { // a slow script shortens the window
		r := &w.window.Requests[i]
		s := r.Session
		if s.Is(session.Closing|session.Held) || w.output.Full() {
			s.Rewind(r.Start) // it is parsed again when s continues
			continue
		}
		if s != w.Turn.Session {
			w.output.SwitchTo(s)
		}
		if r.Err != nil {
			w.rejectProtocol(s, r.Err)
			continue
		}
		w.window.Advance(i)
		switch {
		case s.Input.Debugger != nil:
			w.debug(r)
		case !s.Is(session.Asking | session.SlotImport):
			w.process(r)
		case s.Is(session.SlotImport):
			w.processImported(r)
		default:
			w.processAsking(r)
		}
	}
	w.Stats.EndWindow()
}

// endTick hands the output to the loop, drops the input that ran, and unlocks the gate.
func (w *Worker) endTick() {
	cutShort := w.output.Full()
	w.output.SwitchTo(nil)
	w.Messages.Flush()
	for _, c := range w.tick.ready {
		s := session.Of(c)
		if cutShort && s.Input.Parsed < len(c.In) && !s.Is(session.Closing|session.Held) {
			c.Resume() // the rest runs in the next tick
		}
		s.DiscardParsed()
	}
	w.output.EndTick()
	w.Turn.EndTick()
	w.Messages.EndTurn()
	w.window.Trim()
	w.frame.Trim()
	w.gate.Unlock()
}

// makeDurable writes the tick's effects to the AOF before its replies leave, and records
// how long the tick took.
func (w *Worker) makeDurable(requests int) {
	executed := w.engine.Clock.Mono()
	done := executed
	if w.engine.Durability.Enabled() {
		w.output.AwaitDurability()
		done = w.engine.Clock.Mono()
	}
	w.Stats.Ticked(requests, done-w.Turn.Clock.LastRead, done-executed)
}
