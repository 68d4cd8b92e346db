package statscmd

import (
	"math"
	"slices"
	"time"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/net/resp"
	"sigrun/internal/telemetry/hotkeys"
)

// This file implements Redis's form of HOTKEYS, in which an operator starts and stops a session.

const (
	maxSessionKeys    = 64
	maxSessionSeconds = 1_000_000
)

// metricNames are the words after METRICS.
var metricNames = [hotkeys.Metrics]string{hotkeys.CPU: "CPU", hotkeys.Net: "NET"}

// servedSlots returns the slots of this node's cluster shard, or nil outside a cluster.
func (h keyHandlers) servedSlots() *hashslot.SlotSet {
	if service := h.Slots(); service != nil {
		return service.View().ShardSlots()
	}
	if service := h.Sharding(); service != nil {
		return service.Current().Served()
	}
	return nil
}

// startSession is HOTKEYS START METRICS count [CPU] [NET] [COUNT k] [DURATION s] [SAMPLE ratio] [SLOTS count slot ...].
func (h keyHandlers) startSession(c *command.Ctx) error {
	e := exec.EngineOf(c)
	if e.Stats.HotKeySession().Running() {
		return command.ReplyError("ERR hotkey tracking session already in progress")
	}

	o := hotkeys.SessionOptions{Count: defaultCount, SampleRatio: 1}
	a := c.Args(2)
	o.Tracks = parseMetrics(&a)
	for a.More() {
		switch {
		case a.Option("count"):
			o.Count = int(a.IntIn(1, maxSessionKeys, "ERR COUNT must be between 1 and 64"))
		case a.Option("duration"):
			seconds := a.IntIn(1, maxSessionSeconds, "ERR DURATION must be between 1 and 1000000")
			o.Duration = time.Duration(seconds) * time.Second
		case a.Option("sample"):
			o.SampleRatio = uint64(a.IntIn(1, math.MaxInt32, "ERR SAMPLE ratio must be positive"))
		case !a.Option("slots"):
			a.Fail(command.ErrSyntax)
		case o.Slots != nil:
			a.Failf("ERR SLOTS parameter already specified")
		default:
			o.Slots = parseSessionSlots(&a, h.servedSlots())
		}
	}
	if a.Err() != nil {
		return a.Err()
	}

	e.Stats.SetHotKeySession(hotkeys.StartSession(o, e.Clock, e.Host.Machine.CPU))
	c.W.OK()
	return nil
}

func parseMetrics(a *command.Args) (tracks [hotkeys.Metrics]bool) {
	if !a.Option("metrics") {
		a.Failf("ERR METRICS parameter is required")
	}
	count := int(a.IntIn(1, int64(hotkeys.Metrics), "ERR METRICS count must be > 0 and <= 2"))
	if count > a.Left() {
		a.Failf("ERR METRICS count does not match number of metric types provided")
	}
	for range count {
		metric := hotkeys.CPU
		for metric < hotkeys.Metrics && !a.Flag(metricNames[metric]) {
			metric++
		}
		switch {
		case metric == hotkeys.Metrics:
			a.Failf("ERR METRICS no valid metrics passed. Supported: CPU|NET")
		case tracks[metric]:
			a.Failf("ERR METRICS %s defined more than once!", metricNames[metric])
		default:
			tracks[metric] = true
		}
	}
	return tracks
}

// parseSessionSlots reads what follows SLOTS. served is nil outside a cluster.
func parseSessionSlots(a *command.Args, served *hashslot.SlotSet) *hashslot.SlotSet {
	if served == nil {
		a.Failf("ERR SLOTS parameter cannot be used in non-cluster mode")
	}
	count := int(a.IntIn(1, hashslot.Slots, "ERR SLOTS count must be between 1 and 16384"))
	if count > a.Left() {
		a.Failf("ERR not enough slot numbers provided")
	}
	slots := new(hashslot.SlotSet)
	for range count {
		switch slot := a.Slot(); {
		case a.Err() != nil:
		case !served.Has(slot):
			a.Failf("ERR slot %d not handled by this node", slot)
		case slots.Has(slot):
			a.Failf("ERR duplicate slot number")
		default:
			slots.Add(slot)
		}
	}
	return slots
}

// stopSession is HOTKEYS STOP.
func stopSession(c *command.Ctx) error {
	s := exec.EngineOf(c).Stats.HotKeySession()
	if !s.Running() {
		c.W.Null()
		return nil
	}
	s.Stop()
	c.W.OK()
	return nil
}

// sessionReport collects the fields of HOTKEYS GET, whose number depends on the session's options.
type sessionReport []func(w *resp.Writer)

func (r *sessionReport) add(name string, write func(w *resp.Writer)) {
	*r = append(*r, func(w *resp.Writer) {
		w.BulkString(name)
		write(w)
	})
}

func (r *sessionReport) number(name string, n int64) { r.add(name, func(w *resp.Writer) { w.Int(n) }) }

// reportedMetrics says how HOTKEYS GET names and scales each metric.
var reportedMetrics = [hotkeys.Metrics]struct {
	prefix, suffix string // added to the field names of the metric's totals
	keys           string
	unit           uint64
}{
	hotkeys.CPU: {suffix: "-us", keys: "by-cpu-time-us", unit: 1000},
	hotkeys.Net: {prefix: "net-bytes-", keys: "by-net-bytes", unit: 1},
}

// reportSession writes the HOTKEYS GET reply for a running or stopped session.
func (h keyHandlers) reportSession(c *command.Ctx, s *hotkeys.Session) {
	var totals [hotkeys.Metrics]hotkeys.Totals
	var tops [hotkeys.Metrics][]hotkeys.Top
	for m := range hotkeys.Metrics {
		totals[m], tops[m] = exec.EngineOf(c).Stats.SessionTally(m)
	}

	var r sessionReport
	active := int64(0)
	if s.Running() {
		active = 1
	}
	r.number("tracking-active", active)
	r.number("sample-ratio", int64(s.SampleRatio))
	r.add("selected-slots", func(w *resp.Writer) { writeRanges(w, h.selectedSlots(s)) })
	for m := range hotkeys.Metrics {
		r.addTotals(s, m, totals[m])
	}
	r.addPeriod(s)
	if s.Tracks[hotkeys.Net] {
		r.number("total-net-bytes", int64(totals[hotkeys.Net].Sampled))
	}
	for m, how := range reportedMetrics {
		if s.Tracks[m] {
			r.add(how.keys, func(w *resp.Writer) { writeWeights(w, visible(c, tops[m], s.Count), how.unit) })
		}
	}

	c.W.Array(1) // a proxy may join the reports of several nodes
	c.W.Map(len(r))
	for _, write := range r {
		write(c.W)
	}
}

func (h keyHandlers) selectedSlots(s *hotkeys.Session) *hashslot.SlotSet {
	if s.Slots != nil {
		return s.Slots
	}
	if served := h.servedSlots(); served != nil {
		return served
	}
	all := new(hashslot.SlotSet)
	all.AddRange(0, hashslot.Slots-1)
	return all
}

func (r *sessionReport) addTotals(s *hotkeys.Session, m hotkeys.Metric, t hotkeys.Totals) {
	how := reportedMetrics[m]
	add := func(name string, amount uint64) { r.number(how.prefix+name+how.suffix, int64(amount/how.unit)) }
	if s.Slots != nil && s.SampleRatio > 1 {
		add("sampled-commands-selected-slots", t.Sampled)
	}
	if s.Slots != nil {
		add("all-commands-selected-slots", t.Selected)
	}
	add("all-commands-all-slots", t.All)
}

func (r *sessionReport) addPeriod(s *hotkeys.Session) {
	from, to := s.Began, s.Until()
	r.number("collection-start-time-unix-ms", int64(from.Millis))
	r.number("collection-duration-ms", to.Millis.MillisSince(from.Millis))
	if s.Tracks[hotkeys.CPU] {
		r.number("total-cpu-time-user-ms", (to.Used.User-from.Used.User)/1000)
		r.number("total-cpu-time-sys-ms", (to.Used.System-from.Used.System)/1000)
	}
}

// writeRanges writes each run of slots as its two ends, or as one number if they are the same.
func writeRanges(w *resp.Writer, slots *hashslot.SlotSet) {
	var runs [][]int
	for first, last := range slots.Ranges() {
		runs = append(runs, slices.Compact([]int{first, last}))
	}
	w.Array(len(runs))
	for _, ends := range runs {
		w.Array(len(ends))
		for _, slot := range ends {
			w.Int(int64(slot))
		}
	}
}

func writeWeights(w *resp.Writer, tops []hotkeys.Top, unit uint64) {
	w.Array(2 * len(tops))
	for _, t := range tops {
		w.Bulk(t.Key)
		w.Int(int64(t.Guaranteed() / unit))
	}
}
