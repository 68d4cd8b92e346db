package measure_test

import (
	"fmt"
	"testing"
	"time"

	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec/exectest"
	"sigrun/internal/exec/measure"
	"sigrun/internal/memory"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/telemetry/audit"
	"sigrun/internal/telemetry/stats"
	"sigrun/internal/testkit"
)

type rig struct {
	*exectest.Rig
	Measured measure.Server
	Stats    measure.Recorder
}

func newRig(t *testing.T) *rig {
	r := &rig{Rig: exectest.New(t)}
	r.Measured = measure.Server{Config: r.Config, Clock: r.Clock, Table: r.Table,
		Delays: &r.Sessions.Host.Delays, Limiter: new(memory.Limiter)}
	r.include(&r.Stats)
	return r
}

func (r *rig) include(recorder *measure.Recorder) {
	r.Measured.Init(recorder, 0, r.Tx, func() keyspace.Stats { return r.Tx.Stats })
	r.Measured.Include(recorder)
}

type emptyWindow struct{ measure.Window }

func (emptyWindow) Len() int { return 0 }

func TestTotalsCoverAllWorkers(t *testing.T) {
	r := newRig(t)
	s := r.Connect()
	var other measure.Recorder
	r.include(&other)
	get, _ := r.Parse("get k")
	r.Stats.Called(s, get)
	other.Called(s, get)
	other.Failed(get, command.ErrWrongType)
	r.Stats.Rejected(get, "NOPERM no")
	r.Stats.Rejected(nil, "ERR unknown")
	sum := r.Measured.Totals()
	exectest.Equal(t, "GET", r.Measured.Command(get.ID()).Command, stats.Command{Calls: 2, Failed: 1, Rejected: 1})
	exectest.Equal(t, "errors", fmt.Sprint(sum.Errors), "map[ERR:1 NOPERM:1 WRONGTYPE:1]")
	r.Stats.Ticked(3, 50, 5)
	other.Ticked(7, 20, 0)
	exectest.Equal(t, "cycles", r.Measured.Cycles(), measure.Cycles{Longest: 50, Requests: 7, Ticks: 70, Durable: 5})
	r.Measured.Reset()
	exectest.Equal(t, "GET after Reset", r.Measured.Command(get.ID()).Command, stats.Command{})
	exectest.Equal(t, "cycles after Reset", r.Measured.Cycles(), measure.Cycles{})
}

// Workers that have counted nothing are skipped. That must not hide one whose only command does not count as a call.
func TestAddCommandsSeesEveryKindOfCount(t *testing.T) {
	r := newRig(t)
	s := r.Connect()
	var heartbeat, rejected, unused measure.Recorder
	r.include(&heartbeat)
	r.include(&rejected)
	r.include(&unused)
	get, _ := r.Parse("get k")
	r.Stats.Called(s, get)
	heartbeat.Called(s, get)
	heartbeat.NoteHeartbeat()
	rejected.Rejected(get, "NOPERM no")
	totals := make([]measure.CommandTotal, r.Table.Len())
	r.Measured.AddCommands(totals, 0)
	exectest.Equal(t, "GET", totals[get.ID()].Command, stats.Command{Calls: 2, Rejected: 1})
}

func TestQuickCommandsShareTheRestOfTheirWindow(t *testing.T) {
	r := newRig(t)
	s := r.Connect()
	r.Set(config.LatencyTracking, "no")
	r.Measured.ConfigureLatency()
	get, _ := r.Parse("get k")
	outer := r.Load(s, "exec")
	queued := &command.Ctx{Spec: r.Table.Lookup([]byte("sort")), Origin: command.FromTransaction}
	for range 32 {
		r.Stats.BeginWindow(emptyWindow{})
		exectest.Equal(t, "start of an untimed command", r.Stats.Start(s, get, 2), 0)
		r.Clock.Advance(100 + 5000)
		r.Stats.Took(queued, s, 5000)
		r.Stats.Took(outer, s, 5000)
		r.Stats.EndWindow()
	}
	exectest.Equal(t, "nanoseconds", r.Measured.Command(get.ID()).Nanos, 32*100)
}

func TestLatencyStandsForTrackedCallsOnly(t *testing.T) {
	r := newRig(t)
	s := r.Connect()
	c := r.Load(s, "get k")
	exectest.Equal(t, "the first call is timed", r.Stats.Start(s, c.Spec, 2) != 0, true)
	r.Stats.Took(c, s, 100)
	for _, setting := range []string{"yes", "no", "yes", "no"} {
		r.Set(config.LatencyTracking, setting)
		r.Measured.ConfigureLatency()
		r.Stats.Called(s, c.Spec)
	}
	calls := r.Measured.Command(c.Spec.ID()).Tracked
	exectest.Equal(t, "calls", calls, 2)
}

func TestCommandLogsStartAtTheirThresholds(t *testing.T) {
	r := newRig(t)
	s := r.Connect()
	r.Set(config.CommandLogExecutionSlowerThan, "10")
	r.Set(config.CommandLogRequestLargerThan, "9")
	r.Set(config.CommandLogReplyLargerThan, "-1")
	c := r.Load(s, "set k secret")
	c.Hide(2)
	for n := range 11 {
		r.Stats.Took(c, s, time.Duration(n)*time.Microsecond)
		r.Stats.Received(c, s, n)
		r.Stats.Replied(c, s, n)
	}
	clear(c.Argv[1])
	l := &r.Measured.CommandLog
	exectest.Equal(t, "entries", [3]int{l.Len(stats.Slow), l.Len(stats.LargeRequest), l.Len(stats.LargeReply)},
		[3]int{1, 2, 0})
	exectest.Equal(t, "arguments", fmt.Sprintf("%s", l.Get(stats.Slow, 1)[0].Args), "[set k (redacted)]")
}

func TestLongCommandMakesItsKeyHot(t *testing.T) {
	r := newRig(t)
	s := r.Connect()
	r.Stats.Finished(r.Load(s, "get cold"), s, 1e3)
	r.Stats.Finished(r.Load(s, "get hot"), s, 1e6)
	tops, _ := r.Measured.HotKeys(true)
	exectest.Equal(t, "hot keys", len(tops), 1)
	r.Measured.ForgetHotKeys()
	tops, _ = r.Measured.HotKeys(true)
	exectest.Equal(t, "after forgetting", len(tops), 0)
}

func TestAuditShowsOneNoAuthPerConnection(t *testing.T) {
	r := newRig(t)
	s := r.Connect()
	file, err := audit.Open(vfs.NewMem(), "/audit", 1<<20)
	testkit.NoError(t, err)
	r.Set(config.AuditEvents, "denied")
	r.Measured.SetAudit(file)
	r.Stats.Configure()
	for _, answer := range []string{"NOAUTH no", "NOAUTH no", "NOPERM no", "LOADING wait"} {
		r.Stats.AuditRefusal(r.Load(s, "get k"), s, answer)
	}
	file.Close()
	written, _, _ := r.Measured.AuditCounts()
	exectest.Equal(t, "events", written, 2)
}
