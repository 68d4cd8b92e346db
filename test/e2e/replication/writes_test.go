package replication

import (
	"testing"
)

func TestScriptChoosesWhoGetsItsWrites(t *testing.T) {
	t.Parallel()
	p := syncedPair(t)
	onReplica := map[string]string{"REPL_NONE": ":0", "REPL_AOF": ":0", "REPL_REPLICA": ":1", "REPL_ALL": ":1"}
	for target, want := range onReplica {
		p.primary.Do("EVAL", "server.set_repl(server[KEYS[1]]) server.call('INCR', KEYS[1])", "1", target)
		p.replica.AwaitField("slave_repl_offset", p.primary.Field("master_repl_offset"))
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

func TestScriptFinishesAfterLosingReplica(t *testing.T) {
	t.Parallel()
	p := syncedPair(t)
	p.primary.Run("CONFIG SET min-replicas-to-write 1 min-replicas-max-lag 3600 busy-reply-threshold 1")
	c := p.primary.Dial()
	c.Send("EVAL", `server.call('INCR', 'steps')
		repeat until #server.call('INFO', 'replication'):match('connected_slaves:(1?)') == 0
		return server.call('INCR', 'steps')`, "0")
	p.primary.AwaitReply("PING", "-BUSY")
	p.replica.Do("REPLICAOF", "NO", "ONE")
	expectReply(t, c, ":2")
	p.primary.Expect("-NOREPLICAS", "EVAL", "return server.call('INCR', 'steps')", "0")
}

func TestDemotionAbortsTransactionWithWritingScript(t *testing.T) {
	each(t, map[string]struct{ script, reply string }{
		"writes":     {"#!lua\nreturn 7", "-EXECABORT Transaction discarded because of: READONLY"},
		"only reads": {"#!lua flags=no-writes\nreturn 7", "*1\r\n:7"},
		"no flags":   {"return 7", "*1\r\n:7"},
	}, func(t *testing.T, c struct{ script, reply string }) {
		in := start(t)
		in.Do("MULTI")
		in.Do("EVAL", c.script, "0")
		in.Dial().MustDo("REPLICAOF", "127.0.0.1", "0")
		in.Expect(c.reply, "EXEC")
	})
}
