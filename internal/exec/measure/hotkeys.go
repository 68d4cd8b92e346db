package measure

import (
	"sigrun/internal/command"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/window"
	"sigrun/internal/telemetry/hotkeys"
)

// hotKeys is the keys that stand out in samples of a worker's commands.
type hotKeys struct {
	untilSample int // windows
	byCalls     hotkeys.Sketch
	byTime      hotkeys.Sketch // in nanoseconds

	session *hotkeys.Session // the server's, or nil
	tallies [hotkeys.Metrics]hotkeys.Tally
}

// sampleEvery is the average number of windows per sample. A sample costs as much as two
// quick commands. The distances are random, or a client that repeats a cycle of commands
// would always be sampled at the same one.
const sampleEvery = 16

// sampleKey records one random key of the window, weighted to stand for all of them.
func (r *Recorder) sampleKey(w *window.Window) {
	random := r.turn.Tx.Rand()
	r.hotKeys.untilSample = 1 + int(random.Uint64n(2*sampleEvery-1))
	n := uint64(len(w.Requests))
	if n == 0 {
		return
	}
	req := &w.Requests[random.Uint64n(n)]
	keys := w.Keys(req)
	if len(keys) == 0 || !req.Session.LoggedIn() || IsConsole(req.Session) {
		return
	}
	k := keys[random.Uint64n(uint64(len(keys)))]
	u := hotkeys.Sample{
		DB: req.Session.DB, Hash: k.Hash, Key: k.B, Weight: n * uint64(len(keys)) * sampleEvery,
		Write: req.Spec.Is(command.Write),
	}
	r.hotKeys.byCalls.Add(&u, r.turn.Now)
	if c := &r.Commands[req.Spec.ID()]; req.Spec.Brief(len(w.Argv(req))) && c.Calls > 0 {
		u.Weight *= max(c.Nanos/c.Calls, 1)
		r.hotKeys.byTime.Add(&u, r.turn.Now)
	}
}

// maxChargedKeys bounds the work of chargeKeys.
const maxChargedKeys = 128

// chargeKeys divides the time of a long command among its keys.
func (r *Recorder) chargeKeys(c *command.Ctx, s *session.Session, nanos int64) {
	if IsConsole(s) {
		return
	}
	for _, k := range c.Keys[:min(len(c.Keys), maxChargedKeys)] {
		u := hotkeys.Sample{
			DB: s.DB, Hash: k.Hash, Key: k.B, Weight: uint64(nanos) / uint64(len(c.Keys)),
			Write: c.Spec.Is(command.Write),
		}
		r.hotKeys.byTime.Add(&u, r.turn.Now)
	}
}

// HotKeys returns the keys that lead the samples of all loops, by calls or by nanoseconds,
// and the milliseconds that the samples cover. The caller has locked all shards.
func (m *Server) HotKeys(byTime bool) (tops []hotkeys.Top, millis int64) {
	var all []*hotkeys.Sketch
	for _, r := range m.recorders() {
		if byTime {
			all = append(all, &r.hotKeys.byTime)
		} else {
			all = append(all, &r.hotKeys.byCalls)
		}
	}
	return hotkeys.Merge(m.Clock.Wall()/1000, all...)
}

// ForgetHotKeys drops all samples. The caller has locked all shards.
func (m *Server) ForgetHotKeys() {
	for _, r := range m.recorders() {
		r.hotKeys.byCalls.Reset()
		r.hotKeys.byTime.Reset()
	}
}
