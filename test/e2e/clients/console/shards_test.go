package console

import (
	"net/http"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// startTwoShards puts the key b on the home, and {a}1 and {a}2 on the other shard.
func startTwoShards(t *testing.T, members int) *harness.Shards {
	s := harness.StartShards(t, 2, members)
	s.Add(1)
	s.Home().Run("SET b low")
	s.Leader(1).Run("MSET {a}1 high {a}2 high")
	return s
}

func TestShardsAreDrawnFromAnyMember(t *testing.T) {
	needBrowser(t)
	s := startTwoShards(t, 3)
	home, second := s.Groups[0], s.Groups[1]
	p := start(t, second.Followers()[0].Public.Addr).open()
	p.sees("Keys on all primaries\n3\n", "2 of 2", "leader of shard 1").withoutProblems().shoot("shards-overview")
	p.visit("keys").sees("3 keys").key("b").sees("low").key("{a}1").sees("high")

	s.Home().Run("QUORUM SHARD PAUSE 600")
	s.Move("b", 1)
	p.visit("topology").sees("Shard 1 (home)", "1 slot left to move", "No move starts", "8,193 after the moves")
	p.until("document.querySelectorAll('.card').length === 6").withoutProblems().fits("shards")

	successor := home.Followers()[0]
	testkit.Eventually(t, "checks that pass", func() bool { // they fail for a moment after a stall
		p.visit("topology").clickIn(successor.Public.Addr, "Fail over…").fill("Name of the node", successor.Public.Addr)
		return !strings.Contains(p.text(), "A check has failed")
	})
	p.save()
	harness.Await(t, "the handover", successor.Leads)

	for _, m := range home.Members {
		m.Kill()
	}
	p.visit("topology").until("document.querySelectorAll('.card.bad').length === 3").sees("degraded")
	p.shoot("shards-down").visit("overview").sees("cannot query", "1 of 2")
}

func TestShardsForAUserWhoCannotListThem(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	s := startTwoShards(t, 1)
	s.Home().Run("ACL SETUSER viewer on >secret ~* +@all -@admin")
	c := start(t, s.Groups[1].Members[0].Public.Addr)
	c.user("viewer", "secret").await("topology", object{}, `"kind":"shards"`, `"shard":1`, `"shard":2`, `"keys":2`)

	c.owner().run("QUORUM SHARD LIST").has(http.StatusOK, "slots-to-move")
	c.owner().unlocked().run("QUORUM SHARD REMOVE " + s.Groups[1].Members[0].Listed).lacks(`"OK"`)
	s.Home().AwaitField("shard_count", "2")
}
