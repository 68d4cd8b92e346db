package quorum

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
	"sigrun/test/robustness/variants"
)

// A cluster has a coordinator, and two more groups so that it need not be a party of a move.
const clusterSize = 3

// clusterSettings have fewer loops and a longer timeout than a single group, because nine servers share the machine.
var clusterSettings = append([]string{
	"cluster-enabled yes", "quorum-sharded yes", "io-threads 2", "quorum-timeout 2000",
}, busy...)

// cluster is groups on one network. Its embedded group is that network, and has the members of all.
type cluster struct {
	*group
	shards   []*group // the first is the coordinator; the others may be outside of the cluster
	outside  machine  // on the same network, for a tool; no fault strikes it
	switches string   // the folder of variants.SwitchesVariable
}

// startCluster returns when all groups are shards, and have their slots.
func startCluster(t *testing.T, kind harness.Kind) *cluster {
	t.Helper()
	c := &cluster{group: newNetwork(t), switches: t.TempDir()}
	kind.Env = append(kind.Env, variants.SwitchesVariable+"="+c.switches)
	all := newMachines(t, clusterSize*groupSize+1)
	c.outside = all[len(all)-1]
	for machines := range slices.Chunk(all[:len(all)-1], groupSize) {
		members := c.plan(machines, [groupSize]harness.Kind{kind, kind, kind})
		c.shards = append(c.shards, &group{t: t, members: members, network: c.group})
	}
	c.start(clusterSettings...)
	t.Cleanup(c.keepLogs)
	c.awaitAllOK()
	for _, m := range c.members {
		m.ID = m.Do("CLUSTER", "MYID").Text
	}
	c.coordinator().do("QUORUM", "SHARD", "ADD", c.shards[1].members[0].Listed, c.shards[2].members[0].Listed)
	c.awaitRest()
	return c
}

func (c *cluster) coordinator() *group { return c.shards[0] }

func (c *cluster) awaitAllOK() {
	c.t.Helper()
	for _, g := range c.shards {
		g.awaitOK()
	}
}

// leaderInfo returns the INFO of a member that says that it leads, or nothing.
func leaderInfo(among []*member) testkit.Info {
	for _, m := range among {
		if fields := info(m.Addr); fields["role"] == "master" {
			return fields
		}
	}
	return nil
}

// isAtRest reports whether the INFO of the coordinator shows nothing left to do.
func isAtRest(coordinator testkit.Info) bool {
	for _, value := range coordinator {
		if strings.HasPrefix(value, "state=") && !strings.HasPrefix(value, "state=active") {
			return false
		}
	}
	return coordinator["shard_slots_to_move"] == "0" && coordinator["shard_open_move"] == "0"
}

// awaitRest waits until all moves have ended, and the shards agree on the map and serve each slot once.
func (c *cluster) awaitRest() {
	c.t.Helper()
	c.await("the end of all moves", func() bool {
		coordinator := leaderInfo(c.coordinator().running())
		if !isAtRest(coordinator) {
			return false
		}
		served := 0
		for _, g := range c.shards {
			fields := leaderInfo(g.running())
			if fields["shard_id"] != "0" && fields["shard_map_version"] != coordinator["shard_map_version"] {
				return false
			}
			slots, _ := strconv.Atoi(fields["shard_slots"])
			served += slots
		}
		return served == hashslot.Slots
	})
}

// moveCommand returns the command that gives some slots to a group.
func moveCommand(to *group, slots ...int) []string {
	words := []string{"CLUSTER", "MIGRATESLOTS", "SLOTSRANGE"}
	for _, slot := range slots {
		words = append(words, strconv.Itoa(slot), strconv.Itoa(slot))
	}
	return append(words, "NODE", to.members[0].ID)
}

// beginMove returns when the coordinator has the goal that a slot belongs to a group.
func (c *cluster) beginMove(slot int, to *group) {
	c.t.Helper()
	c.await("the coordinator's consent to a move", func() bool {
		through := c.coordinator().running()[0]
		reply, _ := ask(through.Public.Addr, waitLimit, moveCommand(to, slot)...)
		return reply.IsOK()
	})
}

// newRound returns a round whose keys are in one slot, unless they lack its prefix.
func (c *cluster) newRound(total *tally, chance *rng.Source) *round {
	r := newRound(c.group, total, chance)
	r.prefix = "{" + r.prefix + "}"
	r.pause *= 2
	r.refusals = append(r.refusals, "MOVED", "TRYAGAIN", "CLUSTERDOWN")
	r.redirections = map[string]string{}
	for _, m := range c.members {
		r.redirections[m.name+":"+m.Public.Port] = m.Public.Addr
	}
	return r
}

func (r *round) slot() int { return hashslot.Slot([]byte(r.prefix)) }

// switchOn turns on a bug or a stop of variants.ShardServerBugs.
func (c *cluster) switchOn(name string) (switchOff func()) {
	path := filepath.Join(c.switches, name)
	testkit.NoError(c.t, os.WriteFile(path, nil, 0o600))
	return func() { testkit.NoError(c.t, os.Remove(path)) }
}

// compareAllDigests compares the members of each group. A group outside of the cluster must have deleted its keys.
func (c *cluster) compareAllDigests() {
	c.t.Helper()
	for _, g := range c.shards {
		if info(g.awaitOK().Addr)["shard_id"] == "0" {
			g.await("the deletion of a removed group's keys", func() bool {
				return strings.Trim(g.do("DEBUG", "DIGEST").Text, "0") == ""
			})
		}
		g.compareDigests()
	}
	if c.logged("data differ from the leader's") > 0 {
		c.t.Fatal("a member has reported a difference to its leader")
	}
}

// flush removes all keys and indexes. No move may be open.
func (c *cluster) flush() {
	for _, g := range c.shards {
		g.do("FLUSHALL")
	}
}

// distinct counts the different texts in the members' logs that match a pattern.
func (g *group) distinct(pattern string) int {
	var all []string
	for _, m := range g.members {
		all = append(all, regexp.MustCompile(pattern).FindAllString(m.Process.Log(), -1)...)
	}
	return len(counted(all))
}

// moves says what the cluster has done so far.
func (c *cluster) moves() string {
	return fmt.Sprintf("%d moves, %d cancelled; %d shards added, %d removed; %d elections",
		c.distinct(`Took over the slots of move \d+`), c.distinct(`Move \d+ .* has failed`),
		c.distinct(`Shard \d+ has joined`), c.distinct(`Shard \d+ has no slots left`),
		c.logged("This member is the leader"))
}
