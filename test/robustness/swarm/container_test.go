package swarm

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// The size of a container, and the maxmemory that the operator's manual advises for it.
const (
	containerSize = 128 << 20
	advisedMemory = "64mb"
	margin        = 4 << 20 // a sixteenth of that
)

// confine returns k in a memory cgroup of its own. Without the rights for that, the server only knows of the limit.
func confine(t *testing.T, k harness.Kind) harness.Kind {
	testkit.SkipUnderRace(t, "its shadow memory fits in no container")
	k.WaitLimit = 5 * time.Minute // with compression and a tier, a snapshot can have a gigabyte
	if err := harness.CheckCgroups(); err != nil {
		t.Logf("the kernel does not enforce the limit: %v", err)
		return k.With(fmt.Sprint("memory-limit ", containerSize))
	}
	g := harness.NewCgroup(t, containerSize)
	t.Cleanup(func() {
		if g.Kills() > 0 {
			t.Error("the kernel has killed a server, want it to stay within its container")
		}
	})
	return g.Confine(k)
}

// state is what all copies of a shard must hold.
type state struct {
	digest     string
	keys, docs int64
	holder     *harness.Node // has that data
}

// startAllAgain checks that servers with the same settings and limit can load and follow what each shard holds.
func (r *run) startAllAgain() {
	defer r.pause()()
	for shard := range r.setup.shards {
		primary := r.primary(shard)
		want := restingState(primary)
		expectAll := func(when string) {
			now := r.expectWhatFits(when, r.primary(shard), want)
			defer r.primary(shard).Run("CLIENT UNPAUSE")
			for _, n := range r.copiesOf(shard) {
				n.AwaitOffsetOf(r.primary(shard))
				r.expectState(when, n, now)
			}
			if !r.isSharded() { // or the query would cover all shards
				r.expectIndex(when, r.primary(shard), now)
			}
		}

		replica := harness.StartMember(r.t, r.newKind())
		replica.ReplicaOf(clientPort(primary))
		replica.AwaitOffsetOf(primary)
		r.expectState("as a new replica", replica, want)
		r.expectIndex("as a new replica", replica, want)
		replica.Run("CLIENT PAUSE %d WRITE", dayMillis) // so that it evicts nothing
		replica.Run("REPLICAOF NO ONE")
		want.holder = replica

		loaded := r.startFromSnapshot(primary)
		r.expectIndex("from the snapshot", loaded, r.expectWhatFits("from the snapshot", loaded, want))
		loaded.Kill()
		primary.Run("CLIENT UNPAUSE")
		expectAll("at the end")

		if g, ok := r.servers.(groups); ok {
			follower := g.Groups[shard].Followers()[0]
			follower.Kill()
			follower.Wipe()
			follower.Restart()
			r.settle()
			expectAll("with a new follower")
		}
		for _, n := range r.copiesOf(shard) {
			r.restart(n)
			r.settle()
		}
		expectAll("from the log")
		replica.Kill()
	}
}

// restingState waits until a primary without clients has no more keys to expire or to evict. A tier that is filling its
// last bytes can cause a late eviction, so the primary's writes are then paused until CLIENT UNPAUSE.
func restingState(n *harness.Node) (s state) {
	expiresSoon := func(key string) bool { return n.Do("PTTL", key).Int() < dayMillis/2 }
	n.Await("the end of the brief keys", func() bool {
		return !slices.ContainsFunc(n.Do("KEYS", "*"+brief+"*").Texts(), expiresSoon)
	})
	// A digest includes the expired keys until they are deleted, which SCAN does.
	for cursor := ""; cursor != "0"; {
		cursor = n.Run("SCAN %s MATCH *%s* COUNT 10000", cmp.Or(cursor, "0"), brief).Elems[0].Text
	}
	n.Await("the end of eviction", func() bool {
		info := n.Info("default", "databases")
		limit := info.Int(n.T(), "shared_maxmemory")
		if info["tier_capacity_bytes"] != "" { // its last bytes count as room, though they are too few for a batch
			limit += max(info.Int(n.T(), "tier_capacity_bytes")-info.Int(n.T(), "tier_live_bytes"), 0)
		}
		isOver := info.Int(n.T(), "shared_used_memory") > limit
		return !isOver || info["maxmemory_policy"] == "noeviction" || info.Parts("db0")["expires"] == "0"
	})
	n.Run("CLIENT PAUSE %d WRITE", dayMillis)
	docs := n.Do("KEYS", hoardedDocs+"*").Elems
	return state{digest: n.Digest(), keys: n.Do("DBSIZE").Int(), docs: int64(len(docs))}
}

func (r *run) startFromSnapshot(source *harness.Node) *harness.Node {
	source.AwaitReply("BGSAVE", "+Background")
	source.AwaitSaves()
	dir, name := r.t.TempDir(), setting(source, "dbfilename")
	testkit.NoError(r.t, os.Link(filepath.Join(setting(source, "dir"), name), filepath.Join(dir, name)))
	n := r.newKind().Start(r.t, "dir "+testkit.Quote(dir), "appendonly no")
	n.AwaitField("loading", "0")
	return n
}

// expectWhatFits is expectState for a primary, and returns the state that it has. The size of the same data varies with
// dictionaries and hash seeds, and a cache evicts what then lies above maxmemory. That has to be within the margin,
// but for the last key: it goes whole, however little of it is too much, and a queue can be larger than the margin.
func (r *run) expectWhatFits(when string, n *harness.Node, want state) state {
	if r.keepsAllKeys() {
		r.expectState(when, n, want)
		return want
	}
	got := restingState(n)
	if got.digest == want.digest {
		return got
	}
	var kept, lostBytes, largest int64
	for keys := range slices.Chunk(want.holder.Do("KEYS", "*").Texts(), 1000) {
		query := append([]string{"DEBUG", "DIGEST-VALUE"}, keys...)
		before, after := want.holder.Do(query...).Texts(), n.Do(query...).Texts()
		for i, key := range keys {
			switch {
			case after[i] == before[i]:
				kept++
			case strings.Trim(after[i], "0") == "":
				size := want.holder.Do("MEMORY", "USAGE", key).Int()
				lostBytes, largest = lostBytes+size, max(largest, size)
			default:
				r.t.Fatalf("%s: port %s has another value of %s", when, n.Port, key)
			}
		}
	}
	r.t.Logf("%s: port %s has evicted %d keys of %d bytes, the largest of %d",
		when, n.Port, want.keys-kept, lostBytes, largest)
	if kept != got.keys || kept == want.keys || lostBytes-largest > margin {
		r.t.Fatalf("%s: port %s has %d keys, and %d of the %d former ones; want only evictions, of %d bytes and a key",
			when, n.Port, got.keys, kept, want.keys, margin)
	}
	return got
}

func (r *run) expectState(when string, n *harness.Node, want state) {
	digest, info := n.Digest(), n.Info()
	r.t.Logf("%s %s: port %s has %s keys in %s bytes", time.Now().Format(time.StampMilli), when, n.Port,
		info.Parts("db0")["keys"], info["sigrun_memory_data_bytes"])
	if digest != want.digest {
		r.t.Fatalf("%s: port %s has the digest %s and has evicted %s keys, want %s for %d keys",
			when, n.Port, digest, info["evicted_keys"], want.digest, want.keys)
	}
}

func (r *run) expectIndex(when string, n *harness.Node, want state) {
	n.Await("the index", func() bool {
		indexing, _ := n.Run("FT.INFO hoard").Get("indexing")
		return indexing.Text == "0"
	})
	found := n.Do("FT.SEARCH", "hoard", "@n:[0 +inf]", "LIMIT", "0", "0", "TIMEOUT", "0").Elems[0].Int()
	if found != want.docs {
		r.t.Fatalf("%s: port %s finds %d documents, want %d", when, n.Port, found, want.docs)
	}
}
