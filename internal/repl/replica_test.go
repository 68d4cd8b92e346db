package repl

import (
	"testing"
	"time"
)

func TestSilentPrimaryTimesOut(t *testing.T) {
	for state, reach := range map[LinkState]func(r *rig){
		Connecting:  func(*rig) {},
		Handshaking: func(r *rig) { r.shakeHands() },
		Syncing:     func(r *rig) { r.shakeHands("+FULLRESYNC "+idB+" 0", "$10") },
		Connected:   func(r *rig) { r.shakeHands("+CONTINUE") },
	} {
		r := newReplica(t)
		reach(r)
		r.tickAfter(time.Minute)
		r.Replica.Observe(1, false) // a byte has arrived
		r.tickAfter(time.Minute)
		r.Replica.Observe(1, true) // the replica is busy processing its input
		r.tickAfter(time.Minute)
		r.Replica.Observe(1, false)
		equal(t, "state", r.View().Link.State, state)
		r.take()
		r.tickAfter(1)
		r.expect(Hangup{Link: 1}, Dial{Link: 2, Addr: primaryAddr})
		r.expectLog(timeoutReasons[state])
	}
}

func TestReplicaSpeaksEverySecond(t *testing.T) {
	r := newReplica(t)
	r.shakeHands("+FULLRESYNC "+idB+" 50", "$10")
	r.tickAfter(time.Second)
	r.expect(Load{Link: 1, Size: 10}, Send{Link: 1, Text: "\n"})
	r.Replica.Discard(1, 0, 0)
	r.Replica.Loaded(1, 0)
	r.take()
	r.write(5)
	r.core.at.Durable = 50
	r.tickAfter(time.Second - 1)
	r.expect()
	r.tickAfter(1)
	r.expect(send(1, "REPLCONF ACK 55 FACK 50"))
}

func TestFailedLoadKeepsHistoryAndPeers(t *testing.T) {
	r := newPrimary(t)
	r.attach(7)
	_, _ = r.Follow(primaryAddr)
	r.shakeHands("+FULLRESYNC "+idB+" 50", "$10")
	r.Replica.LoadFailed(1, "wrong checksum")
	r.expect(Load{Link: 1, Size: 10}, Hangup{Link: 1}, Dial{Link: 2, Addr: primaryAddr})
}

func TestDivergedReplicaCannotContinue(t *testing.T) {
	r := newReplica(t)
	r.shakeHands("+CONTINUE")
	r.attach(7)
	r.Replica.Diverged("x", "unknown command")
	r.expect(Drop{Peer: 7}, SetHistory{}, Hangup{Link: 1}, Dial{Link: 2, Addr: primaryAddr})
	r.shakeHands("+CONTINUE")
	r.expectLog("Unexpected reply to PSYNC")
}

// failOn lets the replica sync and follow for d, until a command fails. It returns the pause after that.
func (r *rig) failOn(command string, d time.Duration) time.Duration {
	r.tickAfter(r.View().Link.RetryIn)
	link := r.shakeHands("+FULLRESYNC "+idA+" 1000", "$10")
	r.Replica.Discard(link, 0, 0)
	r.Replica.Loaded(link, 0)
	r.tickAfter(d)
	equal(r.t, "state", r.View().Link.State, Connected)
	r.Replica.Diverged(command, "it failed")
	equal(r.t, "command", r.View().Link.FailedCommand, command)
	return r.View().Link.RetryIn
}

func TestCommandThatKeepsFailingSlowsSyncs(t *testing.T) {
	r := newReplica(t)
	for _, minutes := range []time.Duration{0, 1, 2, 4, 5, 5} {
		equal(t, "pause", r.failOn("xackdel", time.Second), minutes*time.Minute)
	}
	equal(t, "after a quiet minute", r.failOn("xackdel", time.Minute), 0)
	equal(t, "another command waits long", r.failOn("xdelex", time.Second) > time.Second, false)
	equal(t, "the two in turn", r.failOn("xackdel", time.Second), time.Minute)

	changed, _ := r.Follow(primaryAddr)
	equal(t, "REPLICAOF starts over", changed, true)
	equal(t, "after REPLICAOF", r.failOn("xackdel", time.Second), 0)
}

func TestOnlyAConnectedReplicaAcknowledgesOnRequest(t *testing.T) {
	r := newReplica(t)
	r.Replica.Acknowledge()
	r.expect()
	r.shakeHands("+CONTINUE")
	r.take()
	r.Replica.Acknowledge()
	r.expect(send(1, "REPLCONF ACK 1000"))
}
