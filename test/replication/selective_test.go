package replication

import "testing"

func TestScriptChoosesWhoGetsItsWrites(t *testing.T) {
	t.Parallel()
	p := syncedPair(t)
	for target, want := range map[string]string{"REPL_NONE": ":0", "REPL_AOF": ":0", "REPL_REPLICA": ":1", "REPL_ALL": ":1"} {
		p.primary.Do("EVAL", "server.set_repl(server[KEYS[1]]) server.call('INCR', KEYS[1])", "1", target)
		p.replica.Await("slave_repl_offset", p.primary.Info("master_repl_offset"))
		p.replica.Expect(want, "EXISTS", target)
	}
}

func TestConflictDoesNotEndWritableReplica(t *testing.T) {
	t.Parallel()
	p := syncedPair(t, "replica-read-only no", "propagation-error-behavior panic")
	p.replica.Do("SADD", "contested", "member")
	p.primary.Do("RPUSH", "contested", "element")
	p.converge(2)
	p.replica.close() // the old link has now logged all it will
	if p.replica.logged("Exiting because") > 0 {
		t.Error("a local write has ended the replica")
	}
}
