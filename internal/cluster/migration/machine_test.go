package migration

import (
	"slices"
	"testing"
	"time"

	"sigrun/internal/cluster/topology"
	"sigrun/internal/sys/logs"
)

// The protocol as a whole is tested in test/sim/cluster, and against Valkey in test/e2e/cluster.

var oneSlot = Ranges{{First: 5, Last: 5}}

// newMachine returns the machine of the node "source" or "target".
func newMachine(me string) *Machine {
	m := &Machine{
		Logf:      func(logs.Level, string, ...any) {},
		Reachable: func(string) bool { return true },
		Conditions: Conditions{
			Timeout:         time.Minute,
			HandoverTimeout: 5 * time.Second,
			NodeTimeout:     15 * time.Second,
			MaxJobs:         2,
		},
	}
	nodes := map[string]*topology.Node{"source": {ID: "source", Slots: *oneSlot.Set()}, "target": {ID: "target"}}
	m.SetView(topology.NewView(nodes[me], nodes["source"], nodes["target"]))
	return m
}

func exportWith(backlog int64) (*Machine, *Job) {
	m := newMachine("source")
	j := m.Export("job", "target", oneSlot)
	m.Connected(j)
	m.Replied(j, "+OK")
	m.SnapshotBegan(j)
	m.SetBacklog(j, backlog)
	m.Received(j, "request-pause")
	return m, j
}

func (m *Machine) expectAfter(t *testing.T, d time.Duration, j *Job, want State) {
	t.Helper()
	m.Now += d
	m.Tick()
	if j.State != want {
		t.Fatalf("at %v the state is %s (%s), want %s", m.Now, j.State, j.Message, want)
	}
}

func TestPausesWhenTheBacklogStopsShrinking(t *testing.T) {
	m, j := exportWith(1 << 30)
	for range 5 {
		m.SetBacklog(j, j.Backlog/2)
		m.expectAfter(t, shrinkTime, j, WaitingToPause)
	}
	m.SetBacklog(j, j.Backlog-1)
	m.expectAfter(t, shrinkTime, j, FailoverPaused)
	m.expectAfter(t, 10*time.Second, j, Failed)
}

func TestGrantHoldsWhileTheTargetMayClaim(t *testing.T) {
	m, j := exportWith(0)
	m.Received(j, "REQUEST-FAILOVER")
	m.Cancel()
	m.Flushed(nil)
	m.Disconnected(j)
	m.expectAfter(t, 9*time.Second, j, FailoverGranted)
	m.expectAfter(t, time.Second, j, Failed)
}

func TestLateGrantIsNotUsed(t *testing.T) {
	for delay, want := range map[time.Duration]bool{time.Second: true, 5 * time.Second: false} {
		m := newMachine("target")
		j := m.Import("job", "source", oneSlot)
		m.Received(j, "ACK")
		for _, word := range []string{"SNAPSHOT-EOF", "PAUSED"} {
			m.Received(j, word)
			m.Replicated(j)
		}
		m.Now += delay
		m.Received(j, "FAILOVER-GRANTED")
		if got := slices.ContainsFunc(m.actions, func(a Action) bool { return a.Kind == Claim }); got != want {
			t.Errorf("grant after %v: claimed = %v, want %v", delay, got, want)
		}
	}
}

func TestWrongMessagesAndSilence(t *testing.T) {
	m := newMachine("target")
	waits := map[string]time.Duration{"FAILOVER-GRANTED": 0, "REQUEST-PAUSE": 0, "PAUSED": 0, "?": 0, "ACK": time.Hour}
	for word, wait := range waits {
		j := m.Import(word, "source", oneSlot)
		m.Received(j, word)
		m.expectAfter(t, wait, j, CleaningUp)
		m.CleanedUp(j)
	}
	m.Tick()
	if len(m.Jobs()) != m.MaxJobs || !m.Slots(Hidden).Empty() {
		t.Errorf("jobs left = %v, want %d and no hidden slots", m.Jobs(), m.MaxJobs)
	}
}

func TestVerifyNoticesDamage(t *testing.T) {
	for name, damage := range map[string]func(m *Machine, j *Job){
		"a step back":             func(m *Machine, j *Job) { m.enter(j, Snapshotting, 0) },
		"a claim without a grant": func(m *Machine, j *Job) { m.do(Claim, j) },
		"two jobs for one slot":   func(m *Machine, _ *Job) { m.Export("second", "target", oneSlot) },
	} {
		t.Run(name, func(t *testing.T) {
			m, j := exportWith(0)
			m.Verify()
			damage(m, j)
			defer func() {
				if recover() == nil {
					t.Error("Verify did not panic on a corrupted state")
				}
			}()
			m.Verify()
		})
	}
}
