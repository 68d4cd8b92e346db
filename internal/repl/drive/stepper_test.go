package drive

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"sigrun/internal/base/rng"
	"sigrun/internal/repl"
)

var (
	primaryAddr = repl.Addr{Host: "primary", Port: 6379}
	oldID       = strings.Repeat("a", repl.IDLength)
	newID       = strings.Repeat("b", repl.IDLength)
)

// recorder is a Host that only notes its calls.
type recorder struct {
	stepper  *Stepper
	moment   repl.Moment
	settings repl.Settings
	calls    []string // "Reselect", "RequestTick", or the type of an action other than Log
}

// start returns a node that has been given these arguments of Node.Start, at offset 1000.
func start(restored *repl.Position, primary *repl.Addr) *recorder {
	ids := 0
	nextID := func() string {
		ids++
		return fmt.Sprintf("%040d", ids)
	}
	r := &recorder{moment: repl.Moment{End: 1000, Durable: -1}}
	r.settings = repl.Settings{
		Timeout: time.Hour,
		Primary: repl.PrimarySettings{BacklogSize: 100, PingPeriod: time.Hour, MaxLag: time.Hour},
		Replica: repl.ReplicaSettings{KeepData: true},
	}
	r.stepper = NewStepper(repl.New(nextID, rng.New(1)), r)
	r.step(func(n *repl.Node) { n.Start(restored, primary) })
	return r
}

func (r *recorder) Perform(a repl.Action) {
	if _, isLog := a.(repl.Log); !isLog {
		r.calls = append(r.calls, strings.TrimPrefix(fmt.Sprintf("%T", a), "repl."))
	}
	if take, ok := a.(repl.TakeSnapshot); ok {
		r.stepper.SnapshotTaken(take.Format, 3)
	}
}

func (r *recorder) Reselect()    { r.calls = append(r.calls, "Reselect") }
func (r *recorder) RequestTick() { r.calls = append(r.calls, "RequestTick") }

func (r *recorder) step(event func(n *repl.Node)) (before, now repl.Conditions) {
	return r.stepper.Step(r.moment, r.settings, event)
}

func (r *recorder) tick() (again bool) {
	r.step(func(*repl.Node) { again = r.stepper.Tick() })
	return again
}

// expect checks the calls since the last expect.
func (r *recorder) expect(t *testing.T, want string) {
	t.Helper()
	if !slices.Equal(r.calls, strings.Fields(want)) {
		t.Errorf("got the calls %q, want %q", r.calls, want)
	}
	r.calls = nil
}

func TestOnlyAPrimaryReselects(t *testing.T) {
	r := start(&repl.Position{ID: oldID, Offset: 1000, DB: 3}, &primaryAddr)
	r.expect(t, "Rebase SetHistory Dial")
	r.step(func(n *repl.Node) { n.Promote() })
	r.expect(t, "Hangup Reselect SetHistory")
	r.step(func(n *repl.Node) { n.Sync(repl.Request{Peer: 1, ID: "?"}) })
	r.expect(t, "TakeSnapshot Reselect Reply Retain SendSnapshot")
}

func TestIdleNodeSleepsUntilItHasWork(t *testing.T) {
	r := start(nil, nil)
	r.calls = nil
	if r.tick() {
		t.Error("a primary without replicas wants another tick")
	}
	r.step(func(*repl.Node) {})
	r.expect(t, "")

	r.step(func(n *repl.Node) { n.Follow(primaryAddr) })
	r.expect(t, "Dial RequestTick")
	if !r.tick() {
		t.Error("a replica wants no further tick")
	}
	r.expect(t, "")
}

func TestConcurrentStepLeavesConditionsToATick(t *testing.T) {
	r := start(&repl.Position{ID: oldID, Offset: 1000}, nil)
	r.settings.Primary.MinReplicas = 1
	r.step(func(n *repl.Node) { n.Sync(repl.Request{Peer: 1, ID: oldID, Next: 1001}) })
	r.calls = nil

	r.stepper.ConcurrentStep(r.moment, func(n *repl.Node) { n.Primary.Closed(1) })
	r.expect(t, "Drop RequestTick")
	if r.stepper.Conditions().TooFewReplicas {
		t.Error("the conditions have changed while writes went on")
	}
	if before, now := r.step(func(*repl.Node) {}); before.TooFewReplicas || !now.TooFewReplicas {
		t.Errorf("the next step changes %+v to %+v, want TooFewReplicas to turn on", before, now)
	}
}

func TestStoppedStepperDropsActions(t *testing.T) {
	r := start(nil, nil)
	r.calls = nil
	r.stepper.Stop()
	r.step(func(n *repl.Node) { n.Follow(primaryAddr) })
	r.expect(t, "")
}

func TestViolationIsReported(t *testing.T) {
	r := start(&repl.Position{ID: oldID, Offset: 1000}, nil)
	var violation error
	r.stepper.OnViolation = func(err error) { violation = err }
	r.moment.End--
	r.tick()
	if violation == nil {
		t.Error("a stream that shrinks goes unnoticed")
	}
}

func TestAcksFollowAGetAckForAWhile(t *testing.T) {
	var p AckPacer
	if p.Due(10, false) {
		t.Error("a read is acknowledged before any GETACK")
	}
	if !p.Due(10, true) || p.Due(0, false) {
		t.Error("GETACK is not answered, or a read that has applied nothing is")
	}
	acks := 1
	for range 100 {
		if p.Due(10, false) {
			acks++
		}
	}
	if acks != 16 { // a GETACK covers the next 16 reads, which speeds up a series of WAITs
		t.Errorf("%d reads are acknowledged, want 16", acks)
	}
}
