package migrate

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sigrun/internal/testkit"
	"sigrun/internal/tools/migrate"
	"sigrun/test/harness"
)

func sameDigest(t *testing.T, a, b *harness.Node) {
	t.Helper()
	harness.Await(t, "equal digests", func() bool { return a.Digest() == b.Digest() })
}

func TestInAndBackOut(t *testing.T) {
	t.Parallel()
	from, to := peer(t), sigrun(t)
	fill(t, from)
	for _, direction := range []string{"in", "out"} {
		w, m := write(t, from, direction), between(t, from, to)
		m.onAsk = func() { w.advance(t) }
		m.succeeds(t)
		w.requireAll(t, to)
		inCharge(t, to)
		contains(t, from.Try("SET", "late", "1").Text, "READONLY")
		do(t, to, "INCR afterwards")
		sameDigest(t, from, to)

		m.Replace = true
		m.succeeds(t)
		contains(t, m.output.String(), "Nothing to do")
		from, to = to, from
	}
	from.ExpectNumber("sync_full", 1)
	to.ExpectNumber("sync_full", 0)
}

// The control: without the fence, the same check must find lost writes.
func TestControlLosesWrites(t *testing.T) {
	t.Parallel()
	from, to := peer(t), sigrun(t)
	w, m := write(t, from, "n"), between(t, from, to)
	do(t, from, "ACL SETUSER default -config|set")
	m.NoWayBack, m.WritersStopped, m.Accept = true, true, append(m.Accept, "late-writes,writers,busy-keys")
	m.succeeds(t)
	w.advance(t)
	if w.lost(to) <= 0 {
		t.Fatal("the loss went unnoticed")
	}
}

func TestOneWay(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for forbidden, method := range map[string]string{"FAILOVER": "stream", "PSYNC": "scan"} {
		t.Run(method, func(t *testing.T) {
			t.Parallel()
			from, to := peer(t), sigrun(t)
			fill(t, from)
			do(t, from, "ACL SETUSER default -"+forbidden)
			do(t, to, "SET list stale; SELECT 9; SET stale 1")
			w, m := write(t, from, "n"), between(t, from, to)
			m.Replace = true
			m.onAsk = func() { do(t, from, "SWAPDB 5 6; XACK stream g 1; DEL set") } // the first two have no event
			m.succeeds(t)
			contains(t, m.output.String(), "method: "+method)
			w.requireAll(t, to)
			inCharge(t, to)
			sameDigest(t, from, to)
			testkit.NoError(t, migrate.Verify(t.Context(), m.Options))
			contains(t, from.Try("SET", "late", "1").Text, "NOREPLICAS")
			contains(t, do(t, from, "CONFIG GET notify-keyspace-events").String(), `""`)
			m.StateDir = "" // as on another machine
			m.fails(t, "already handed over")
		})
	}
}

func TestManagedSource(t *testing.T) {
	t.Parallel()
	from, to := peer(t, "notify-keyspace-events EA"), sigrun(t)
	do(t, from, "ACL SETUSER default -@admin; SET k 1")
	m := between(t, from, to)
	m.fails(t, "--writers-stopped")

	m.WritersStopped, m.Replace = true, true
	m.onAsk = func() { do(t, from, "SET k 2") }
	m.succeeds(t)
	contains(t, to.Try("GET", "k").Text, "2")
	if strings.Count(m.output.String(), "copied 1") != 1 {
		t.Error("the second write was copied by a scan pass, not by its keyspace event")
	}

	m.fails(t, "has taken over") // the same command once more
	do(t, to, "FLUSHALL")
	m.Source.Addr = intercept(t, from, keepBusy(from))
	m.fails(t, "a client still writes")
}

func TestChecks(t *testing.T) {
	t.Parallel()
	from := peer(t, "maxmemory-policy allkeys-lru")
	to := sigrun(t, "databases 4", "rename-command LOLWUT ART")
	do(t, from, "ACL SETUSER app on >secret; ACL SETUSER default -failover; LOLWUT; SELECT 4; SET k v")
	from.Dial().MustDo("SUBSCRIBE", "__sentinel__:hello")
	do(t, to, "SET precious data")
	m := between(t, from, to)
	m.fails(t, "nothing was changed")
	contains(t, m.output.String(), "Sigrun ", "1 string", "not empty", "only 4 databases", "method: stream",
		"Sentinel", `User "app"`, `User "default"`, "LOLWUT", "allkeys-lru")
	if !from.Kind.IsSigrun() {
		contains(t, m.output.String(), "Valkey 9")
	}
	contains(t, to.Try("GET", "precious").Text, "data")
	inCharge(t, to)
	between(t, to, to).fails(t, "same server")

	do(t, from, "FLUSHALL")
	m.Replace = true
	m.fails(t, "wrong order")
}

func TestReplaceSparesATargetThatCannotHoldTheData(t *testing.T) {
	t.Parallel()
	for _, method := range []string{"replication", "scan"} {
		t.Run(method, func(t *testing.T) {
			t.Parallel()
			from, to := sigrun(t), start(t, harness.Valkey)
			do(t, from, "DEBUG POPULATE 100")
			// Valkey cannot load an array. The command that has made it is no longer in the statistics.
			do(t, from, "SELECT 1; ARSET sparse 5 x; CONFIG RESETSTAT")
			do(t, to, "SET live v; SET key:1 old")
			digest := to.Digest()
			m := between(t, from, to)
			m.Scan, m.Replace = method == "scan", true
			m.fails(t, `cannot restore the key "sparse"`)
			if to.Digest() != digest {
				t.Error("the target has changed")
			}
		})
	}
}

func TestReplaceSparesWhatLooksLive(t *testing.T) {
	t.Parallel()
	from, to := peer(t), sigrun(t)
	do(t, from, "SET k old")
	m := between(t, from, to)
	m.Confirm, m.Replace = nil, true
	m.succeeds(t)
	do(t, to, "REPLICAOF NO ONE; SET k new")
	m.fails(t, "has had writes since")

	do(t, to, "DEBUG POPULATE 1000")
	m.fails(t, "far more keys")

	do(t, from, "FLUSHALL; DEBUG CHANGE-REPL-ID")
	do(t, to, "CONFIG SET masterauth wrong; REPLICAOF "+from.HostPort())
	m.fails(t, "source is empty")
	contains(t, to.Try("GET", "k").Text, "new")
}

func TestUnreachableSource(t *testing.T) {
	t.Parallel()
	from, to := peer(t), sigrun(t)
	m := between(t, from, to)
	m.Source.PeerAddr, m.Timeout = unusedAddr(t), 100*time.Millisecond
	harness.Await(t, "a run that the short timeout ends nowhere else", func() bool {
		do(t, to, "REPLICAOF NO ONE")
		m.Timeout *= 2
		err := migrate.Run(t.Context(), m.Options)
		reason, rest, _ := strings.Cut(fmt.Sprint(err), "\n")
		return strings.Contains(reason, "cannot copy the source") && strings.HasPrefix(rest, sourceInCharge)
	})
	inCharge(t, to)
}

func TestDifferenceStopsTheCutOver(t *testing.T) {
	t.Parallel()
	from, to := peer(t), sigrun(t, "replica-read-only no")
	m := between(t, from, to)
	m.onEvent = func(text string) {
		if strings.Contains(text, "has the data") {
			do(t, to, "SET stray 1")
		}
	}
	m.fails(t, "only on the target")
	inCharge(t, from)
}

func TestFailedCutOver(t *testing.T) {
	t.Parallel()
	kill := func(_ *testing.T, to *harness.Node) { to.Kill() }
	lag := func(t *testing.T, to *harness.Node) { do(t, to, "CLIENT PAUSE 600000 WRITE") }
	lockOut := func(t *testing.T, to *harness.Node) { do(t, to, "ACL SETUSER default resetpass >changed") }
	for name, c := range map[string]struct {
		oneWay bool
		harm   func(t *testing.T, to *harness.Node)
	}{
		"target dies":     {harm: kill},
		"target lags":     {harm: lag},
		"no way back":     {harm: lockOut},
		"dies in a fence": {oneWay: true, harm: kill},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			from, to := peer(t, "masterauth earlier"), sigrun(t)
			m, harmed := between(t, from, to), false
			m.NoWayBack, m.MaxPause = c.oneWay, 100*time.Millisecond
			ctx, giveUp := context.WithCancel(t.Context())
			defer giveUp()
			m.onEvent = func(text string) {
				if strings.Contains(text, "was interrupted") { // the run would wait for a failover of the target
					giveUp()
				}
				if strings.Contains(text, "swap the roles") || strings.Contains(text, "now refuses writes") {
					c.harm(t, to)
					from.Try("SET", "last", "write")
					harmed = true
				}
			}
			if err := migrate.Run(ctx, m.Options); err == nil {
				t.Fatal("the migration succeeded, want an error")
			}
			if !harmed {
				t.Fatal("the migration failed before the fault was injected")
			}
			inCharge(t, from)
			contains(t, do(t, from, "CONFIG GET masterauth").String(), "earlier")
		})
	}
}

// Each run is stopped one request later than the one before, until one gets through. The quick tests skip
// most requests.
func TestStoppedAtEveryRequest(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for _, name := range []string{"interrupted", "disconnected", "interrupted scan", "disconnected scan"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if name == "interrupted scan" || name == "disconnected" {
				harness.NotInSample(t)
			}
			from, to := peer(t, "masterauth a"), sigrun(t, "masterauth b")
			fromBefore, toBefore := settings(from), settings(to)
			var left atomic.Int64
			var cancel atomic.Value
			m := between(t, from, to)
			m.Scan, m.Replace = strings.HasSuffix(name, "scan"), true
			m.Source.Addr = intercept(t, from, func([]byte) bool {
				if left.Add(-1) != 0 {
					return true
				}
				if strings.HasPrefix(name, "disconnected") {
					return false
				}
				cancel.Load().(context.CancelFunc)()
				return true
			})
			stride := int64(harness.Repeats(11, 1, 1))
			for n := int64(1); ; n += stride {
				want := do(t, from, "INCR runs").Text
				ctx, stop := context.WithCancel(t.Context())
				cancel.Store(stop)
				left.Store(n)
				err := migrate.Run(ctx, m.Options)
				stop()
				if err == nil {
					inCharge(t, to)
					contains(t, to.Try("GET", "runs").Text, want)
					if !m.Scan || left.Load() > 0 {
						return
					}
					do(t, from, "CONFIG SET min-replicas-to-write 0") // the migration succeeded anyway, so reset
					do(t, to, "FLUSHALL")
				}
				requireSettings(t, from, fromBefore)
				requireSettings(t, to, toBefore)
				inCharge(t, from)
				if n >= 1000 {
					t.Fatal(err)
				}
			}
		})
	}
}

// The cutover relies on this. Without it, writes would wait for the next periodic acknowledgement.
func TestClientCanRequestAnAcknowledgement(t *testing.T) {
	harness.NotInSample(t)
	t.Parallel()
	for _, replica := range []*harness.Node{peer(t), sigrun(t)} {
		primary := peer(t)
		m := between(t, primary, replica)
		m.Confirm = nil
		m.succeeds(t)
		c := replica.Dial()
		harness.Await(t, "far more acknowledgements than one a second", func() bool {
			for range 20 {
				testkit.NoError(t, c.SendRaw([]byte(strings.Repeat("REPLCONF GETACK *\r\n", 100))))
				c.MustDo("PING")
			}
			return primary.Info("commandstats").Parts("cmdstat_replconf").Int(t, "calls") > 200
		})
		primary.ExpectNumber("connected_slaves", 1)
		primary.ExpectNumber("sync_partial_ok", 0)
	}
}

func TestFenceWaitsForTheLastWrite(t *testing.T) {
	t.Parallel()
	from, to := peer(t), sigrun(t)
	m := between(t, from, to)
	source, target := from.Dial(), to.Dial()
	m.NoWayBack, m.MaxPause = true, 100*time.Millisecond
	var once sync.Once
	m.Source.Addr = intercept(t, from, func(request []byte) bool {
		if strings.Contains(string(request), "min-replicas-max-lag") { // the fence is about to close
			once.Do(func() {
				target.TryDo("CLIENT", "PAUSE", "600000", "WRITE")
				source.TryDo("SET", "last", "write")
			})
		}
		return true
	})
	m.fails(t, "did not catch up")
	inCharge(t, from)

	do(t, to, "CLIENT UNPAUSE")
	m.MaxPause, m.Replace = waitLimit, true
	m.succeeds(t)
	contains(t, to.Try("GET", "last").Text, "write")
}

func TestIntoATier(t *testing.T) {
	t.Parallel()
	from, to := peer(t, "rdbcompression no"), sigrun(t, "maxmemory 12mb", "tier-dir tier")
	for i := range 400 {
		from.Do("SET", fmt.Sprint(i), testkit.Noise(i, 100_000))
	}
	w, m := write(t, from, "n"), between(t, from, to)
	m.succeeds(t)
	w.requireAll(t, to)
	sameDigest(t, from, to)
	if strings.Contains(m.output.String(), "may not fit") || to.Number("tier_values") < 200 {
		t.Errorf("%d values are cold, want at least 200 and no size warning, after:\n%s",
			to.Number("tier_values"), &m.output)
	}
}
