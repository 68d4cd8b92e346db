package console

import (
	"net/http"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// startTwoShards puts the key b on the coordinator, and {a}1 and {a}2 on the other shard.
func startTwoShards(t *testing.T, members int, settings ...string) *harness.Shards {
	s := harness.StartShards(t, 2, members, settings...)
	s.Add(1)
	s.Coordinator().Run("SET b low")
	s.Leader(1).Run("MSET {a}1 high {a}2 high")
	return s
}

func TestShardsAreDrawnFromAnyMember(t *testing.T) {
	needBrowser(t)
	s := startTwoShards(t, 3)
	coordinator, second := s.Groups[0], s.Groups[1]
	p := start(t, second.Followers()[0].Public.Addr).open()
	p.sees("Keys on all primaries\n3\n", "6 of 6", "leader of shard 1").withoutProblems().shoot("shards-overview")
	p.visit("keys").sees("3 keys").key("b").sees("low").key("{a}1").sees("high")

	s.Coordinator().Run("QUORUM SHARD PAUSE 600")
	s.Move("b", 1)
	p.visit("topology").sees("Shard 1 (coordinator)", "1 slot left to move", "No move starts", "8,193 after the moves")
	p.until("document.querySelectorAll('.card').length === 6").withoutProblems().fits("shards")

	successor := coordinator.Followers()[0]
	testkit.Eventually(t, "checks that pass", func() bool { // the checks fail for a moment after a stall
		p.visit("topology").clickIn(successor.Public.Addr, "Fail over…").fill("Name of the node", successor.Public.Addr)
		return !strings.Contains(p.text(), "A check has failed")
	})
	p.save()
	harness.Await(t, "the handover", successor.Leads)

	for _, m := range coordinator.Members {
		m.Kill()
	}
	p.visit("topology").until("document.querySelectorAll('.card.bad').length === 3").sees("degraded")
	p.shoot("shards-down").visit("overview").sees("cannot query", "3 of 6", "do not include shard 1")
}

func TestDeadMembersOfShardsAreCounted(t *testing.T) {
	needBrowser(t)
	s := startTwoShards(t, 3, "quorum-timeout 5000") // a member without a leader holds connections for two of these
	coordinator, second := s.Groups[0], s.Groups[1]
	survivor, dead := coordinator.Followers()[0], coordinator.Followers()[1]
	start(t, survivor.Addr).open().sees("Keys on all primaries\n3\n", "6 of 6") // the local port does not relay

	dead.Kill()
	p := start(t, second.Members[0].Public.Addr).open()
	p.sees("Keys on all primaries\n3\n", "5 of 6", dead.Public.Addr, "cannot reach this member")

	for _, m := range coordinator.Members {
		if m != survivor && m != dead {
			m.Kill()
		}
	}
	survivor.AwaitField("quorum_state", "no-leader")
	p.visit("keys").sees("2 keys", "Incomplete")
	for _, seed := range []*harness.Member{second.Members[0], survivor} {
		p := start(t, seed.Public.Addr).open()
		p.sees("Keys on all primaries\n2\n", "4 of 6", "do not include shard 1", "The group has no leader")
		if text := p.shoot("shards-no-majority").text(); strings.Contains(text, "loading its data") {
			t.Errorf("got a page that speaks of loading, want only the missing leader:\n%s", text)
		}
	}
}

func TestListingGoesOnPastADeadShard(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	s := startTwoShards(t, 1)
	c := start(t, s.Groups[0].Members[0].Public.Addr).owner()
	s.Groups[1].Members[0].Kill()
	c.await("list", object{"separator": ":"}, `"name":"b"`, "are left out")
}

func TestLeaderIsReachedAfterTheFollowerThatNamedItHasDied(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	coordinator := startTwoShards(t, 3).Groups[0]
	seed := coordinator.Followers()[0]
	c := start(t, seed.Public.Addr).owner()
	c.await("topology", object{}, `"kind":"shards"`)
	c.await("list", object{"separator": ":"}, `"name":"b"`)
	seed.Kill()
	c.await("list", object{"separator": ":", "node": coordinator.Leader().Public.Addr}, `"name":"b"`)
}

func TestShardsForAUserWhoCannotListThem(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	s := startTwoShards(t, 1)
	s.Coordinator().Run("ACL SETUSER viewer on >secret ~* +@all -@admin")
	c := start(t, s.Groups[1].Members[0].Public.Addr)
	c.user("viewer", "secret").await("topology", object{}, `"kind":"shards"`, `"shard":1`, `"shard":2`, `"keys":2`)

	c.owner().run("QUORUM SHARD LIST").has(http.StatusOK, "slots-to-move")
	c.owner().unlocked().run("QUORUM SHARD REMOVE " + s.Groups[1].Members[0].Listed).lacks(`"OK"`)
	s.Coordinator().AwaitField("shard_count", "2")
}
