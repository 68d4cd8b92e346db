package repl

import (
	"testing"
	"time"
)

func TestFailoverErrors(t *testing.T) {
	r := newPrimary(t)
	refused := func(err error, want Error) {
		t.Helper()
		equal[error](t, "error", err, want)
	}
	refused(newReplica(t).Failover(FailoverRequest{}), "ERR FAILOVER is not valid when server is a replica.")
	refused(r.AbortFailover(), "ERR No failover in progress.")
	refused(r.Failover(FailoverRequest{}), "ERR FAILOVER requires connected replicas.")
	r.fullSync(1, valkey9)
	refused(r.Failover(FailoverRequest{Force: true}),
		"ERR FAILOVER with force option requires both a timeout and target HOST and IP.")
	refused(r.Failover(FailoverRequest{Target: &primaryAddr}), "ERR FAILOVER target HOST and PORT is not a replica.")
	refused(r.Failover(FailoverRequest{Target: &replicaAddr}), "ERR FAILOVER target replica is not online.")
	equal(t, "to any replica", r.Failover(FailoverRequest{}), nil)
	refused(r.Failover(FailoverRequest{}), "ERR FAILOVER already in progress.")
	_, err := r.Follow(primaryAddr)
	refused(err, "ERR REPLICAOF not allowed while failing over.")
	_, err = r.Sync(Request{Peer: 2, Legacy: true})
	refused(err, "NOMASTERLINK Can't SYNC while failing over")
}

// failingOver returns a primary at offset 1010 that waits for peer 1.
func failingOver(t *testing.T, req FailoverRequest) *rig {
	r := newPrimary(t)
	r.attach(1)
	r.write(10)
	equal(t, "FAILOVER", r.Failover(req), nil)
	return r
}

func TestFailoverFollowsAnswerOfTarget(t *testing.T) {
	for answer, want := range map[string]Conditions{
		"+CONTINUE " + idB: {Replica: true, Primary: replicaAddr},
		"-NOPERM no":       {},
	} {
		r := failingOver(t, FailoverRequest{})
		r.Primary.Ack(1, 1010, -1) // Valkey's answers to both GETACKs
		equal(t, "impatient", r.WantsFastTick(), false)
		r.Primary.Ack(1, 1010+int64(len(getAckCommand)), -1)
		equal(t, "impatient", r.WantsFastTick(), true)
		r.Tick()
		equal(t, "handing over", r.Conditions(),
			Conditions{Replica: true, Primary: replicaAddr, LinkDown: true, FailingOver: true, HoldWrites: true})
		r.shakeHands(answer)
		equal(t, answer, r.Conditions(), want)
	}
}

func TestFailoverTimeout(t *testing.T) {
	for force, want := range map[bool]FailoverState{false: NoFailover, true: HandingOver} {
		r := failingOver(t, FailoverRequest{Target: &replicaAddr, Timeout: time.Second, Force: force})
		r.tickAfter(time.Second - 1)
		equal(t, "before", r.View().Failover, WaitingForSync)
		r.tickAfter(1)
		equal(t, "after", r.View().Failover, want)
	}
}

func TestTakeOver(t *testing.T) {
	connected := func(t *testing.T) *rig {
		r := newReplica(t)
		r.shakeHands("+CONTINUE")
		return r
	}
	for _, c := range []struct {
		name     string
		target   func(t *testing.T) *rig // at offset 1000
		id       string
		offset   int64
		accepted bool
	}{
		{"caught up", connected, idA, 1000, true},
		{"lagging, so forced", connected, idA, 1050, true},
		{"another history", connected, idB, 1000, false},
		{"restarted with everything", newReplica, idA, 1000, true},
		{"restarted from an older file", newReplica, idA, 1050, false},
		{"restarted as a primary with everything", newPrimary, idA, 1000, true},
		{"restarted as a primary from an older file", newPrimary, idA, 1050, false},
	} {
		r := c.target(t)
		for _, id := range []PeerID{1, 2} { // the first answer gets lost
			accepted, _ := r.Sync(Request{Peer: id, Options: valkey9, ID: c.id, Next: c.offset + 1, Failover: true})
			equal(t, c.name, accepted, c.accepted)
		}
	}
}

func TestFailoverWaitsForItsOwnTransaction(t *testing.T) {
	r := failingOver(t, FailoverRequest{})
	r.Primary.Ack(1, r.core.at.End, -1)
	r.write(100)
	r.Tick()
	equal(t, "without the transaction", r.View().Failover, WaitingForSync)
	r.Primary.Ack(1, r.core.at.End, -1)
	r.Tick()
	equal(t, "with it", r.View().Failover, HandingOver)
}

func TestFailoverIgnoresImpossibleAcknowledgement(t *testing.T) {
	r := failingOver(t, FailoverRequest{})
	r.Primary.Ack(1, r.core.at.End+1, -1)
	r.Tick()
	equal(t, "state", r.View().Failover, WaitingForSync)
}
