package dataset

import (
	"bytes"
	"strings"
	"testing"

	"sigrun/internal/net/client"
	"sigrun/internal/testkit"
	"sigrun/internal/tools/shared/remote"
	"sigrun/test/harness"
)

// fillLarge stores a collection of each type that is above largeBytes. The stream has pending entries that were
// deleted, which no command can bring about.
func fillLarge(n *harness.Node) (keys []string) {
	n.Do("EVAL", `for i = 1, 1100 do
		local text = string.rep(redis.sha1hex(i), 200)
		redis.call('RPUSH', 'list', text, i) redis.call('SADD', 'set', text) redis.call('HSET', 'hash', i, text)
		redis.call('ZADD', 'zset', i / 7, text) redis.call('XADD', 'stream', i, 'f', text)
	end`, "0")
	for _, line := range []string{
		"XGROUP CREATE stream g 0", "XREADGROUP GROUP g c COUNT 5 STREAMS stream >", "XDEL stream 2-0 1100-0",
		"PEXPIREAT list 9000000000000", "SET small v",
	} {
		n.Run("%s", line)
	}
	return []string{"list", "set", "small", "hash", "zset", "stream"}
}

func expectSameValues(t *testing.T, from, to *harness.Node) {
	t.Helper()
	for _, line := range []string{
		"DBSIZE", "LRANGE list 0 -1", "PEXPIRETIME list", "PEXPIRETIME set", "SORT set ALPHA", "HLEN hash",
		"HMGET hash 1 500 1100", "ZRANGE zset 0 -1", "ZCOUNT zset 1 2", "XRANGE stream - +", "XINFO GROUPS stream",
		"XPENDING stream g", "XADD stream 1100-* f v",
	} {
		if want, got := from.Run("%s", line).Raw, to.Run("%s", line).Raw; !bytes.Equal(got, want) {
			t.Errorf("%s: got %.200q, want %.200q", line, got, want)
		}
	}
}

// copyLarge copies into a server that takes no argument of over a megabyte.
func copyLarge(t *testing.T, kind harness.Kind) {
	from, to := harness.Sigrun.Start(t), kind.Start(t, "proto-max-bulk-len 1mb")
	keys := fillLarge(from)
	to.Run("SET list old")
	p := Pair{Source: connect(t, from), Target: connect(t, to)}
	p.Target.BeforeSend = func(commands []remote.Command) {
		for _, command := range commands {
			if size := len(strings.Join(command, "")); size > 2*pieceBytes {
				t.Errorf("%s has %d bytes", command[0], size)
			}
		}
	}
	info := client.Info(to.Info("server"))
	trial := NewTrial(p.Target, info, nil)
	_, err := trial.TryKeys(t.Context(), p.Source, 0, keys)
	if err != nil || len(trial.Unsupported) > 0 {
		t.Fatalf("the trial has found %v and %v", err, trial.Unsupported)
	}
	to.Expect(":1", "DBSIZE")
	testkit.NoError(t, copyKeys(t, New(p, info), keys...))
	expectSameValues(t, from, to)
}

func TestLargeValuesTravelInPieces(t *testing.T) {
	t.Parallel()
	copyLarge(t, harness.Sigrun)
}

func TestInteropLargeValuesTravelInPieces(t *testing.T) {
	for name, kind := range map[string]harness.Kind{
		"Valkey": harness.Valkey, "Redis 7.0": harness.Redis70, "Redis 8.8": harness.Redis88,
	} {
		t.Run(name, func(t *testing.T) { copyLarge(t, kind) })
	}
}

func TestLargeValueKeepsAnExistingKey(t *testing.T) {
	r := newRig(t)
	fillLarge(r.from)
	r.to.Run("SET list old")
	c := r.copier()
	c.KeepsExisting = true
	testkit.NoError(t, copyKeys(t, c, "list", "set"))
	r.to.Expect(":-1", "PTTL", "list")
	r.to.Expect(":1100", "SCARD", "set")
	r.to.Expect(":2", "DBSIZE")
}

func TestLargeValueNeedsOnlyTheRightToRestore(t *testing.T) {
	r := newRig(t)
	fillLarge(r.from)
	r.to.Run("ACL SETUSER default -rpush")
	testkit.NoError(t, copyKeys(t, r.copier(), "list"))
	r.to.Expect(":2200", "LLEN", "list")
	r.to.Expect(":1", "DBSIZE")
}

func TestLargeValueThatIsEvictedHalfwayIsNotKept(t *testing.T) {
	r := newRig(t)
	fillLarge(r.from)
	pieces := 0
	r.Target.BeforeSend = func(commands []remote.Command) {
		if len(commands) > 0 && commands[0][0] == "MULTI" {
			pieces++
		}
		if pieces == 3 {
			r.to.Run("FLUSHALL")
		}
	}
	err := copyKeys(t, r.copier(), "list")
	if err == nil || !strings.Contains(err.Error(), "evicted") {
		t.Errorf("got %v, want an error about the eviction", err)
	}
	r.to.Expect(":0", "DBSIZE")
}
