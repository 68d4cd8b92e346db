package deployment

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"sigrun/internal/net/client"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

func seedAt(n *harness.Node) Seed {
	return Seed{Endpoint: client.Endpoint{Addr: n.Addr}, Timeout: time.Minute}
}

func mustFind(t *testing.T, seed Seed) *Deployment {
	t.Helper()
	d, err := Find(t.Context(), seed)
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
	seed.SentinelOption = "--sentinel"
	_, err := Find(t.Context(), seed)
	if want := "--sentinel " + harness.MonitoredName; !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("without a name: got %v, want advice to pass %s", err, want)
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

func TestFirstErrorCancelsTheOtherShards(t *testing.T) {
	failure := errors.New("shard 1 has failed")
	err := Each(t.Context(), make([]*Primary, 3), func(ctx context.Context, i int, _ *Primary) error {
		if i == 1 {
			return failure
		}
		<-ctx.Done()
		return ctx.Err()
	})
	if err != failure {
		t.Errorf("Each = %v, want %v", err, failure)
	}
}

func TestClusterNodesLeavesOutTypedAddresses(t *testing.T) {
	id := func(digit string) string { return strings.Repeat(digit, 40) }
	text := id("a") + " 127.0.0.1:1@11,host myself,master - 0 0 1 connected 0-5 7 [6->-" + id("b") + "]\n" +
		id("b") + " 127.0.0.1:2@12 handshake - 0 0 0 disconnected\n" +
		id("c") + " :0@0 master,noaddr - 0 0 2 disconnected 8\n"
	do := func(context.Context, ...string) (client.Reply, error) { return client.Reply{Text: text}, nil }
	table, err := ClusterNodes(t.Context(), "seed:1", do)
	if err != nil {
		t.Fatal(err)
	}
	if lines := Dialable(table); len(lines) != 1 || lines[0].Address.Port != 1 || lines[0].Slots.Len() != 7 {
		t.Errorf("got %+v, want one node, with port 1 and 7 slots", lines)
	}
	text += "cut short\n"
	if _, err := ClusterNodes(t.Context(), "seed:1", do); err == nil {
		t.Error("a damaged line is skipped, although it may have slots")
	}
}
