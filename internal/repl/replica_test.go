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
		r.Replica.Observe(1, true) // the replica is busy with it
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
	r.c.at.Durable = 50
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
	r.Replica.Diverged("unknown command")
	r.expect(Drop{Peer: 7}, SetHistory{}, Hangup{Link: 1}, Dial{Link: 2, Addr: primaryAddr})
	r.shakeHands("+CONTINUE")
	r.expectLog("Unexpected reply to PSYNC")
}
