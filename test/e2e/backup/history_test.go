package backup

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

func (t *tool) verify(args ...string) *process {
	return t.run(append([]string{"backup", "verify", t.store}, args...)...)
}

// restartEmpty brings a server back as if it had lost its disk.
func restartEmpty(n *harness.Node) {
	n.Kill()
	for _, name := range []string{"dump.rdb", "appendonlydir"} {
		testkit.NoError(n.T(), os.RemoveAll(filepath.Join(n.Process.Dir, name)))
	}
	n.Restart()
}

func TestNewKeysDoNotHideAnEmptyRestartOfAnArchivedServer(test *testing.T) {
	t := newTool(test)
	source := timestamped.Start(t)
	archiver := t.followAnew(source.Addr)
	setKeys(source, "order", 100)
	t.awaitArchived("order100")
	restartEmpty(source)
	archiver.Await("Backed up", 2)
	setKeys(source, "session", 100)
	t.awaitArchived("session100")

	t.verify().ends(1, "started over")
	refusal := t.restore("--dir", t.TempDir()).ends(1, "--until latest")
	t.restored(t.advisedPoint(refusal)...).Expect(":1", "EXISTS", "order100", "session100")
	t.backup(source.Addr, "--name", "main", "--accept-loss").ends(0, "")
	t.verify().endsWith("100 keys")
}

func TestRestartsBetweenBackups(t *testing.T) {
	t.Parallel()
	for _, kind := range []harness.Kind{harness.Sigrun, harness.Valkey, harness.Redis70} {
		for _, aof := range []string{"appendonly no", "appendonly yes"} {
			t.Run(kind.Name+" "+aof, func(test *testing.T) {
				n := kind.Start(test, aof, "repl-diskless-sync-delay 0")
				newTool(test).restartBetweenBackups(n, kind.Name != harness.Sigrun.Name)
			})
		}
	}
}

func (t *tool) restartBetweenBackups(n *harness.Node, isPeer bool) {
	nightly := func(args ...string) { t.backup(n.Addr, append(args, "--keep", "1")...).ends(0, "") }
	setKeys(n, "order", 10)
	nightly()
	n.Shutdown("SAVE")
	n.Restart()
	nightly()
	if isPeer {
		nightly("--accept-loss") // its AOF does not say where it has come from
	}
	t.verify().endsWith("10 keys")
	t.wantListed("complete", 1)

	lastWithOrders := t.list("complete")[0]
	restartEmpty(n)
	setKeys(n, "session", 20)
	for range 3 {
		nightly()
	}
	t.verify().ends(1, "restore with --id "+lastWithOrders)
	t.restored("--id", lastWithOrders).Expect(":1", "EXISTS", "order10")
	nightly("--accept-loss")
	t.verify().endsWith("20 keys")
	t.wantListed("complete", 1)
}

func TestRestartFromAnOldFileBetweenBackups(test *testing.T) {
	t := newTool(test)
	n := fill(harness.Sigrun.Start(t), []string{"SET order new", "SAVE", "SET order paid"})
	t.backup(n.Addr).ends(0, "")
	n.Kill()
	n.Restart()
	n.Run("SET other 1")
	n.Shutdown("SAVE") // a clean restart does not hide the one before it
	n.Restart()
	for range 3 {
		t.backup(n.Addr, "--keep", "1").ends(0, "keeping")
	}
	t.restore("--dir", t.TempDir()).ends(1, "went back to an earlier state")
}

// A second restart makes the server look as if it had loaded its data.
func TestSecondRestartDoesNotHideAnEmptyOne(t *testing.T) {
	t.Parallel()
	for _, kind := range []harness.Kind{harness.Sigrun, harness.Valkey} {
		t.Run(kind.Name, func(test *testing.T) {
			t, n := newTool(test), kind.Start(test, "appendonly yes", "repl-diskless-sync-delay 0")
			setKeys(n, "order", 10)
			withOrders := t.addBackup(n)
			restartEmpty(n)
			setKeys(n, "session", 20)
			n.Shutdown("SAVE")
			n.Restart()
			t.addBackup(n, "--keep", "1")
			t.verify().ends(1, "restore with --id "+withOrders)
			t.addBackup(n, "--keep", "1")
			t.addBackup(n, "--keep", "1")
			t.restored("--id", withOrders).Expect(":1", "EXISTS", "order10")
		})
	}
}

func TestRestartsFromAnAOF(test *testing.T) {
	t := newTool(test)
	n := harness.Sigrun.Start(t, "appendonly yes", "appendfsync always")
	files, old := filepath.Join(n.Process.Dir, "appendonlydir"), t.TempDir()
	for round := range 3 {
		n.Run("INCR orders")
		t.addBackup(n)
		t.verify().ends(0, "is good")
		for range 2 {
			n.Run("INCR orders")
			n.Kill()
			n.Restart()
		}
		if round == 0 {
			testkit.NoError(t, os.CopyFS(old, os.DirFS(files)))
		}
	}
	n.Kill()
	testkit.NoError(t, errors.Join(os.RemoveAll(files), os.CopyFS(files, os.DirFS(old))))
	n.Restart()
	t.addBackup(n)
	t.verify().ends(1, "went back to an earlier state")
}

// Some time after a backup, a server without replicas drops its replication ID.
func TestCleanRestartsLongAfterABackup(t *testing.T) {
	t.Parallel()
	for kind, want := range map[*harness.Kind]int{&harness.Sigrun: 0, &harness.Valkey: 1} {
		t.Run(kind.Name, func(test *testing.T) {
			t, n := newTool(test), kind.Start(test, "repl-backlog-ttl 1", "repl-diskless-sync-delay 0")
			n.Run("SET order new")
			t.backup(n.Addr).ends(0, "")
			n.Await("the end of the backlog", func() bool { return n.Number("repl_backlog_active") == 0 })
			for _, state := range []string{"paid", "shipped"} {
				n.Run("SET order %s", state)
				n.Shutdown("SAVE")
				n.Restart()
			}
			t.backup(n.Addr).ends(0, "")
			t.verify().ends(want, []string{"is good", "cannot show that it kept all data"}[want])
		})
	}
}

func TestFailoverBetweenBackups(test *testing.T) {
	t := newTool(test)
	f := harness.StartFleet(t, harness.Sigrun, harness.Sigrun, harness.Sigrun)
	promoted, lagging := f.Replicas[0], f.Replicas[1]
	f.Primary.Run("SET early 1")
	f.Converge()
	lagging.Run("REPLICAOF NO ONE")
	f.Primary.Run("SET late 1")
	t.backup(f.Primary.Addr, "--name", "main").ends(0, "")
	_, offset := streamEnd(f.Primary)
	promoted.Await("all of the backup", func() bool { return int64(promoted.Number("master_repl_offset")) >= offset })
	promoted.Run("REPLICAOF NO ONE")
	other := &tool{T: test, store: t.TempDir()}
	testkit.NoError(t, os.CopyFS(other.store, os.DirFS(t.store)))

	t.backup(promoted.Addr, "--name", "main").ends(0, "")
	t.verify().endsWith("2 keys")
	lagging.Run("SET other 1")
	other.backup(lagging.Addr, "--name", "main").ends(0, "")
	other.verify().ends(1, "went back to an earlier state")
}

func TestCopyOfAStoreThatLacksSegments(test *testing.T) {
	t := newTool(test)
	source := timestamped.Start(t)
	setKeys(source, "early", 10)
	archiver := t.followAnew(source.Addr, "--segment-time", "1h")
	t.verify().endsWith("10 keys") // no segment is due yet
	archiver.stop()
	archiver = t.follow(source.Addr)
	setKeys(source, "late", 10)
	archiver.stop()
	t.verify().endsWith("20 keys")

	last, streams := t.segments()[len(t.segments())-1], filepath.Dir(t.segments()[0])
	heads, err := filepath.Glob(filepath.Join(t.store, "head-*"))
	testkit.NoError(t, err)
	for _, missing := range append([]string{last, streams}, heads...) {
		testkit.NoError(t, os.RemoveAll(missing))
		t.verify().ends(1, "stream-* too")
		t.restore("--dir", t.TempDir()).ends(1, "--until latest")
	}
	t.restored("--until", "latest").Expect(":10", "DBSIZE")
}

func TestShardThatTheArchiverHasLost(test *testing.T) {
	testkit.Slow(test)
	t := newTool(test)
	s := startCoordinator(t)
	s.Add(1)
	archiver := t.followAnew(s.Coordinator().Addr)
	t.awaitVerified()
	s.Leader(1).Run("ACL SETUSER default -psync")
	s.Leader(1).Run("CLIENT KILL TYPE replica")
	archiver.Await("cannot follow shard 2", 1)
	s.Leader(1).Run("SET a unarchived")
	s.Leader(0).Run("SET b archived")
	t.awaitArchived("b")
	harness.Await(t, "the archiver's note", func() bool { return t.verify().Cmd.Wait() != nil })
	t.restore("--dir", t.TempDir()).ends(1, "the archiver has lost that shard")
	t.restore("--dir", t.TempDir(), "--shard", "1").ends(0, "Restored")

	s.Leader(1).Run("ACL SETUSER default +psync")
	t.awaitArchived("a")
	archiver.stop()
	t.restored().Expect(":502", "DBSIZE")
}
