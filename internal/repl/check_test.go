package repl

import (
	"strings"
	"testing"
)

// Each case corrupts a valid node as a bug would. The simulation checks that real events never do.
func TestCheckNoticesDamage(t *testing.T) {
	for want, damage := range map[string]func(r *rig){
		"another node may append": func(r *rig) { r.Replica.stop() },
		"branched from itself":    func(r *rig) { r.core.branchHistory(idA) },
		"has shrunk":              func(r *rig) { r.write(-1) },
		"name of another":         func(r *rig) { r.core.branchHistory(idB) },
		"nobody keeps":            func(r *rig) { r.Primary.peers[0].history = "" },
		"not count every write":   func(r *rig) { r.core.history.Shared = false },
		"yet to come":             func(r *rig) { r.Primary.peers[0].durable = 1001 },
		"has the link 0":          func(r *rig) { r.Replica.hangUp() },
		"data of no history":      func(r *rig) { r.Primary.dropAll(); r.core.forgetHistory() },
		"a snapshot loads":        func(r *rig) { r.Replica.attempt.loading = 1 },
		"role does not fit":       func(r *rig) { r.failover.state = WaitingForSync },
	} {
		r := newReplica(t)
		r.shakeHands("+CONTINUE")
		r.attach(7)
		equal(t, "before", r.Check(), nil)
		damage(r)
		if err := r.Check(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestReplicaMustNotAppend(t *testing.T) {
	defer func() { equal[any](t, "panic", recover(), "BUG: a node appends to the history of another") }()
	newReplica(t).core.append(pingCommand)
}
