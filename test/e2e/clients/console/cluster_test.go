package console

import (
	"testing"

	"sigrun/test/harness"
)

func TestOverviewCoversTheCluster(t *testing.T) {
	needBrowser(t)
	c := harness.StartCluster(t, 2, harness.Sigrun, harness.Sigrun, harness.Sigrun)
	first, second, replica := c.Primaries()[0], c.Primaries()[1], c.Replica(0)
	first.Run("SET b 1")
	second.Run("MSET {a}1 1 {a}2 2")
	second.Run("KEYS *")
	replica.AwaitReply("INFO keyspace", "keys=1")
	p := start(t, first.Addr).open().sees("Keys on all primaries\n3\n", "3 of 3", "Node "+first.Addr)
	p.sees("A client uses KEYS", "On "+second.Addr).fits("cluster-overview")
	p.click("See commands").sees("shows only the node " + second.Addr)

	second.Kill()
	for _, chosen := range []*harness.Node{first, second} {
		p.visit("overview?node="+chosen.Addr).sees("Node "+chosen.Addr, "Keys on all primaries\n1\n", "2 of 3")
		p.sees("cannot query "+second.Addr, "do not include "+second.Addr).shoot("cluster-down")
	}
}

func TestOnlyExistingDatabasesAreOffered(t *testing.T) {
	needBrowser(t)
	for want, n := range map[string]*harness.Node{
		"1":  harness.StartClusterNode(t, harness.Sigrun),
		"3":  harness.StartClusterNode(t, harness.Sigrun, "cluster-databases 3"),
		"20": harness.Sigrun.Start(t, "databases 20"),
	} {
		const chooser = `document.querySelector('[aria-label="Database"]')`
		if got := start(t, n.Addr).open().visit("keys").until("!!" + chooser).eval(chooser + ".length"); got != want {
			t.Errorf("%s databases are offered, want %s", got, want)
		}
	}
}

func TestDeadNodesOfferNoFailover(t *testing.T) {
	needBrowser(t)
	sigrun := harness.Sigrun
	check := func(t *testing.T, seed, addr string, kill func()) {
		const card = `[...document.querySelectorAll('.card')].find((e) => e.ariaLabel === %s)`
		p := start(t, seed).open().visit("topology").until(card+"?.innerText.includes('Fail over')", addr)
		kill()
		p.until(card+"?.matches('.bad:not(:has(button))')", addr)
	}
	t.Run("cluster", func(t *testing.T) {
		c := harness.StartCluster(t, 1, sigrun, sigrun)
		check(t, c.Nodes[0].Addr, c.Replica(0).Addr, c.Replica(0).Kill)
	})
	t.Run("quorum", func(t *testing.T) {
		g := harness.StartGroup(t, sigrun, sigrun, sigrun)
		followers := g.Followers()
		check(t, followers[0].Public.Addr, followers[1].Public.Addr, followers[1].Kill)
	})
}
