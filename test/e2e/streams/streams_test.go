package streams

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

var (
	sigrun = harness.Sigrun.With(smallBlocks)
	redis  = harness.Redis88.With(smallBlocks)
	valkey = harness.Valkey.With(smallBlocks)

	everything = slices.Concat(common, releasing, notReplicatedByRedis, endsEarlyOnRedis)
)

// rounds is how often a test sends roundCommands commands and then compares.
func rounds() int { return testkit.Cases(3, 40) }

const roundCommands = 50

func TestRepliesAreThoseOfRedis(t *testing.T) {
	t.Parallel()
	peer, ours := redis.Start(t), sigrun.Start(t)
	g := newGenerator(slices.Concat(common, releasing, notReplicatedByRedis), peer, ours)
	for i := range 2 * rounds() * roundCommands {
		args := g.next()
		if i%10 == 0 {
			args = strings.Fields([]string{"XRANGE s - +", "XPENDING s g - + 999", "XPENDING s h - + 999"}[i/10%3])
		}
		want := peer.Do(args...)
		g.note(want)
		if args[0] == "XDELEX" {
			correctNeededButGone(peer, args, want)
		}
		expectSameReply(t, args, want, ours.Do(args...))
	}
}

// correctNeededButGone turns the 2 that Redis answers for an entry which does not exist into -1.
func correctNeededButGone(peer *harness.Node, args []string, reply testkit.Reply) {
	for i, id := range args[len(args)-len(reply.Elems):] {
		if reply.Elems[i].Int() == 2 && len(peer.Do("XRANGE", "s", id, id).Elems) == 0 {
			reply.Elems[i].Text = "-1"
		}
	}
}

// follow drives a primary, which gets its replica only when there is something to put into a snapshot.
func follow(t *testing.T, primary, replica harness.Kind, templates []string, nested bool, ignored ...[]string) (
	_, _ *harness.Node,
) {
	harness.Need(t, primary, replica)
	f := harness.StartFleet(t, primary)
	g := newGenerator(templates, f.Primary)
	g.drive(f.Primary, 4*roundCommands, nested)
	follower := f.AddReplica(replica)
	for range rounds() {
		g.drive(f.Primary, roundCommands, nested)
		f.CatchUp()
		expectSame(t, f.Primary, follower, ignored...)
	}
	if n := f.Primary.Client().InfoInt("sync_full"); n != 1 {
		t.Errorf("%d full syncs, want 1", n)
	}
	return f.Primary, follower
}

func TestReplicaOfSigrun(t *testing.T) {
	t.Parallel()
	primary, replica := follow(t, sigrun, sigrun, everything, true, local, repeats)
	expectSameHidden(t, primary, replica)
}

func TestReplicaOfRedis(t *testing.T) {
	t.Parallel()
	templates := slices.Concat(common, releasing, endsEarlyOnRedis)
	primary, replica := follow(t, redis, sigrun, templates, true, local, counters)
	expectSameHidden(t, primary, replica)
}

// Valkey would discard a whole transaction with a command that it does not know.
func TestValkeyAsReplica(t *testing.T) {
	t.Parallel()
	templates := slices.Concat(common, notReplicatedByRedis, endsEarlyOnRedis)
	follow(t, sigrun, valkey, templates, true, local, producers, totals)
}

func TestRedisAsReplica(t *testing.T) {
	t.Parallel()
	primary, replica := follow(t, sigrun, redis, everything, false, local, counters, repeats)
	expectSameHidden(t, primary, replica)
}

// filled starts a server with a random stream that has released entries. Commands cannot make an entry pending that
// is gone, so it has none of those.
func filled(t *testing.T, k harness.Kind) *harness.Node {
	n := k.Start(t)
	newGenerator(everything, n).drive(n, 6*roundCommands, false)
	for _, group := range []string{"g", "h"} {
		n.Run("XAUTOCLAIM s %s c 3600000 0 COUNT 9999", group)
	}
	for _, entry := range n.Run("XREVRANGE s + - COUNT 3").Elems {
		n.Run("XNACK s g FATAL IDS 1 %s FORCE", entry.Elems[0].Text)
	}
	return n
}

func TestSnapshotsAndPayloads(t *testing.T) {
	for name, c := range map[string]struct{ from, to harness.Kind }{
		"version 80":    {sigrun, sigrun},
		"from Redis":    {redis, sigrun},
		"version 13":    {sigrun.With("rdb-version 13"), sigrun},
		"back to Redis": {sigrun.With("rdb-version 14"), redis},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			harness.Need(t, c.from, c.to)
			from := filled(t, c.from)
			to := loadSnapshot(t, from, c.to)
			expectSame(t, from, to, counters)
			to.Do("RESTORE", "s", "0", from.Run("DUMP s").Text, "REPLACE")
			expectSame(t, from, to, counters)
			expectSameHidden(t, from, to)
		})
	}
}

func loadSnapshot(t *testing.T, from *harness.Node, k harness.Kind) *harness.Node {
	from.Run("SAVE")
	file, err := os.ReadFile(filepath.Join(from.Process.Dir, "dump.rdb"))
	testkit.NoError(t, err)
	to := k.Start(t)
	testkit.NoError(t, os.WriteFile(filepath.Join(to.Process.Dir, "dump.rdb"), file, 0o644))
	to.Run("DEBUG RELOAD NOSAVE")
	return to
}

// Trimming by ID can leave a block that has only deleted entries. Redis 8.8 refuses a file with such a block.
func TestRedisLoadsATrimmedStream(t *testing.T) {
	t.Parallel()
	harness.Need(t, redis)
	for name, entries := range map[string]int{"empty": 2, "saved at once": 6, "saved in pieces": 600} {
		t.Run(name, func(t *testing.T) {
			from := harness.Sigrun.With("rdb-version 14", "stream-node-max-entries 2").Start(t)
			for id := range entries {
				from.Run("XADD s %d f %s", 1+id, strings.Repeat("v", 1000))
			}
			from.Run("XDEL s 2")
			from.Run("XTRIM s MINID 2")

			to := loadSnapshot(t, from, redis)
			expectSame(t, from, to, local, producers, totals)
			to.Do("RESTORE", "s", "0", from.Run("DUMP s").Text, "REPLACE")
			expectSame(t, from, to, local, producers, totals)
		})
	}
}

// A trimming that passes over entries can empty a block in the middle.
func TestRedisLoadsAStreamWithHoles(t *testing.T) {
	t.Parallel()
	harness.Need(t, redis)
	from := harness.Sigrun.With("rdb-version 14", "stream-node-max-entries 2").Start(t)
	for id := range 6 {
		from.Run("XADD s %d f v", 1+id)
	}
	from.Run("XGROUP CREATE s g 0")
	from.Run("XREADGROUP GROUP g c STREAMS s >")
	from.Run("XACK s g 3")
	from.Run("XDEL s 4")
	from.Run("XTRIM s MINID 4 ACKED")

	expectSame(t, from, loadSnapshot(t, from, redis), local, producers, totals)
}

// Redis's form of MAXLEN with ACKED depends on where blocks begin, so its replica must keep an emptied first block too.
func TestEmptiedFirstBlockStays(t *testing.T) {
	t.Parallel()
	n := harness.Sigrun.Start(t)
	for _, line := range []string{"XADD s 1 f v", "XADD s 2 f v", "XDEL s 2", "XTRIM s MINID 2 DELREF"} {
		n.Run("%s", line)
	}
	info := n.Run("XINFO STREAM s").Elems
	if name, blocks := info[2].Text, info[3].Int(); name != "radix-tree-keys" || blocks != 1 {
		t.Errorf("%s is %d, want 1 block", name, blocks)
	}
}

func TestMigrateToRedis(t *testing.T) {
	t.Parallel()
	to, from := redis.Start(t), filled(t, sigrun)
	from.Run("MIGRATE 127.0.0.1 %s s 0 60000 COPY", to.Port)
	expectSame(t, from, to, counters)
}

// Valkey keeps released entries for a consumer of their own, and gives them back.
func TestVersion80InValkey(t *testing.T) {
	t.Parallel()
	harness.Need(t, valkey)
	from := filled(t, sigrun)
	peer := loadSnapshot(t, from, valkey)
	peer.Do("RESTORE", "restored", "0", from.Run("DUMP s").Text)
	for _, key := range []string{"s", "restored"} {
		if n := len(peer.Run("XPENDING %s g - + 99 xnack", key).Elems); n != 3 {
			t.Errorf("%s: %d released entries, want 3", key, n)
		}
	}
	expectSame(t, from, loadSnapshot(t, peer, sigrun), producers, totals)
}

func TestRewrittenAOF(t *testing.T) {
	for name, c := range map[string]struct{ from, to harness.Kind }{
		"own": {sigrun, sigrun}, "of Redis": {redis, sigrun},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			// Under everysec, Redis replies before it writes while an fsync is slow. The copy would lack commands.
			from := filled(t, c.from.With("appendonly yes", "appendfsync no", "aof-use-rdb-preamble no"))
			from.Run("XCFGSET s IDMP-MAXSIZE 7") // Redis leaves out the records of deleted entries
			from.Run("XADD s IDMP p i1 * f v")
			from.Run("BGREWRITEAOF")
			from.Await("the rewrite", func() bool {
				info := from.Client().ReadInfo("persistence")
				return info["aof_rewrites"] == "1" && info["aof_rewrite_in_progress"] == "0"
			})
			from.Run("XADD s IDMP p i2 * f v")
			from.Run("XADD s IDMP p i2 * f v")

			var dir string
			testkit.Eventually(t, "a copy during which no old file is deleted", func() bool {
				dir = t.TempDir()
				return os.CopyFS(dir, os.DirFS(from.Process.Dir)) == nil
			})
			to := c.to.Start(t, "appendonly yes", "dir "+dir)
			expectSame(t, from, to, local, counters, totals)
			expectSameHidden(t, from, to)
		})
	}
}

func TestProducersExpireOnPrimaryAndReplica(t *testing.T) {
	t.Parallel()
	f := harness.StartFleet(t, sigrun, sigrun)
	f.Primary.Run("XADD s 1-1 f v")
	f.Primary.Run("XIDMPRECORD s p i 1-1")
	f.CatchUp()
	for _, n := range []*harness.Node{f.Primary, f.Replicas[0]} {
		n.Await("the producer to expire", func() bool {
			tracked, shown := n.Run("XINFO STREAM s").Get("pids-tracked")
			return shown && tracked.Int() == 0
		})
	}
}

func TestWaitAfterARepeatCoversTheFirstAttempt(t *testing.T) {
	t.Parallel()
	primary := harness.StartMember(t, sigrun)
	proxy := harness.NewProxy(t, primary.Addr)
	replica := harness.StartMember(t, sigrun)
	replica.ReplicaOf(proxy.Port)
	replica.AwaitLink()
	primary.Run("XADD s %s-0 f v", epoch)
	primary.Run("WAIT 1 0")
	proxy.Hold()
	primary.Run("XADD s IDMP p i * f v")

	retry := primary.Dial()
	retry.MustDo("XADD", "s", "IDMP", "p", "i", "*", "f", "v")
	if n := retry.MustDo("WAIT", "1", "20").Int(); n != 0 {
		t.Error("WAIT counts a replica that lacks the entry")
	}
	proxy.Release()
	retry.MustDo("WAIT", "1", "0")
	replica.Expect(":2", "XLEN", "s")
}

// The stream changes between the snapshot of its slot and the handover.
func TestSlotMigration(t *testing.T) {
	testkit.Long(t, "starts a cluster")
	t.Parallel()
	c := harness.StartCluster(t, 2, sigrun, sigrun)
	source, target, single := c.Nodes[0], c.Nodes[1], sigrun.Start(t)
	const slot = 3828 // the hash slot of the stream's key
	ours, same := newGenerator(releasing, source), newGenerator(releasing, single)
	drive := func(templates []string, nested bool) {
		ours.templates, same.templates = templates, templates
		ours.drive(source, 2*roundCommands, nested)
		same.drive(single, 2*roundCommands, nested)
	}
	drive(slices.Concat(common[:2], releasing), false) // nothing is deleted, which commands could not restore
	source.Run("DEBUG SLOTMIGRATION PREVENT-PAUSE 1")
	source.Run("CLUSTER MIGRATESLOTS SLOTSRANGE %d %[1]d NODE %s", slot, target.ID)
	source.AwaitReply("CLUSTER GETSLOTMIGRATIONS", "waiting-to-pause")
	drive(everything, true)
	source.Run("DEBUG SLOTMIGRATION PREVENT-PAUSE 0")
	target.Await("the slot", func() bool { return !target.Ask("XLEN s").IsError() })
	for _, line := range []string{"XRANGE s - +", "XPENDING s g - + 999", "XPENDING s h - + 999"} {
		expectSameReply(t, strings.Fields(line), single.Ask(line), target.Ask(line))
	}
	expectSameHidden(t, target, single)
}
