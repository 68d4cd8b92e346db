package deployment

import (
	"errors"
	"slices"
	"testing"
	"time"

	"sigrun/internal/net/client"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

func seedAt(n *harness.Node) Seed { return Seed{Endpoint: client.Endpoint{Addr: n.Addr}} }

func mustFind(t *testing.T, seed Seed) *Deployment {
	t.Helper()
	d, err := Find(t.Context(), seed, time.Minute)
	testkit.NoError(t, err)
	return d
}

// expectServers checks the primaries and, after them, the standbys.
func expectServers(t *testing.T, d *Deployment, primaries int, servers ...*harness.Node) {
	t.Helper()
	var got, want []string
	for _, p := range d.Primaries {
		got = append(got, p.Addr)
	}
	for _, standby := range d.Standbys {
		got = append(got, standby.Addr)
	}
	for _, n := range servers {
		want = append(want, n.Addr)
	}
	if len(d.Primaries) != primaries || !slices.Equal(got, want) {
		t.Errorf("got the servers %v with %d primaries, want %v with %d", got, len(d.Primaries), want, primaries)
	}
}

func TestRecheckNoticesARestart(t *testing.T) {
	t.Parallel()
	server := harness.Sigrun.Start(t)
	d := mustFind(t, seedAt(server))
	_, err := d.Recheck(t.Context())
	testkit.NoError(t, err)

	server.Kill()
	server.Restart()
	if _, err := d.Recheck(t.Context()); !errors.Is(err, ErrChanged) {
		t.Errorf("got %v, want ErrChanged", err)
	}
}

func TestClusterIsFoundAgainWithoutItsSeed(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 2, harness.Sigrun, harness.Sigrun, harness.Sigrun)
	seed := c.Replica(0)
	d := mustFind(t, seedAt(seed))
	expectServers(t, d, 2, c.Nodes...)

	seed.Kill()
	_, err := d.Recheck(t.Context())
	testkit.NoError(t, err)
}

func TestSentinelLeadsToTheCurrentPrimary(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	g := harness.StartSentinelGroup(t, []harness.Kind{harness.Sigrun, harness.Sigrun}, []harness.Kind{harness.Sigrun})
	seed := seedAt(g.Sentinels[0].Node)
	_, err := Find(t.Context(), seed, time.Minute)
	if unnamed := new(SentinelError); !errors.As(err, &unnamed) || unnamed.Primary != harness.MonitoredName {
		t.Errorf("without a name: got %v, want a SentinelError with the primary's name", err)
	}

	seed.Sentinel = harness.MonitoredName
	d := mustFind(t, seed)
	expectServers(t, d, 1, g.Servers...)
	promoted := g.FailOver("")
	if _, err := d.Recheck(t.Context()); !errors.Is(err, ErrChanged) {
		t.Errorf("after a failover: got %v, want ErrChanged", err)
	}
	now, err := d.FindAgain(t.Context())
	testkit.NoError(t, err)
	if got := now.Primaries[0].Addr; got != promoted.Addr {
		t.Errorf("after a failover the primary is %s, want %s", got, promoted.Addr)
	}
}
