package copier

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"sigrun/internal/net/client"
	"sigrun/internal/testkit"
	"sigrun/internal/tools/shared/dataset"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/remote"
	"sigrun/test/harness"
	"sigrun/test/harness/workload"
)

// rig is a copier between two single servers, each behind a proxy.
type rig struct {
	*Copier
	t                  *testing.T
	from, to           *harness.Node
	fromProxy, toProxy *harness.Proxy
	// cutsReplies makes the target's proxy cut a connection in place of the next replies with a number. The commands
	// have run by then.
	cutsReplies atomic.Bool
	restarts    int
}

func newRig(t *testing.T, o Options, source harness.Kind) *rig {
	o.Timeout = time.Minute
	r := &rig{Copier: New(o), t: t}
	r.from, r.to = harness.StartMember(t, source), harness.StartMember(t, harness.Sigrun)
	if o.Replay {
		r.to.Run("CONFIG SET import-mode yes")
	}
	r.fromProxy = harness.NewProxy(t, r.from.Addr)
	r.toProxy = harness.NewFilteringProxy(t, r.to.Addr, harness.Filters{Replies: func(data []byte) []byte {
		if bytes.HasPrefix(data, []byte(":")) && r.cutsReplies.CompareAndSwap(true, false) {
			return nil
		}
		return data
	}})
	t.Cleanup(r.Stop)
	return r
}

// start starts the copier, or continues it.
func (r *rig) start() {
	r.t.Helper()
	r.Stop()
	find := func(p *harness.Proxy) *deployment.Deployment {
		d, err := deployment.Find(r.t.Context(), deployment.Seed{Addr: p.Addr, Timeout: time.Minute})
		testkit.NoError(r.t, err)
		return d
	}
	r.Start(r.t.Context(), find(r.fromProxy), find(r.toProxy))
}

// catchUp continues the copier until it has all writes.
func (r *rig) catchUp() {
	r.t.Helper()
	for {
		err := r.CatchUp(r.t.Context())
		if !remote.MayBeFailover(err) && !errors.Is(err, ErrStartOver) {
			testkit.NoError(r.t, err)
			return
		}
		r.restarts++
		r.start()
	}
}

func (r *rig) expectSameData() {
	r.t.Helper()
	r.catchUp()
	for _, n := range []*harness.Node{r.from, r.to} {
		n.Run("SELECT 0")
	}
	if r.from.Digest() != r.to.Digest() {
		r.t.Fatalf("the digests differ; the keyspaces are %v and %v", r.from.Info("keyspace"), r.to.Info("keyspace"))
	}
}

func (r *rig) dumps() int64 {
	return client.Info(r.from.Info("commandstats")).Parts("cmdstat_dump").Int("calls")
}

func bothWays(t *testing.T, test func(t *testing.T, o Options)) {
	for name, o := range map[string]Options{"replay": {Replay: true}, "refresh": {}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, o)
		})
	}
}

// No comparison repairs anything here, so the copier itself has to be right about every effect.
func TestEveryKindOfWriteWhileConnectionsBreak(t *testing.T) {
	bothWays(t, func(t *testing.T, o Options) {
		r := newRig(t, o, harness.Valkey.OrSigrun())
		load := workload.NewForSlot(t, "{a}")
		load.Write(r.from)
		r.start()
		load.During(r.from, func() {
			for round := range harness.Repeats(12, 60, 600) {
				switch round % 3 {
				case 0:
					r.fromProxy.Cut()
				case 1:
					r.cutsReplies.Store(true)
				}
				load.Write(r.from)
				r.catchUp()
			}
		})
		r.cutsReplies.Store(false)
		r.expectSameData()
		if r.restarts == 0 {
			t.Error("no fault has interrupted the copier")
		}
	})
}

func TestLostRepliesDoubleNothing(t *testing.T) {
	r := newRig(t, Options{Replay: true}, harness.Sigrun)
	r.start()
	r.catchUp()
	r.cutsReplies.Store(true)
	r.from.Run("INCR n")
	r.catchUp()
	r.from.Run("INCR n")
	r.catchUp()
	r.to.Expect("$1\r\n2", "GET", "n")
	r.from.ExpectNumber("sync_full", 1)
	if r.restarts != 1 {
		t.Errorf("%d restarts, want 1", r.restarts)
	}
}

func TestCommandOfAnEarlierConnectionCannotArriveLate(t *testing.T) {
	r := newRig(t, Options{Replay: true}, harness.Sigrun)
	held, release := make(chan struct{}), make(chan struct{})
	r.toProxy = harness.NewFilteringProxy(t, r.to.Addr, harness.Filters{Requests: func(data []byte) []byte {
		if bytes.Contains(data, []byte("INCR")) {
			close(held)
			<-release
		}
		return data
	}})
	r.start()
	r.catchUp()
	r.from.Run("INCR n")
	<-held
	r.start()
	r.catchUp()
	close(release)
	r.Stop()
	r.to.AwaitField("connected_clients", "1")
	r.to.Expect("$1\r\n1", "GET", "n")
}

func TestLateEffectFindsAKeyThatSeemsExpired(t *testing.T) {
	bothWays(t, func(t *testing.T, o Options) {
		r := newRig(t, o, harness.Sigrun)
		r.start()
		r.from.Run("HSET session user ada")
		r.catchUp()
		r.fromProxy.Hold()
		r.from.Run("HSET session page 2")
		r.to.Run("PEXPIRE session 1") // as if the source had extended an expiry that the target still has
		r.from.Run("PEXPIREAT session 9000000000000")
		r.to.AwaitReply("EXISTS session", ":0")
		r.fromProxy.Release()
		r.catchUp()
		r.to.Expect(":2", "HLEN", "session")
		r.to.Expect(":9000000000000", "PEXPIRETIME", "session")
	})
}

// A queue with a long backlog must not be read again for each job, even after its keys have been in doubt.
func TestBusyKeysReturnToReplay(t *testing.T) {
	r := newRig(t, Options{Replay: true}, harness.Valkey.OrSigrun())
	r.start()
	r.catchUp()
	var stop atomic.Bool
	done := make(chan struct{})
	c := r.from.Dial()
	go func() {
		defer close(done)
		for !stop.Load() {
			c.TryDo("EVAL", "redis.call('RPUSH', 'wait', 'a', 'b') redis.call('RPOPLPUSH', 'wait', 'active')", "0")
		}
	}()
	r.cutsReplies.Store(true)
	harness.Await(t, "a refresh", func() bool {
		r.catchUp()
		return r.dumps() > 0
	})
	harness.Await(t, "a hundred writes without a refresh", func() bool {
		dumps, writes := r.dumps(), r.Stats().Writes
		for r.Stats().Writes < writes+100 {
			r.catchUp()
		}
		return r.dumps() == dumps
	})
	stop.Store(true)
	<-done
	r.expectSameData()
}

func TestRefusedEffectIsRefreshedWithAllThatUsedItsKey(t *testing.T) {
	r := newRig(t, Options{Replay: true}, harness.Sigrun)
	r.to.Run("ACL SETUSER default -append")
	r.from.Run("SET a old")
	r.start()
	r.catchUp()
	r.from.Do("EVAL", "redis.call('APPEND', 'a', 'x') redis.call('COPY', 'a', 'b') redis.call('RENAME', 'b', 'c')", "0")
	r.expectSameData()
}

func TestEffectsBeyondOneDatabase(t *testing.T) {
	bothWays(t, func(t *testing.T, o Options) {
		r := newRig(t, o, harness.Sigrun)
		r.start()
		const commands = "SET a 1;MOVE a 3;SET b 2;COPY b c DB 4;SWAPDB 0 3;SET d 3;FLUSHDB"
		for command := range strings.SplitSeq(commands, ";") {
			r.from.Run("%s", command)
			r.expectSameData()
		}
	})
}

func TestSelection(t *testing.T) {
	bothWays(t, func(t *testing.T, o Options) {
		o.Selection = dataset.Selection{OneDB: true, SourceDB: 3, TargetDB: 1, Match: []string{"in:*"}}
		r := newRig(t, o, harness.Sigrun)
		r.to.Run("SELECT 1")
		r.to.Run("SET theirs 1")
		r.from.Run("SET in:other-database 1")
		r.from.Run("SELECT 3")
		r.from.Run("MSET in:old 1 in:leaves 1 out:enters 1 out:old 1")
		r.start()
		r.catchUp()
		for _, command := range []string{
			"RENAME in:leaves out:left", "RENAME out:enters in:entered", "MSET in:new 1 out:new 1",
			"SELECT 0", "FLUSHDB",
		} {
			r.from.Run("%s", command)
		}
		expect := func(want string) {
			t.Helper()
			r.catchUp()
			if got := fmt.Sprint(slices.Sorted(slices.Values(r.to.Run("KEYS *").Texts()))); got != want {
				t.Errorf("the target has %s, want %s", got, want)
			}
		}
		expect("[in:entered in:new in:old theirs]")
		r.from.ExpectNumber("sync_full", 1)
		r.from.Run("FLUSHALL")
		expect("[theirs]")
	})
}

func TestCompactionRulesAndTheirDestinations(t *testing.T) {
	testkit.NeedModule(t, "timeseries")
	r := newRig(t, Options{Replay: true}, harness.Sigrun)
	for command := range strings.SplitSeq("TS.CREATE raw;TS.CREATE sum;TS.CREATERULE raw sum AGGREGATION sum 10", ";") {
		r.from.Run("%s", command)
	}
	r.start()
	r.catchUp()
	r.from.Run("TS.MADD raw 1 1 raw 2 2 raw 11 4")
	r.catchUp()
	r.Stop()
	r.to.Run("TS.ADD raw 20 0")
	r.from.Run("TS.ADD raw 20 0")
	if got, want := r.to.Run("TS.RANGE sum - +").String(), r.from.Run("TS.RANGE sum - +").String(); got != want {
		t.Errorf("the sums are %s, want %s", got, want)
	}
}

// An application that waits for a replica must not get the copier instead.
func TestCopierDoesNotCountForWait(t *testing.T) {
	r := newRig(t, Options{Replay: true}, harness.Valkey.OrSigrun())
	r.start()
	r.catchUp()
	r.from.Run("SET k v")
	r.catchUp()
	r.from.Expect(":0", "WAIT", "1", "1200") // longer than the time between two acknowledgements
}

// A refresh can read writes that the stream has yet to bring. After a failover, those may never have happened.
func TestValueFromAfterTheStreamIsInDoubtAfterAFailover(t *testing.T) {
	w := &worker{Copier: New(Options{}), stale: keySet{}, conn: &remote.Conn{}}
	w.position.Offset = 10
	role := client.Reply{Elems: []client.Reply{{Text: "master"}, {Text: "11"}}}
	testkit.NoError(t, w.noteAhead(0, []string{"k"}, role))
	w.disconnect()
	if !w.stale.has(0, "k") {
		t.Error("the key is not stale")
	}
}
