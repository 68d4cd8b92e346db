package swarm

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// brief is in the name of each key that may expire during a run.
const brief = "brief:"

// contents has the digest and the deadline of each key that is not brief. Unlike DEBUG DIGEST, it can span shards, and
// tells which key differs.
type contents map[string]string

func (r *run) contentsOf(n *harness.Node) contents {
	c := n.Dial()
	defer c.Close()
	c.Do("READONLY")
	all := contents{}
	all.add(n, c, "")
	if r.has("teams") {
		for _, db := range []int{carelessDB, carefulDB} {
			c.MustDo(command("SELECT", db)...)
			all.add(n, c, fmt.Sprint(" of database ", db))
		}
	}
	return all
}

// add adds the keys of the database that c has selected, with a suffix.
func (all contents) add(n *harness.Node, c *testkit.Client, suffix string) {
	keys := slices.DeleteFunc(c.MustDo("KEYS", "*").Texts(), func(key string) bool {
		return strings.Contains(key, brief)
	})
	var commands [][]string
	for _, key := range keys {
		commands = append(commands, command("DEBUG", "DIGEST-VALUE", key), command("PEXPIRETIME", key))
	}
	replies := c.Pipeline(commands...)
	for i, key := range keys {
		digest, deadline := replies[2*i], replies[2*i+1]
		if digest.IsError() || deadline.IsError() {
			n.T().Fatalf("port %s answers %s and %s for %s, want no error", n.Port, digest, deadline, key)
		}
		all[key+suffix] = digest.Elems[0].Text + " until " + deadline.Text
	}
}

func (r *run) expectEqual(where string, got, want contents) {
	for _, keys := range []contents{want, got} {
		for key := range keys {
			if got[key] != want[key] {
				r.t.Fatalf("%s: %s is %q among %d keys, want %q among %d",
					where, key, got[key], len(got), want[key], len(want))
			}
		}
	}
}

// whilePaused calls f while no client writes, and no key is evicted.
func (r *run) whilePaused(f func()) {
	defer r.pause()()
	r.setLimits(ampleMemory, ampleTeamLimits)
	f()
	r.setLimits(r.usualMemory(), teamLimits)
}

// setLimits changes both at once, so that each team keeps its part of the tier.
func (r *run) setLimits(maxMemory, ofTeams string) {
	r.maxMemory = maxMemory
	args := []string{"CONFIG", "SET", "maxmemory", maxMemory}
	if r.has("teams") {
		r.teamLimits, args = ofTeams, append(args, "database-maxmemory", ofTeams)
	}
	r.configureWith(args...)
}

// agreedContents checks that each replica has the data of its primary, and returns the data of all shards.
func (r *run) agreedContents() contents {
	all := contents{}
	for shard := range r.setup.shards {
		primary := r.primary(shard)
		want := r.contentsOf(primary)
		for _, replica := range r.copiesOf(shard)[1:] {
			replica.AwaitOffsetOf(primary)
			r.expectEqual(fmt.Sprint("the replica on port ", replica.Port), r.contentsOf(replica), want)
			// This covers the brief keys too, of which some may be expiring right now.
			replica.Await("the primary's digest", func() bool { return replica.Digest() == primary.Digest() })
		}
		maps.Copy(all, want)
	}
	if len(all) == 0 {
		r.t.Fatal("got no keys to compare, want some")
	}
	return all
}

func (r *run) compareAllCopies() {
	want := r.agreedContents()

	restored := harness.Sigrun.Start(r.t)
	r.runTool(restored, "restore", r.backUp(), "--target")
	r.expectEqual("the restored backup", r.contentsOf(restored), want)

	for _, n := range r.nodes() {
		r.restart(n)
		r.settle()
	}
	r.expectEqual("after a restart", r.agreedContents(), want)
}

// restoreInPlace replaces all data with a backup of them, which the applications must not notice.
func (r *run) restoreInPlace() {
	want := r.agreedContents()
	r.runTool(r.primary(0), "restore", r.backUp(), "--replace", "--target")
	r.expectEqual("after a restore", r.agreedContents(), want)
}

func (r *run) backUp() (store string) {
	store = r.t.TempDir()
	r.runTool(r.primary(0), "backup", store, "--max-pause", "5m", "--source")
	return store
}

// runTool runs sigrun with args, followed by the address and the login of n.
func (r *run) runTool(n *harness.Node, args ...string) {
	args = append(args, n.Host+":"+setting(n, "port"))
	if n.Kind.Login != nil {
		args = append(args, "--user", operator.user, "--pass", operator.password)
	}
	harness.StartTool(r.t, nil, testkit.SigrunBinary(r.t), args...).ExpectExit(0, "")
}
