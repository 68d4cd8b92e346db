package migrate

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sigrun/internal/testkit"
	"sigrun/internal/tools/migrate"
)

func sameDigest(t *testing.T, a, b *testkit.Server) {
	t.Helper()
	testkit.Eventually(t, "equal digests", func() bool { return do(t, a, "DEBUG DIGEST").Text == do(t, b, "DEBUG DIGEST").Text })
}

func TestInAndBackOut(t *testing.T) {
	from, to := valkey(t), sigrun(t)
	fill(t, from)
	for _, direction := range []string{"in", "out"} {
		w, m := write(t, from, direction), between(t, from, to)
		m.onAsk = func() { w.advance(t) }
		m.succeeds(t)
		w.requireAll(t, to)
		inCharge(t, to)
		contains(t, from.Do("SET", "late", "1").Text, "READONLY")
		do(t, to, "INCR afterwards")
		sameDigest(t, from, to)

		m.Replace = true
		m.succeeds(t)
		contains(t, m.output.String(), "Nothing to do")
		from, to = to, from
	}
	contains(t, do(t, from, "INFO").Text, "sync_full:1\r")
	contains(t, do(t, to, "INFO").Text, "sync_full:0\r")
}

// The control: without the fence, the same check must find lost writes.
func TestControlLosesWrites(t *testing.T) {
	from, to := valkey(t), sigrun(t)
	w, m := write(t, from, "n"), between(t, from, to)
	do(t, from, "ACL SETUSER default -config|set")
	m.NoWayBack, m.WritersStopped = true, true
	m.succeeds(t)
	w.advance(t)
	if w.lost(to) <= 0 {
		t.Fatal("the loss went unnoticed")
	}
}

func TestOneWay(t *testing.T) {
	for forbidden, method := range map[string]string{"FAILOVER": "replication", "PSYNC": "scan"} {
		t.Run(method, func(t *testing.T) {
			from, to := valkey(t), sigrun(t)
			fill(t, from)
			do(t, from, "ACL SETUSER default -"+forbidden)
			do(t, to, "SET list stale; SELECT 9; SET stale 1")
			w, m := write(t, from, "n"), between(t, from, to)
			m.NoWayBack, m.Replace = true, true
			m.onAsk = func() { do(t, from, "SWAPDB 5 6; XACK stream g 1; DEL set") } // the first two have no event
			m.succeeds(t)
			contains(t, m.output.String(), "method: "+method)
			w.requireAll(t, to)
			inCharge(t, to)
			sameDigest(t, from, to)
			testkit.NoError(t, migrate.Verify(t.Context(), m.Options))
			contains(t, from.Do("SET", "late", "1").Text, "NOREPLICAS")
			contains(t, do(t, from, "CONFIG GET notify-keyspace-events").String(), `""`)
			m.fails(t, "already handed over")
		})
	}
}

func TestManagedSource(t *testing.T) {
	from, to := valkey(t, "--notify-keyspace-events", "EA"), sigrun(t)
	do(t, from, "ACL SETUSER default -@admin; SET k 1")
	m := between(t, from, to)
	m.fails(t, "--writers-stopped")

	m.WritersStopped, m.Replace = true, true
	m.onAsk = func() { do(t, from, "SET k 2") }
	m.succeeds(t)
	contains(t, to.Do("GET", "k").Text, "2")
	if strings.Count(m.output.String(), "copied 1") != 1 {
		t.Error("the second write was left to a pass, although it had an event")
	}

	m.fails(t, "has taken over") // the same command once more
	do(t, to, "FLUSHALL")
	m.Source.Addr = intercept(t, from, keepBusy(t, from))
	m.fails(t, "a client still writes")
}

func TestChecks(t *testing.T) {
	from, to := valkey(t, "--maxmemory-policy", "allkeys-lru"), sigrun(t, "--databases", "4", "--rename-command", "LOLWUT", "ART")
	do(t, from, "ACL SETUSER app on >secret; ACL SETUSER default -failover; LOLWUT; SELECT 4; SET k v")
	from.Dial(t).MustDo("SUBSCRIBE", "__sentinel__:hello")
	do(t, to, "SET precious data")
	m := between(t, from, to)
	m.fails(t, "nothing was changed")
	contains(t, m.output.String(), "Valkey 9", "Sigrun ", "1 string", "not empty", "only 4 databases", "--no-way-back",
		"Sentinel", `User "app"`, `User "default"`, "LOLWUT", "allkeys-lru")
	contains(t, to.Do("GET", "precious").Text, "data")
	inCharge(t, to)
	between(t, to, to).fails(t, "same server")

	do(t, from, "FLUSHALL")
	m.Replace = true
	m.fails(t, "wrong order")
}

func TestReplaceSparesWhatLooksLive(t *testing.T) {
	from, to := valkey(t), sigrun(t)
	do(t, from, "SET k old")
	m := between(t, from, to)
	m.NoWayBack, m.Replace = true, true
	m.succeeds(t)
	do(t, from, "CONFIG SET min-replicas-to-write 0")
	do(t, to, "SET k new")
	m.fails(t, "has had writes since")

	do(t, to, "DEBUG POPULATE 1000")
	m.fails(t, "far more keys")

	do(t, from, "FLUSHALL; DEBUG CHANGE-REPL-ID")
	do(t, to, "CONFIG SET masterauth wrong; REPLICAOF "+strings.Replace(m.Source.Addr, ":", " ", 1))
	m.fails(t, "source is empty")
	contains(t, to.Do("GET", "k").Text, "new")
}

func TestUnreachableSource(t *testing.T) {
	from, to := valkey(t), sigrun(t)
	m := between(t, from, to)
	m.Source.PeerAddr, m.Timeout = unusedAddr(t), 100*time.Millisecond
	testkit.Eventually(t, "a run that the short timeout ends nowhere else", func() bool {
		do(t, to, "REPLICAOF NO ONE")
		m.Timeout *= 2
		err := migrate.Run(t.Context(), m.Options)
		return err != nil && strings.Contains(err.Error(), "cannot copy the source") && !strings.Contains(err.Error(), "\n")
	})
	inCharge(t, to)
}

func TestDifferenceStopsTheCutOver(t *testing.T) {
	from, to := valkey(t), sigrun(t, "--replica-read-only", "no")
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
	lag := func(t *testing.T, to *testkit.Server) { do(t, to, "CLIENT PAUSE 600000 WRITE") }
	for name, c := range map[string]struct {
		oneWay bool
		harm   func(t *testing.T, to *testkit.Server)
	}{
		"target dies":     {harm: func(_ *testing.T, to *testkit.Server) { to.Kill9() }},
		"target lags":     {harm: lag},
		"no way back":     {harm: func(t *testing.T, to *testkit.Server) { do(t, to, "ACL SETUSER default resetpass >changed") }},
		"dies in a fence": {oneWay: true, harm: func(_ *testing.T, to *testkit.Server) { to.Kill9() }},
	} {
		t.Run(name, func(t *testing.T) {
			from, to := valkey(t, "--masterauth", "earlier"), sigrun(t)
			m, harmed := between(t, from, to), false
			m.NoWayBack, m.MaxPause = c.oneWay, 100*time.Millisecond
			m.onEvent = func(text string) {
				if strings.Contains(text, "swap the roles") || strings.Contains(text, "now refuses writes") {
					c.harm(t, to)
					from.Do("SET", "last", "write")
					harmed = true
				}
			}
			m.fails(t, "")
			if !harmed {
				t.Fatal("it failed too early")
			}
			inCharge(t, from)
			contains(t, do(t, from, "CONFIG GET masterauth").String(), "earlier")
		})
	}
}

// Each run is stopped one request later than the one before, until one gets through.
func TestStoppedAtEveryRequest(t *testing.T) {
	for _, name := range []string{"interrupted", "disconnected", "interrupted scan", "disconnected scan"} {
		t.Run(name, func(t *testing.T) {
			from, to := valkey(t, "--masterauth", "a"), sigrun(t, "--masterauth", "b")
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
			for n := int64(1); ; n++ {
				want := do(t, from, "INCR runs").Text
				ctx, stop := context.WithCancel(t.Context())
				cancel.Store(stop)
				left.Store(n)
				err := migrate.Run(ctx, m.Options)
				stop()
				if err == nil {
					inCharge(t, to)
					contains(t, to.Do("GET", "runs").Text, want)
					if !m.Scan || left.Load() > 0 {
						return
					}
					do(t, from, "CONFIG SET min-replicas-to-write 0") // it could do without that request, so go on
					do(t, to, "FLUSHALL")
				}
				requireSettings(t, from, fromBefore)
				requireSettings(t, to, toBefore)
				inCharge(t, from)
				if n == 1000 {
					t.Fatal(err)
				}
			}
		})
	}
}

// The cut-over relies on this. Without it, writes would wait for the next periodic acknowledgement.
func TestClientCanRequestAnAcknowledgement(t *testing.T) {
	for _, replica := range []*testkit.Server{valkey(t), sigrun(t)} {
		primary := valkey(t)
		m := between(t, primary, replica)
		m.Confirm = nil
		m.succeeds(t)
		c := replica.Dial(t)
		testkit.Eventually(t, "far more acknowledgements than one a second", func() bool {
			for range 20 {
				testkit.NoError(t, c.SendRaw([]byte(strings.Repeat("REPLCONF GETACK *\r\n", 100))))
				c.MustDo("PING")
			}
			_, stats, _ := strings.Cut(do(t, primary, "INFO commandstats").Text, "cmdstat_replconf:calls=")
			calls, _, _ := strings.Cut(stats, ",")
			return testkit.Reply{Text: calls}.Int() > 200
		})
		contains(t, do(t, primary, "INFO").Text, "connected_slaves:1\r", "sync_partial_ok:0\r")
	}
}

func TestFenceWaitsForTheLastWrite(t *testing.T) {
	from, to := valkey(t), sigrun(t)
	m, source, target := between(t, from, to), from.Dial(t), to.Dial(t)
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
	m.MaxPause = patience
	m.succeeds(t)
	contains(t, to.Do("GET", "last").Text, "write")
}
