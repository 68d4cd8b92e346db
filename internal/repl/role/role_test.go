package role

import (
	"strings"
	"testing"

	"sigrun/internal/storage/keyspace"
	"sigrun/internal/testkit"
)

const probes = `set a 1; get a; del none; ping; echo x; publish a b;
	multi; set a 1; exec; multi; get a; exec; multi; echo x; exec;
	eval "return 1" 0; eval "return redis.call('set','a',1)" 0; eval "return redis.pcall('del','a')" 0; eval_ro "return 1" 0;
	eval "#!lua\nreturn 1" 0; eval "#!lua flags=no-writes\nreturn redis.call('get','a')" 0;
	eval "#!lua flags=no-writes,allow-stale\nreturn redis.call('echo','a')" 0;
	eval "#!lua flags=no-writes,allow-stale\nreturn redis.call('get','a')" 0;
	eval "#!lua flags=no-writes\nreturn redis.call('set','a',1)" 0`

func TestRefusalsAreValkeys(t *testing.T) {
	peer, r := testkit.StartPeer(t), newRig(t, 1)
	theirs, ours := peer.Dial(t), r.dial()
	compare := func(commands string) {
		t.Helper()
		for line := range strings.SplitSeq(commands, ";") {
			args, err := testkit.SplitArgs(strings.TrimSpace(line))
			testkit.NoError(t, err)
			if got, want := ours.Do(args...).String(), theirs.Do(args...).String(); got != want {
				t.Errorf("%q: got %s, want %s", args, got, want)
			}
		}
	}
	compare("multi; set a 1")
	peer.Do("CONFIG", "SET", "min-replicas-to-write", "1")
	r.set(Conditions{TooFewReplicas: true})
	compare("exec;" + probes)

	compare("client capa redirect; multi; get a")
	peer.Do("REPLICAOF", "127.0.0.1", "0")
	r.set(Conditions{Primary: "127.0.0.1:0", LinkDown: true, TooFewReplicas: true})
	compare("exec;" + probes)
	compare("readonly;" + probes)

	theirs, ours = peer.Dial(t), r.dial()
	compare(probes)
	compare("config set replica-serve-stale-data no;" + probes)
	compare("config set replica-serve-stale-data yes replica-read-only no;" + probes)
	compare("multi; get a")
	peer.Do("CONFIG", "SET", "replica-serve-stale-data", "no")
	r.dial().do("config set replica-serve-stale-data no", "OK")
	compare("exec")
}

func TestDemotionEndsWaits(t *testing.T) {
	r := newRig(t, 1)
	plain := r.dial().do("blpop l 0; ping")
	redirected := r.dial().do("client capa redirect; readonly; blpop l 0", "OK", "OK")
	r.dial().do("client capa redirect; readonly; xread block 0 streams s $", "OK", "OK")
	r.waiting(3)
	r.set(replica)
	if rest := plain.do("", "-UNBLOCKED").ReadAll(); len(rest) > 0 {
		t.Errorf("got %q after UNBLOCKED, want the connection closed", rest)
	}
	redirected.do("ping", "-REDIRECT primary:1", "PONG")
	r.waiting(1)
}

func TestHeldWrites(t *testing.T) {
	r := newReplica(t, 1)
	r.apply("set dead 1 pxat 1")
	r.set(Conditions{HoldWrites: true})
	writer, publisher, script := r.dial().do("set a 1"), r.dial().do("publish a b"), r.dial().do(`eval "return 1" 0`)
	r.dial().do(`client unpause; get dead; eval "#!lua flags=no-writes\nreturn 1" 0`, "OK", "$-1", ":1")
	r.waiting(3)
	r.wantFeed("set dead 1 pxat 1")
	r.set(Conditions{})
	writer.do("", "OK")
	publisher.do("", ":0")
	script.do("", ":1")
}

func TestClientsWaitForTheOutcomeOfAFailover(t *testing.T) {
	for outcome, want := range map[Conditions][3]string{
		{}:      {":1", "$-1", "x"},
		replica: {"-READONLY", "-REDIRECT", "-UNBLOCKED"},
	} {
		r := newRig(t, 1)
		blocked := r.dial().do("blpop l 0")
		r.waiting(1)
		r.set(Conditions{Primary: replica.Primary, LinkDown: true, FailingOver: true, HoldWrites: true})
		writer, reader := r.dial().do("rpush l x"), r.dial().do("client capa redirect; get a", "OK")
		r.waiting(3)
		r.set(outcome)
		writer.do("", want[0])
		reader.do("", want[1])
		blocked.do("", want[2])
	}
}

func TestDemotionInATransaction(t *testing.T) {
	r := newRig(t, 1)
	r.dial().do("multi; replicaof primary 1; set a 1; set b 2; exec; set c 3", "OK", "Q", "Q", "Q", "*3", "-READONLY")
	r.wantFeed("MULTI; SELECT 0; set a 1; set b 2; EXEC")
}

func TestLocalWrites(t *testing.T) {
	r := newReplica(t, 1)
	c := r.dial().do("config set replica-read-only no", "OK")
	c.do(`set a 1 px 1; eval "redis.call('set','b',1,'px',1)" 0; hsetex h px 1 fields 1 f v; set theirs 1 px 1`,
		"OK", "$-1", ":1", "OK")
	r.apply("set theirs 2 pxat 1")
	testkit.Eventually(t, "local keys expire", func() bool {
		r.background.Do(func(tx *keyspace.Txn) { r.Local.Expire(tx, new(keyspace.Sweeper)) })
		return r.Local.Expiring() == 0
	})
	r.apply("persist theirs")
	c.do("dbsize; get theirs", ":1", "2")
	r.wantFeed("set theirs 2 pxat 1; persist theirs")
	if !r.role.TakeLocalWrites() || r.role.TakeLocalWrites() {
		t.Error("local writes are not reported exactly once")
	}
}

func TestEffectsForReplicas(t *testing.T) {
	for commands, want := range map[string]string{
		"publish a b; spublish c d":                     "SELECT 0; publish a b; spublish c d",
		"multi; publish a b; set a 1; exec":             "MULTI; SELECT 0; publish a b; set a 1; EXEC",
		`eval "redis.call('publish','a','b')" 0`:        "SELECT 0; publish a b",
		"set a 1; set a 2 ifeq 1 keepttl":               "SELECT 0; set a 1; SET a 2 KEEPTTL",
		"msetex 2 a 1 b 2 nx exat 9":                    "MULTI; SELECT 0; SET a 1 PXAT 9000; SET b 2 PXAT 9000; EXEC",
		"hsetex h fields 1 f v; hgetdel h fields 2 f g": "SELECT 0; HSET h f v; HDEL h f",
	} {
		r := newRig(t, 1)
		r.dial().do(commands + "; quit").ReadAll()
		r.wantFeed(want)
	}
}

func TestPublishNeedsABacklog(t *testing.T) {
	r := newRig(t, 1)
	aof, _ := r.Feed.Tail()
	defer aof.Close()
	r.Feed.SetBacklog(0)
	r.dial().do("publish a b", ":0")
	r.wantFeed("")
}
