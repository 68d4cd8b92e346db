package measure

import (
	"time"

	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec/session"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/telemetry/hotkeys"
)

// hotKeys is the keys that stand out in samples of a worker's commands.
type hotKeys struct {
	untilSample int // windows left until the next sample
	byCalls     hotkeys.Sketch
	byTime      hotkeys.Sketch // keys weighted by execution time, in nanoseconds

	session *hotkeys.Session // the current HOTKEYS START session, or nil
	tallies [hotkeys.Metrics]hotkeys.Tally
}

// sampleEvery is the average number of windows per sample. A sample costs as much as two
// quick commands. The distances are random, or a client that repeats a cycle of commands
// would always be sampled at the same one.
const sampleEvery = 16

// Window is a batch of parsed requests, from which a Recorder samples hot keys.
type Window interface {
	Len() int
	// Request describes request i. spec may be nil if there are no keys.
	Request(i int) (s *session.Session, spec *command.Spec, argc int, keys []keyspace.Key)
}

// sampleKey records one random key of the window, weighted to stand for all of them.
func (r *Recorder) sampleKey(w Window) {
	random := r.tx.Rand()
	r.hotKeys.untilSample = 1 + int(random.Uint64n(2*sampleEvery-1))
	n := uint64(w.Len())
	if n == 0 {
		return
	}
	s, spec, argc, keys := w.Request(int(random.Uint64n(n)))
	if len(keys) == 0 || !s.LoggedIn() || IsConsole(s) {
		return
	}
	k := keys[random.Uint64n(uint64(len(keys)))]
	u := hotkeys.Sample{
		DB: s.DB, Hash: k.Hash, Key: k.B, Weight: n * uint64(len(keys)) * sampleEvery,
		Write: spec.Is(command.Write),
	}
	r.hotKeys.byCalls.Add(&u, r.tx.Now())
	if c := &r.Commands[spec.ID()]; spec.Brief(argc) && c.Calls > 0 {
		u.Weight *= max(c.Nanos/c.Calls, 1)
		r.hotKeys.byTime.Add(&u, r.tx.Now())
	}
}

// maxChargedKeys is the most keys of one command that count toward the hot key statistics.
const maxChargedKeys = 128

// chargeKeys divides the time of a long command among its keys.
func (r *Recorder) chargeKeys(c *command.Ctx, s *session.Session, elapsed time.Duration) {
	if IsConsole(s) {
		return
	}
	for _, k := range c.Keys[:min(len(c.Keys), maxChargedKeys)] {
		u := hotkeys.Sample{
			DB: s.DB, Hash: k.Hash, Key: k.B, Weight: uint64(elapsed) / uint64(len(c.Keys)),
			Write: c.Spec.Is(command.Write),
		}
		r.hotKeys.byTime.Add(&u, r.tx.Now())
	}
}

// HotKeys returns the hottest keys across all loops, ranked by calls or, if byTime is set, by nanoseconds. millis is
// the period that the samples cover. The caller has locked all partitions.
func (m *Server) HotKeys(byTime bool) (tops []hotkeys.Top, millis int64) {
	var all []*hotkeys.Sketch
	for _, r := range m.recorders.Load() {
		if byTime {
			all = append(all, &r.hotKeys.byTime)
		} else {
			all = append(all, &r.hotKeys.byCalls)
		}
	}
	return hotkeys.Merge(m.Clock.Wall().Milli(), all...)
}

// ForgetHotKeys drops all samples. The caller has locked all partitions.
func (m *Server) ForgetHotKeys() {
	for _, r := range m.recorders.Load() {
		r.hotKeys.byCalls.Reset()
		r.hotKeys.byTime.Reset()
	}
}

// The rest of this file collects data for a HOTKEYS START session. While one runs, every command is timed individually.

// HotKeySession returns the latest HOTKEYS START session, whether running or ended, or nil.
func (m *Server) HotKeySession() *hotkeys.Session { return m.hotKeySession.Load() }

// SetHotKeySession replaces the HOTKEYS START session with s, which may be nil, and discards the previous counts. The
// caller has locked all partitions.
func (m *Server) SetHotKeySession(s *hotkeys.Session) {
	m.hotKeySession.Store(s)
	for _, r := range m.recorders.Load() {
		r.hotKeys.session = s
		r.hotKeys.tallies = [hotkeys.Metrics]hotkeys.Tally{}
		r.timer.timeAll = true // for the rest of this window
	}
}

// SessionTally returns the HOTKEYS START session's totals and top keys for a metric, across all loops. The caller has
// locked all partitions.
func (m *Server) SessionTally(metric hotkeys.Metric) (hotkeys.Totals, []hotkeys.Top) {
	var all []*hotkeys.Tally
	for _, r := range m.recorders.Load() {
		all = append(all, &r.hotKeys.tallies[metric])
	}
	return hotkeys.Sum(all)
}

// chargeSession attributes an amount of metric to the keys of c, if a HOTKEYS START session is running.
func (r *Recorder) chargeSession(c *command.Ctx, metric hotkeys.Metric, amount int64) {
	s := r.hotKeys.session
	if !s.Running() {
		return
	}
	// The time of EXEC has already been counted for its queued commands.
	if metric == hotkeys.CPU && c.Spec.Name == "exec" {
		return
	}
	slot := -1
	if len(c.Keys) > 0 && r.config.Bool(config.ClusterEnabled) {
		slot = c.Keys[0].Slot()
	}
	keys := c.Keys[:min(len(c.Keys), maxChargedKeys)]
	s.Charge(&r.hotKeys.tallies[metric], metric, uint64(amount), keys, slot, r.tx.Rand())
}
