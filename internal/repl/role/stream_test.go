package role

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/state"
	"sigrun/internal/memory"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/testkit"
)

func TestStreamIsRelayedUnchanged(t *testing.T) {
	r := newReplica(t, 1)
	c := r.dial().do("config set proto-max-bulk-len 1mb", "OK")
	const stream = `set a 1 pxat 1; append a 2; persist a; set dead 1 pxat 1; setrange long 1100000 x; ping;
		multi; select 1; xadd s maxlen = 1 limit 5 1-1 f v; blpop none 0; exec; swapdb 1 2; select 2;
		script load "return 1"; evalsha e0e1f9fabfc9d4800c877a703b823ac0578ff8db 0; eval "redis.call('set','b',3)" 0;`
	r.apply(stream)
	if _, ack, err := r.stream.Apply(encode(t, "REPLCONF GETACK *; multi; select 3; del a")); !ack || err != nil {
		t.Errorf("Apply with GETACK: ack = %v, error %v; want true, nil", ack, err)
	}
	c.do("get a; get dead; dbsize; publish x y; select 2; xlen s; get b", "12", "$-1", ":3", ":0", "OK", ":1", "3")
	r.wantFeed(stream + "REPLCONF GETACK *")
	if db := r.Feed.SnapshotPos(nil).DB; db != 2 || r.Dirty.Load() == 0 || r.role.TakeLocalWrites() {
		t.Errorf("database %d, %d changes; want database 2, some changes and no local writes", db, r.Dirty.Load())
	}
}

func TestFailedUnitIsNotRelayed(t *testing.T) {
	for _, bad := range []string{"lpush a 1", "multi; lpush a 1; exec", "select 16", "evalsha 0 0"} {
		r := newReplica(t, 1)
		if n, _, err := r.stream.Apply(encode(t, "set a 1;"+bad+"; set b 1")); err == nil || uint64(n) != r.Feed.End() {
			t.Errorf("%s: Apply = %d, %v; want %d and an error", bad, n, err, r.Feed.End())
		}
		r.wantFeed("set a 1")
		r.dial().do("exists b", ":0")
	}
}

func TestClientsObserveTheStream(t *testing.T) {
	r := newReplica(t, 1)
	watcher := r.dial().do("config set notify-keyspace-events EA; watch a", "OK", "OK")
	tracker := r.dial().do("hello 3; client tracking on; get a", "replica", "OK", "_")
	subscriber := r.dial().do("psubscribe *", ":1")
	reader := r.dial().do("xread block 0 streams s $")
	r.waiting(1)
	monitor := r.dial().do("monitor", "OK")
	r.apply("set a 1; publish news hello; multi; xadd s 1-1 f v; xadd s 2-2 f v; exec")
	monitor.do("", `[0 10.0.0.1:1] "set" "a" "1"`, "publish", "multi")
	watcher.do("multi; exec", "OK", "*-1")
	tracker.do("", "invalidate")
	subscriber.do("", "__keyevent@0__:set", "hello")
	reader.do("", "2-2")
}

func TestLinkIsAClient(t *testing.T) {
	r := newReplica(t, 1)
	c := r.dial().do("client list type master; client list ip 10.0.0.1", "flags=M", "laddr=10.0.0.2:2")
	c.do("client kill type normal; client kill user default; client kill type primary; client list flags M",
		":0", ":0", ":1", "$0")
	if !r.killed.Load() {
		t.Error("the link is still open")
	}
}

func TestStreamWaits(t *testing.T) {
	r := newReplica(t, 1)
	input, result := encode(t, "incr n"), make(chan error, 1)
	held := func(hold, release func(), want error) {
		r.global(hold)
		go func() {
			_, _, err := r.stream.Apply(input)
			result <- err
		}()
		select {
		case err := <-result:
			t.Fatalf("Apply did not wait: %v", err)
		case <-time.After(10 * time.Millisecond):
		}
		r.global(release)
		if err := <-result; err != want {
			t.Fatalf("got %v, want %v", err, want)
		}
	}
	for _, bit := range []state.Bits{state.Loading, state.Stopping, state.WritesHeld, state.DiskError} {
		held(func() { r.State.Set(bit, true) }, func() { r.State.Set(bit, false) }, nil)
	}
	pause := func() { r.State.Pause(1<<60, false) }
	held(pause, r.State.EndPause, nil)
	held(pause, r.stream.Stop, exec.ErrStopped)
	r.dial().do("get n", "5")
}

// Each unit adds one key and has the same length, so the feed's end gives the number of keys.
func TestDataAndFeedAgreeInEverySnapshot(t *testing.T) {
	const units = 10000
	for _, unit := range []string{
		"set %05d 1",
		"multi; set x 1; rename x %05d; exec",
		`eval "redis.call('set',KEYS[1],1)" 1 %05d`,
	} {
		r := newReplica(t, 8)
		var input []byte
		for i := range units {
			input = append(input, encode(t, fmt.Sprintf(unit, i))...)
		}
		var applying sync.WaitGroup
		applying.Go(func() {
			if _, _, err := r.stream.Apply(input); err != nil {
				t.Error(err)
			}
		})
		has := func(i int) bool { return r.world.Tx.Exists(keyspace.KeyOf(fmt.Appendf(nil, "%05d", i))) }
		for n := 0; n < units && !t.Failed(); {
			r.global(func() {
				n = int(r.Feed.End()) * units / len(input)
				if has(n) || n > 0 && !has(n-1) {
					t.Errorf("%s: the keys do not match the %d units in the feed", unit, n)
				}
			})
		}
		applying.Wait()
	}
}

func TestDividedBatchKeepsTheOrderPerKey(t *testing.T) {
	r := newReplica(t, 8)
	var stream strings.Builder
	var want [2][25]string
	for i := range 3000 {
		fmt.Fprintf(&stream, "select %d; append %d %d;", i%2, i%25, i)
		want[i%2][i%25] += strconv.Itoa(i)
	}
	r.apply(stream.String())
	c := r.dial()
	for db := range want {
		for key, value := range want[db] {
			c.do(fmt.Sprintf("select %d; get %d", db, key), "OK", "\n"+value+"\r")
		}
	}
	// A batch fails as a whole only if it was divided among the apply workers.
	r = newReplica(t, 8)
	n, _, err := r.stream.Apply(encode(t, "set a 1; lpush a 1;"+stream.String()))
	if n != 0 || err == nil || !r.role.TakeLocalWrites() {
		t.Errorf("Apply of a failing divided batch = %d, %v; want 0, an error and local writes", n, err)
	}
}

func TestAllocsOfApply(t *testing.T) {
	r := newReplica(t, 1)
	r.Feed.SetBacklog(0)
	input := bytes.Repeat(encode(t, "SET a b; ping; MULTI; SELECT 0; INCR n; HSET h f v; EXEC"), 50)
	apply := func() {
		if _, _, err := r.stream.Apply(input); err != nil {
			t.Fatal(err)
		}
	}
	for range 20 {
		apply()
	}
	testkit.Allocs(t, 0, apply)
}

// The data may be ahead of the feed, so no snapshot may carry the feed's position from then on.
func TestFailureIsReportedBeforeApplyReturns(t *testing.T) {
	r, reported := newReplica(t, 1), 0
	r.applier.Failed = func() { reported++ }
	r.apply("set k v")
	if _, _, err := r.stream.Apply(encode(t, "multi; set other v; lpush k v; exec")); err == nil || reported != 1 {
		t.Errorf("error %v, reported %d times; want an error, reported once", err, reported)
	}
}

// All streams share one Txn. A stopped stream's goroutine may have released its worker lock to reclaim memory, and be
// about to use the Txn again.
func TestStreamWaitsForItsPredecessor(t *testing.T) {
	r := newReplica(t, 1)
	outside, comeBack := make(chan struct{}, 2), make(chan struct{})
	r.Keyspace.Reclaim = func(tx *keyspace.Txn, _ memory.Caller, _ int64) bool {
		tx.Locks.WithoutWorkerLock(func() {
			outside <- struct{}{}
			<-comeBack
		})
		return false
	}
	apply := func(s *exec.Stream, line string) <-chan error {
		input, done := encode(t, line), make(chan error, 1)
		go func() {
			_, _, err := s.Apply(input)
			done <- err
		}()
		return done
	}
	old := apply(r.stream, "SET k old")
	<-outside
	r.global(func() { r.stream = r.applier.Attach(session.Peer{Addr: "1:1", LocalAddr: "2:2", Kill: func() {}}, 0) })
	next := apply(r.stream, "SET k new")
	select {
	case <-outside:
		t.Error("two streams use the Txn at once")
	case <-time.After(50 * time.Millisecond): // a slow machine can only hide the fault
	}
	close(comeBack)
	if err := <-old; !errors.Is(err, exec.ErrStopped) {
		t.Errorf("Apply on the stopped stream = %v, want ErrStopped", err)
	}
	testkit.NoError(t, <-next)
	r.wantFeed("SET k new")
}

// A replica decodes such a transaction piece by piece.
func TestLongTransactionIsAppliedWhole(t *testing.T) {
	r := newReplica(t, 1)
	long := "multi;" + strings.Repeat("incr a;", 20_000) + "select 1;" + strings.Repeat("incr a;", 30_000)
	input := encode(t, "set b 1;"+long+"exec; incr a")
	first, _, err := r.stream.Apply(input[:len(input)-100])
	testkit.NoError(t, err)
	c := r.dial().do("get b; get a", "1", "$-1")
	rest, _, err := r.stream.Apply(input[first:])
	if err != nil || first+rest != len(input) {
		t.Fatalf("applied %d of %d bytes: %v", first+rest, len(input), err)
	}
	c.do("get a; select 1; get a", "20000", "OK", "30001")
	if end := r.Feed.End(); end != uint64(len(input)) {
		t.Errorf("the feed has %d of %d bytes", end, len(input))
	}

	if _, _, err := r.stream.Apply(encode(t, long+"unknown; exec")); err == nil {
		t.Error("a transaction with an unknown command was accepted")
	}
	c.do("get a", "30001")
}
