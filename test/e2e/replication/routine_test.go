package replication

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
	"sigrun/test/harness/workload"
)

// expectCopy checks that the replica comes to equal its primary, and never refuses to.
func (p *pair) expectCopy() {
	t := p.primary.t
	t.Helper()
	harness.Await(t, "a copy or a refusal", func() bool {
		if p.replica.logged("restarted without its data") > 0 {
			t.Fatal("the replica refuses its primary")
		}
		return p.replica.Field("master_replid") == p.primary.Field("master_replid")
	})
	workload.Converge(p.primary.Node, p.replica.Node)
}

// repoint makes the primary of the pair follow a new server with so many keys.
func (p *pair) repoint(keys string) {
	top := start(p.primary.t)
	top.Do("DEBUG", "POPULATE", keys)
	p.primary.ReplicaOf(top.Port)
	workload.Converge(top.Node, p.primary.Node)
}

// In each of these routines a primary gets a new history and fewer keys, and nobody misses the others.
func TestSmallerPrimaryIsCopied(t *testing.T) {
	harness.NotInSample(t)
	each(t, map[string]func(p *pair){
		"it follows a smaller server": func(p *pair) { p.repoint("1") },
		"it follows an empty server":  func(p *pair) { p.repoint("0") },
		"it does not tell its INFO": func(p *pair) {
			p.primary.Do("ACL", "SETUSER", "copy", "on", ">secret", "+psync", "+replconf", "+ping")
			p.replica.Do("CONFIG", "SET", "primaryuser", "copy", "primaryauth", "secret")
			p.repoint("1")
		},
		"it is flushed, saved and restarted": func(p *pair) {
			p.primary.Do("FLUSHALL")
			p.primary.Do("SAVE")
			p.primary.close()
			p.primary.run()
		},
		"it is a cache": func(p *pair) {
			p.replica.Do("CONFIG", "SET", "maxmemory", "1gb", "maxmemory-policy", "allkeys-lru")
			p.primary.close()
			p.primary.run()
		},
	}, func(t *testing.T, routine func(p *pair)) {
		p := syncedPair(t)
		p.proxy.Hold()
		p.proxy.Cut()
		p.primary.AwaitReplicas(0)
		routine(p)
		p.proxy.Cut()
		p.proxy.Release()
		p.expectCopy()
	})
}

// The replica keeps the expired keys while its link is down. The primary has dropped them.
func TestExpiredKeysAreNotMissed(t *testing.T) {
	const write = "for i = 1, 999 do redis.call('SELECT', i % 3) redis.call('SET', i, 1, 'PX', 1) end"
	t.Parallel()
	p := syncedPair(t)
	p.primary.Do("FLUSHALL")
	p.primary.Do("DEBUG", "SET-ACTIVE-EXPIRE", "0")
	p.primary.Do("EVAL", write, "0")
	harness.Await(t, "the last write", func() bool { return p.replica.Do("DBSIZE").Int() == 333 })
	harness.Await(t, "the expiry", func() bool { return p.replica.Do("EXISTS", "999").Int() == 0 })
	p.primary.close()
	p.primary.run()
	p.expectCopy()
}

func TestRefusalEndsWhereItEndangersService(t *testing.T) {
	testkit.Long(t, "the replica refuses its primary for ten seconds")
	each(t, map[string]func(p *pair){
		"min-replicas-to-write":        func(p *pair) { p.primary.set("min-replicas-to-write", "1") },
		"Sentinels":                    func(p *pair) { p.primary.Dial().Do("SUBSCRIBE", "__sentinel__:hello") },
		"a primary that does not tell": func(p *pair) { p.primary.Do("ACL", "SETUSER", "default", "-pubsub") },
	}, func(t *testing.T, depend func(p *pair)) {
		p := syncedPair(t)
		before := p.replica.Digest()
		p.primary.close()
		p.primary.run()
		p.replica.awaitLog("restarted without its data")
		depend(p)
		harness.Await(t, "a copy", func() bool { return p.replica.Field("master_link_status") == "up" })

		files := p.replica.unreplicatedFiles()
		if len(files) != 1 || p.replica.logged(files[0]) != 1 {
			t.Fatalf("want one file that the log names, got %q", files)
		}
		p.replica.close()
		p.replica.run("dbfilename " + files[0])
		if got := p.replica.Digest(); got != before {
			t.Errorf("the file has the digest %s, want %s", got, before)
		}
	})
}

func TestLastCopyIsSavedAfterARunningSave(t *testing.T) {
	testkit.Long(t, "the replica refuses its primary for ten seconds")
	t.Parallel()
	p := syncedPair(t)
	p.primary.Do("EVAL", "for i = 1, 9999 do redis.call('SET', i, 1) end", "0")
	workload.Converge(p.primary.Node, p.replica.Node)
	p.replica.set("rdb-key-save-delay", "100000")
	p.replica.Do("BGSAVE")
	p.primary.close()
	p.primary.run("min-replicas-to-write 1")
	harness.Await(t, "an attempt to save", func() bool {
		return p.replica.logged("Waiting for a running save")+p.replica.logged("Can't save") > 0
	})
	p.replica.set("rdb-key-save-delay", "0")
	harness.Await(t, "a copy", func() bool { return p.replica.Field("master_link_status") == "up" })
	if files := p.replica.unreplicatedFiles(); len(files) != 1 {
		t.Errorf("want one file, got %q", files)
	}
}

func TestLastCopyStaysUntilItIsSaved(t *testing.T) {
	testkit.Long(t, "the replica refuses its primary for ten seconds, twice")
	t.Parallel()
	p := syncedPair(t)
	before := p.replica.Digest()
	p.replica.diskFull.Store(true)
	p.primary.close()
	p.primary.run("min-replicas-to-write 1")
	p.replica.awaitLog("Can't save the data")
	p.replica.diskFull.Store(false)
	harness.Await(t, "a copy", func() bool { return p.replica.Digest() != before })
	if files := p.replica.unreplicatedFiles(); len(files) != 1 {
		t.Errorf("want one file, got %q", files)
	}
}

// A replica cannot tell these from a loss, so it waits for the operator's word.
func TestSmallerPrimaryNeedsConfirmation(t *testing.T) {
	testkit.Slow(t)
	restartWithOneKey := func(p *pair, source *instance) {
		source.Do("FLUSHALL")
		source.Do("SET", "k", "v")
		_, file := request(source.t, source.Node, "rdb-only 1", "SYNC").snapshot()
		p.primary.Do("MSET", "a", "1", "b", "2", "c", "3")
		workload.Converge(p.primary.Node, p.replica.Node)
		p.proxy.Hold()
		p.primary.close()
		testkit.NoError(source.t, vfs.WriteFileAtomic(p.primary.files, "/dump.rdb", file, 0o600))
		p.primary.run()
	}
	each(t, map[string]func(p *pair){
		"its own stale snapshot": func(p *pair) { restartWithOneKey(p, p.primary) },
		"a smaller backup":       func(p *pair) { restartWithOneKey(p, start(p.primary.t)) },
	}, func(t *testing.T, restart func(p *pair)) {
		p := syncedPair(t)
		restart(p)
		p.proxy.Cut()
		p.proxy.Release()
		harness.Await(t, "a copy or a refusal", func() bool {
			copied := p.replica.Field("master_replid") == p.primary.Field("master_replid")
			return copied || p.replica.logged("restarted without its data") > 0
		})
		p.replica.Expect(":3", "EXISTS", "a", "b", "c")
		p.follow()
		workload.Converge(p.primary.Node, p.replica.Node)
	})
}

// Counting the keys of a suspect snapshot takes the disk, which flush-before-load does not need.
func TestReplicaWithoutRoomCopiesNewHistory(t *testing.T) {
	t.Parallel()
	p := syncedPair(t)
	p.cramp()
	p.replica.diskFull.Store(true)
	p.proxy.Hold()
	p.primary.close()
	p.primary.run().populate(2)
	p.proxy.Release()
	p.replica.awaitLog("Can't store the snapshot on disk")
	p.expectCopy()
}

// replace lets the replica take over under a Sentinel. The old primary takes one more write, and
// then follows. Without a common history it has to save a snapshot.
func (p *pair) replace(commonHistory bool) {
	p.primary.Do("PUBLISH", "__sentinel__:hello", "127.0.0.1,1,id,0,main,127.0.0.1,1,0")
	p.replica.Do("REPLICAOF", "NO", "ONE")
	if !commonHistory {
		p.replica.Do("DEBUG", "CHANGE-REPL-ID")
	}
	p.primary.Do("INCR", "late")
	p.primary.ReplicaOf(p.replica.Port)
	workload.Converge(p.replica.Node, p.primary.Node)
}

// restore gives the old primary its role back.
func (p *pair) restore() {
	p.primary.Do("REPLICAOF", "NO", "ONE")
	p.follow()
	workload.Converge(p.primary.Node, p.replica.Node)
}

func (in *instance) unreplicatedFiles() (names []string) {
	files, err := in.files.List("/")
	testkit.NoError(in.t, err)
	for _, f := range files {
		if strings.HasPrefix(f.Name(), "unreplicated-") {
			names = append(names, f.Name())
		}
	}
	return names
}

func TestOldPrimaryRejoinsWithoutSaving(t *testing.T) {
	type blockedReason struct {
		arrange func(old *instance)
		warning string
	}
	each(t, map[string]blockedReason{
		"full disk":          {func(old *instance) { old.diskFull.Store(true) }, "Can't save unreplicated writes"},
		"nearly full disk":   {func(old *instance) { old.available.Store(20) }, "free disk space. This server"},
		"rdb-del-sync-files": {func(old *instance) { old.set("rdb-del-sync-files", "yes") }, ""},
	}, func(t *testing.T, o blockedReason) {
		p := syncedPair(t)
		o.arrange(p.primary)
		for _, commonHistory := range []bool{true, false} {
			p.replace(commonHistory)
			p.restore()
		}
		if files := p.primary.unreplicatedFiles(); len(files) > 0 {
			t.Errorf("files of unreplicated writes: %q, want none", files)
		}
		if o.warning != "" && p.primary.logged(o.warning) != 2 {
			t.Errorf("%d warnings, want 2", p.primary.logged(o.warning))
		}
	})
}

func TestOnlyOwnOldFilesOfUnreplicatedWritesGo(t *testing.T) {
	t.Parallel()
	p := syncedPair(t)
	p.replace(true)
	p.restore()
	first := p.primary.unreplicatedFiles()[0]
	own := strings.TrimSuffix(first[len("unreplicated-19990101-000000.000"):], ".aof")
	want := []string{first}
	for _, owner := range []string{own, "-neighbor", ""} {
		for extension, kept := range map[string]int{".aof": 1, ".rdb": 1, ".rdb.tmp": 0, ".txt": 4} {
			for age := range 4 {
				name := fmt.Sprintf("unreplicated-19990101-00000%d.000%s%s", 9-age, owner, extension)
				testkit.NoError(t, vfs.WriteFileAtomic(p.primary.files, "/"+name, nil, 0o600))
				if owner != own || age < kept {
					want = append(want, name)
				}
			}
		}
	}
	p.replace(true)
	slices.Sort(want)
	if got := p.primary.unreplicatedFiles(); len(got) != len(want)+1 || !slices.Equal(got[:len(want)], want) {
		t.Errorf("got %q, want %q and the new file", got, want)
	}
}

func TestSmallSnapshotDisplacesNoLargeOne(t *testing.T) {
	harness.NotInSample(t)
	t.Parallel()
	p := syncedPair(t)
	var saved []string
	for _, megabytes := range []int{3, 2, 0} {
		p.primary.populate(megabytes)
		p.replace(false)
		p.restore()
		saved = append(saved, slices.Max(p.primary.unreplicatedFiles()))
	}
	if got := p.primary.unreplicatedFiles(); !slices.Equal(got, saved[1:]) {
		t.Errorf("got %q, want the last two of %q", got, saved)
	}
}
