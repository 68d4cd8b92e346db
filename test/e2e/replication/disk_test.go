package replication

import (
	"slices"
	"strings"
	"testing"

	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
	"sigrun/test/harness/workload"
)

func (in *instance) expectNoTemporaryFiles() {
	in.t.Helper()
	harness.Await(in.t, "temporary files to be removed", func() bool {
		files, err := in.files.List("/")
		testkit.NoError(in.t, err)
		isTemporary := func(f vfs.FileInfo) bool { return strings.HasPrefix(f.Name(), "temp-") }
		return !slices.ContainsFunc(files, isTemporary)
	})
}

func TestFullDiskOnPrimaryDelaysDiskBasedSync(t *testing.T) {
	t.Parallel()
	p := newPair(t, "repl-diskless-sync no")
	p.replica.Do("SET", "old", "v")
	p.primary.diskFull.Store(true)
	p.follow()
	p.primary.awaitLog("SYNC failed for replica")
	p.replica.Expect("$1\r\nv", "GET", "old")
	p.write()
	p.primary.diskFull.Store(false)
	workload.Converge(p.primary.Node, p.replica.Node)
	p.primary.expectNoTemporaryFiles()
}

// A failed call may cost another full sync, but it must not damage the copy.
func TestFailingCallsOnPrimary(t *testing.T) {
	testkit.Slow(t)
	each(t, map[string]vfs.Op{
		"create the spill file": {Kind: vfs.OpOpen, Path: "temp-spill"},
		"unlink the spill file": {Kind: vfs.OpRemove, Path: "temp-spill"},
		"read the spill file":   {Kind: vfs.OpRead, Path: "temp-spill"},
		"read the snapshot":     {Kind: vfs.OpRead, Path: ".rdb"},
	}, func(t *testing.T, op vfs.Op) {
		p := newPair(t, smallBacklog)
		p.primary.failNext.Store(&op)
		if op.Path == ".rdb" {
			p.primary.set("repl-diskless-sync", "no")
			p.follow()
		} else {
			p.stallInSnapshot(1)
			p.primary.pourUntil("the stream to spill", func() bool {
				failed := p.primary.failNext.Load() == nil // the snapshot may spill first
				return failed || p.primary.Number(spilled) > 256<<10
			})
			p.proxy.Release()
		}
		workload.Converge(p.primary.Node, p.replica.Node)
		if p.primary.failNext.Load() != nil {
			t.Error("the call was never made")
		}
		p.primary.AwaitField(spilled, "0")
		p.primary.expectNoTemporaryFiles()
	})
}

func TestDisklessSyncNeedsNeitherDisk(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	p := newPair(t)
	p.primary.diskFull.Store(true)
	p.replica.diskFull.Store(true)
	p.primary.populate(12)
	p.load.During(p.primary.Node, func() {
		p.follow()
		p.replica.AwaitLink()
	})
	p.converge(1)
	p.primary.expectNoTemporaryFiles()
	p.replica.expectNoTemporaryFiles()
}

// A replica that cannot write its AOF stops applying, and catches up once it can. The control
// turns that off. In neither case does it claim to have the write on disk.
func TestFullDiskOnReplica(t *testing.T) {
	each(t, map[string]string{"waits": "no", "control": "yes"}, func(t *testing.T, ignore string) {
		p := syncedPair(t, "appendonly yes", "replica-ignore-disk-write-errors "+ignore)
		p.replica.diskFull.Store(true)
		harness.Await(t, "the replica to notice", func() bool {
			p.primary.Do("INCR", "n")
			return p.replica.Field("aof_last_write_status") == "err"
		})
		p.write()
		if ignore == "yes" {
			p.primary.Expect(":1\r\n", "WAIT", "1", "0")
		} else {
			harness.Await(t, "the replica to stop", func() bool {
				p.primary.Do("INCR", "n")
				return p.primary.Do("WAIT", "1", "200").Int() == 0
			})
		}
		if got := p.primary.Do("WAITAOF", "0", "1", "20"); got.Elems[1].Int() != 0 {
			t.Errorf("WAITAOF = %s, want 0 replicas", got)
		}
		p.replica.diskFull.Store(false)
		p.converge(1)
		p.replica.AwaitField("aof_last_write_status", "ok")
		p.replica.close()
		p.replica.run(replicaOf(p.proxy.Port))
		p.converge(1)
	})
}
