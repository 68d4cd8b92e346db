package soak

import (
	"fmt"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sigrun/bench/host"
	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// waitLimit covers a sync, a snapshot or a digest of all data.
const waitLimit = time.Hour

// tierReserve is for the segments that a tier keeps free, which matter in a small run.
const tierReserve = 128 << 20

type soak struct {
	t        *testing.T
	duration time.Duration
	rate     int

	replicaIsUp                  atomic.Bool
	operations, written, checked atomic.Int64
	wrong, refused, errors       atomic.Int64
}

func TestSoak(t *testing.T) {
	s := &soak{t: t, duration: wantedDuration(t), rate: setting(t, "RATE", 15_000)}
	testkit.NeedModule(t, "json")
	data, snapshots := setting(t, "DATA_MB", 7500)<<20, setting(t, "SNAPSHOTS", 10)
	k := harness.Sigrun.With(fmt.Sprintf("maxmemory %dmb", setting(t, "MEMORY_MB", 2048)),
		fmt.Sprint("tier-max-size ", data/4*5+tierReserve), "client-output-buffer-limit replica 0 0 0")
	k.WaitLimit = waitLimit
	start := func() *harness.Node { return harness.StartMember(t, k, "tier-dir "+testkit.Quote(t.TempDir())) }
	primary, replica := start(), start()
	team := s.newClients(primary, replica, data)
	each := func(work func(c *client)) *sync.WaitGroup {
		running := new(sync.WaitGroup)
		for _, c := range team {
			running.Go(func() { work(c) })
		}
		return running
	}
	defer s.reportClients()

	each((*client).fill).Wait()
	if t.Failed() {
		t.FailNow()
	}
	t.Logf("filled: %d keys, %d MB", primary.Do("DBSIZE").Int(), s.written.Load()>>20)
	end := time.Now().Add(s.duration)
	working := each(func(c *client) { c.work(end) })
	defer working.Wait() // also after a failure, for the clients use t
	replica.ReplicaOf(primary.Port)
	replica.AwaitLink()
	s.replicaIsUp.Store(true)
	t.Logf("the replica's sync took %.1f s", (s.duration - time.Until(end)).Seconds())
	saved := s.saveUntil(end, s.duration/time.Duration(snapshots+1), primary)
	working.Wait()
	t.Logf("snapshots: %d; full syncs: %d", saved, primary.Number("sync_full"))
	if saved == 0 {
		t.Error("no snapshot was taken; a run must last longer than the replica's sync")
	}
	s.reportServer("primary", primary)
	s.reportServer("replica", replica)

	// This also removes the keys that have expired, so that the digests stand still.
	each(func(c *client) { c.forAll(c.primary, c.queueRead) }).Wait()
	fleet := harness.Fleet{Primary: primary, Replicas: []*harness.Node{replica}}
	fleet.Converge()
	t.Logf("the digests are equal, with %d keys", primary.Do("DBSIZE").Int())
	s.expectNoLoss(primary)
	s.expectNoLoss(replica)
}

// wantedDuration skips the test unless somebody has asked for it.
func wantedDuration(t *testing.T) time.Duration {
	text := os.Getenv("SIGRUN_SOAK")
	if text == "" {
		t.Skip("it takes tens of gigabytes of disk; SIGRUN_SOAK=1h runs it")
	}
	duration, err := time.ParseDuration(text)
	if err != nil || duration < time.Second {
		t.Fatalf("SIGRUN_SOAK is %q, want a duration such as 1h", text)
	}
	if _, limited := t.Deadline(); limited {
		t.Fatal("run it with -timeout 0, because a test that times out leaves its files behind")
	}
	return duration
}

func setting(t *testing.T, name string, standard int) int {
	text := os.Getenv("SIGRUN_SOAK_" + name)
	if text == "" {
		return standard
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 {
		t.Fatalf("SIGRUN_SOAK_%s is %q, want a positive number", name, text)
	}
	return n
}

// newClients deals out keys until their values have so many bytes.
func (s *soak) newClients(primary, replica *harness.Node, bytes int) (team []*client) {
	for i := range clients {
		team = append(team, &client{
			soak: s, chance: rng.New(uint64(i)), primary: primary.Dial(), replica: replica.Dial(),
			expected: map[int]value{},
		})
	}
	const label = 12 // about the bytes before each part
	for key := 0; bytes > 0; key++ {
		v, c := value{key: key, exists: true}, team[key%clients]
		c.values = append(c.values, v)
		count, size, _ := v.shape()
		bytes -= count * (label + size)
	}
	return team
}

func (s *soak) saveUntil(end time.Time, every time.Duration, primary *harness.Node) (saved int) {
	for next := time.Now().Add(every); next.Before(end) && time.Now().Before(end); next = next.Add(every) {
		time.Sleep(time.Until(next))
		began := time.Now()
		primary.Do("BGSAVE")
		primary.AwaitSaves()
		if status := primary.Field("rdb_last_bgsave_status"); status != "ok" {
			s.complain(&s.errors, "a snapshot ended with %q", status)
			continue
		}
		saved++
		s.t.Logf("snapshot %d: %.1f s, %d operations", saved, time.Since(began).Seconds(), s.operations.Load())
	}
	return saved
}

// complain counts a failure, and describes the first ones of each sort.
func (s *soak) complain(count *atomic.Int64, format string, args ...any) {
	if count.Add(1) <= 10 {
		s.t.Errorf(format, args...)
	}
}

func (s *soak) reportClients() {
	s.t.Logf("clients: %d operations, %d MB written, %d reads checked, %d wrong values, %d refused, %d errors",
		s.operations.Load(), s.written.Load()>>20, s.checked.Load(), s.wrong.Load(), s.refused.Load(), s.errors.Load())
}

func (s *soak) reportServer(role string, n *harness.Node) {
	info := n.Info("everything")
	number := func(field string) int { return info.Int(s.t, field) }
	peak, _ := host.PeakResident(n.Process.Pid) // 0 on other systems than Linux
	s.t.Logf("%s: %d cold reads, %d MB written to the tier, %d MB of them by cleaning, %d expired, %d evicted, "+
		"%d errors of the tier, peak RSS %.0f MB", role, number("tier_reads"), number("tier_written_bytes")>>20,
		number("tier_cleaned_bytes")>>20, number("expired_keys"), number("evicted_keys"), number("tier_errors"),
		peak/(1<<20))
}

func (s *soak) expectNoLoss(n *harness.Node) {
	info := n.Info("everything")
	if info["evicted_keys"] != "0" || info["tier_errors"] != "0" || info["tier_reads"] == "0" {
		s.t.Errorf("port %s has %s evicted keys, and %s errors in %s reads of its tier; want reads and nothing else",
			n.Port, info["evicted_keys"], info["tier_errors"], info["tier_reads"])
	}
}
