package backup

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/backup/store"
	"sigrun/test/harness"
	"sigrun/test/harness/workload"
)

func (t *tool) wantPeriods(count int) {
	t.Helper()
	out := t.run("backup", "list", t.store).ends(0, "")
	if strings.Count(out, "can be restored") != count || strings.Contains(out, "missing") {
		t.Fatalf("want %d periods, got\n%s", count, out)
	}
}

func TestUndoFlushAll(test *testing.T) {
	testkit.Slow(test)
	t := newTool(test)
	source := timestamped.Start(t, "databases 200", "repl-diskless-sync-delay 0")
	replica := harness.Valkey.OrSigrun().Start(t, "databases 200") // the replica has to ignore the timestamps
	replica.ReplicaOf(source.Port)
	replica.AwaitLink()
	load := workload.New(t)
	load.Write(source)
	archiver := t.followAnew(source.Addr)
	load.During(source, func() { load.WriteLarge(source) })
	load.Write(source)
	workload.Converge(source, replica)
	replica.Kill()
	source.Await("the loss of the replica", func() bool {
		return !source.Shows("INFO replication", fmt.Sprintf("port=%s,", replica.Port))
	})
	source.Expect(":0", "WAIT", "1", "1")

	// An ordinary backup shows what has to come back.
	source.Do("FUNCTION", "DELETE", "fleet")
	fill(source, classicData, sigrunData, []string{"SET far away", "MOVE far 150"})
	expected := &tool{T: test, store: t.TempDir()}
	expected.backup(source.Addr).ends(0, "")
	want := harness.Sigrun.Start(t, "databases 200")
	expected.restore("--target", want.Addr).ends(0, "")
	digest := source.Digest()
	source.Do("FLUSHALL")
	source.Do("FUNCTION", "FLUSH")
	archiver.stop()

	mistake := t.log("--since", "1h", "--command", "flushall")[0].position
	dir := t.TempDir()
	t.restore("--before", mistake, "--dir", dir, "--tier-dir", t.TempDir()).ends(0, "Restored")
	t.restore("--before", mistake, "--target", source.Addr).ends(0, "Restored")
	for _, n := range []*harness.Node{source, harness.Sigrun.Start(t, "dir "+dir, "databases 200")} {
		t.wantEqual(want, n)
		if n.Digest() != digest {
			t.Errorf("the digest of %s differs", n.Addr)
		}
	}
	t.verify("--until", "latest").ends(0, "replays its segments")
}

func TestReplayExpiresNothing(test *testing.T) {
	testkit.Slow(test)
	t := newTool(test)
	source := timestamped.Start(t)
	archiver := t.followAnew(source.Addr)
	// In one transaction, no time passes for the server.
	for _, line := range []string{
		"MULTI", "SET kept a PX 1", "APPEND kept b", "PERSIST kept", "SET gone a PX 1", "APPEND gone b",
		"HSETEX hash PX 1 FIELDS 1 f v", "HPERSIST hash FIELDS 1 f", "EXEC", "SET mistake 1",
	} {
		source.Run("%s", line)
	}
	archiver.stop()
	n := t.restored("--before", t.log("--key", "mistake")[0].position)
	n.Expect("$2\r\nab", "GET", "kept")
	n.Expect("$1\r\nv", "HGET", "hash", "f")
	n.Expect(":0", "EXISTS", "gone", "mistake")
}

func TestBaseKeepsKeysThatHaveExpiredSince(test *testing.T) {
	testkit.Long(test, "it waits for an expiry time")
	t := newTool(test)
	source := timestamped.Start(t)
	source.Run("SET clock 1 PX 5000")
	source.Run("SET kept a PX 5000")
	source.Run("CONFIG SET import-mode yes") // a slow machine must not lose the key
	source.Run("CLIENT IMPORT-SOURCE ON")
	archiver := t.followAnew(source.Addr)
	source.Expect(":1", "PERSIST", "kept")
	archiver.stop()
	source.Run("CLIENT IMPORT-SOURCE OFF")
	source.AwaitReply("EXISTS clock", "0")
	t.restored("--until", "latest").Expect(":1", "EXISTS", "kept", "clock")
}

func TestArchiverIsKilled(test *testing.T) {
	testkit.Slow(test)
	t := newTool(test)
	m, source := newModel(t), timestamped.Start(t)
	archiver := t.followAnew(source.Addr)
	for range testkit.Cases(1, 10) {
		m.writeAndWait(source)
		m.write(source, m.draw(50))
		archiver.Signal(os.Kill)
		archiver.ends(-1, "")
		m.write(source, m.draw(50))
		archiver = t.follow(source.Addr)
	}
	m.write(source, 10)
	if out := archiver.stop(); strings.Contains(out, "Backed up") {
		t.Errorf("the archiver has not resumed:\n%s", out)
	}
	t.wantPeriods(1)
	m.check(testkit.Cases(2, 30))

	// Once backups have gone on without the archiver, its end is no longer the latest state.
	m.write(source, 1)
	t.backup(source.Addr, "--name", "main").ends(0, "")
	testkit.NoError(t, m.compare(harness.Sigrun.Start(t), m.last, "--until", "latest"))
}

func TestGroupLosesItsLeaders(test *testing.T) {
	testkit.Slow(test)
	t := newTool(test)
	m, g := newModel(t), harness.StartGroup(t, timestamped, timestamped, timestamped)
	archiver := t.followAnew(g.Leader().Public.Addr)
	g.Leader().Do("SCRIPT", "LOAD", "return 1") // only a group has this effect
	m.writeAndWait(g.Leader().Node)
	for range testkit.Cases(1, 8) {
		old := g.Leader()
		m.write(old.Node, 1+m.draw(50))
		old.Kill()
		m.writeAndWait(g.Leader().Node)
		old.Restart()
		g.Settle()
	}
	archiver.stop()
	t.wantListed("complete", 1)
	t.wantPeriods(1)
	m.check(testkit.Cases(2, 30))
}

func TestUncommittedWriteIsInNoSegment(test *testing.T) {
	testkit.Long(test, "it waits for a timeout")
	t := newTool(test)
	m, g := newModel(t), harness.StartGroup(t, timestamped, timestamped, timestamped)
	leader, followers := g.Leader(), g.Followers()
	archiver := t.followAnew(leader.Public.Addr)
	m.writeAndWait(leader.Node)
	for _, f := range followers {
		f.Process.Pause()
	}
	const script = "redis.call('SET', 'uncommitted', 1) redis.log(redis.LOG_WARNING, 'written')"
	leader.Dial().Send("EVAL", script, "0")
	leader.Process.WaitLog("written")
	archiver.Await("has sent nothing", 1)
	for _, member := range g.Members {
		member.Kill()
	}
	for _, f := range followers {
		f.Restart()
	}
	m.writeAndWait(g.Leader().Node)
	archiver.stop()
	if lines := t.log("--key", "uncommitted"); len(lines) > 0 {
		t.Fatalf("the archive has %v, want no uncommitted write", lines)
	}
}

func TestRestartForksTheHistory(test *testing.T) {
	testkit.Slow(test)
	t := newTool(test)
	m, source := newModel(t), timestamped.Start(t)
	archiver := t.followAnew(source.Addr)
	m.writeAndWait(source)
	source.Do("SAVE")
	saved := m.last
	m.writeAndWait(source)
	lost := m.last
	m.writeAndWait(source)

	// The new history overtakes the old one before the archiver sees it.
	source.Kill()
	archiver.Await("trying again", 1)
	down := time.Now()
	archiver.stop()
	source.Restart()
	m.last = saved
	m.write(source, 100)
	archiver = t.followAnew(source.Addr)
	m.writeAndWait(source)
	m.write(source, 1)
	if out := archiver.stop(); !strings.Contains(out, "has a gap") {
		t.Errorf("the archiver has not warned:\n%s", out)
	}

	spare := harness.Sigrun.Start(t)
	for _, s := range []*step{saved, lost, m.last} {
		testkit.NoError(t, m.compare(spare, s.before, "--before", t.awaitArchived(s.key()).position))
	}
	t.runLog().ends(1, "lacks any writes between")
	t.restore("--until", down.Format(time.RFC3339Nano), "--dir", t.TempDir()).ends(1, "without a gap")
	t.verify().ends(1, "went back to an earlier state")
	t.verify("--all", "--until", "latest").ends(0, "is good")
}

func TestSentinelFailsOver(test *testing.T) {
	testkit.Long(test, "it waits for Sentinels")
	t := newTool(test)
	m := newModel(t)
	g := harness.StartSentinelGroup(t, []harness.Kind{timestamped, timestamped, timestamped},
		[]harness.Kind{harness.Sigrun, harness.Sigrun, harness.Sigrun})
	primary := g.Settle()
	archiver := t.followAnew(g.Sentinels[0].Addr, "--sentinel", harness.MonitoredName)
	m.writeAndWait(primary)
	for range 2 {
		primary = g.FailOver("COORDINATED")
		m.writeAndWait(primary)
	}
	archiver.stop()
	t.wantPeriods(1)
	m.check(10)
}

func TestReplicaIsTheSource(test *testing.T) {
	testkit.Slow(test)
	t := newTool(test)
	m, f := newModel(t), harness.StartFleet(t, timestamped, timestamped)
	// The stream has selected another database where the archiver joins it.
	f.Primary.Run("SELECT 7")
	f.Primary.Run("SET early 1")
	f.CatchUp()
	archiver := t.followAnew(f.Replicas[0].Addr)
	f.Primary.Run("DEL early")
	f.Primary.Run("SELECT 0")
	m.writeAndWait(f.Primary)
	f.Replicas[0].Run("REPLICAOF NO ONE")
	m.writeAndWait(f.Replicas[0])
	archiver.stop()
	if line := t.log("--key", "early")[0]; line.db != "7" {
		t.Errorf("the log has %v, want database 7", line)
	}
	t.wantListed("complete", 1)
	t.wantPeriods(1)
	m.check(testkit.Cases(1, 10))
}

func TestDamagedOrMissingSegmentChangesNothing(test *testing.T) {
	testkit.Slow(test)
	t := newTool(test)
	m, source := newModel(t), timestamped.Start(t)
	archiver := t.followAnew(source.Addr)
	early, want := m.writeAndWait(source), m.last.before
	m.writeAndWait(source)
	file := t.segments()[len(t.segments())-1]
	late := m.writeAndWait(source)
	archiver.stop()

	digest, dir := source.Digest(), filepath.Join(t.TempDir(), "new")
	spare := harness.Sigrun.Start(t)
	refuses := func(why string) {
		t.restore("--before", late.position, "--target", source.Addr, "--replace").ends(1, why)
		t.restore("--until", "latest", "--dir", dir).ends(1, why)
		t.run("backup", "verify", t.store).ends(1, why)
		t.run("backup", "log", t.store).ends(1, why)
		if _, err := os.Stat(dir); err == nil || source.Digest() != digest {
			t.Fatal("the failed restore created the directory or changed the data")
		}
		testkit.NoError(t, m.compare(spare, want, "--before", early.position))
	}
	content, err := os.ReadFile(file)
	testkit.NoError(t, err)
	content[m.draw(len(content))] ^= 1
	testkit.NoError(t, os.WriteFile(file, content, 0o600))
	refuses("does not match its checksum")
	testkit.NoError(t, os.Remove(file))
	refuses("a segment is missing")
}

// The control: the model has to notice a segment that has a wrong write behind a valid checksum.
func TestModelCatchesAWrongSegment(test *testing.T) {
	testkit.Slow(test)
	t := newTool(test)
	m, source := newModel(t), timestamped.Start(t)
	archiver := t.followAnew(source.Addr)
	m.write(source, 10)
	archiver.stop()
	spare := harness.Sigrun.Start(t)
	testkit.NoError(t, m.compare(spare, m.last, "--until", "latest"))

	folder := archive.Store{Store: store.Folder{FS: vfs.OS(""), Path: t.store}}
	streams, err := archive.ListStreams(t.Context(), folder, "main")
	testkit.NoError(t, err)
	for _, s := range streams[0].Segments {
		content, err := s.Read(t.Context())
		testkit.NoError(t, err)
		content = bytes.ReplaceAll(content, []byte("SELECT\r\n$1\r\n2"), []byte("SELECT\r\n$1\r\n1"))
		testkit.NoError(t, streams[0].Put(t.Context(), s, s.Encode(content)))
	}
	if m.compare(spare, m.last, "--until", "latest") == nil {
		t.Fatal("the model did not detect the wrong write")
	}
}

// breakStore makes all writes to a store fail, even for root, until mend is called. The store is a symbolic link.
func (t *tool) breakStore() (mend func()) {
	point := func(to string) {
		testkit.NoError(t, os.Symlink(to, t.store+".new"))
		testkit.NoError(t, os.Rename(t.store+".new", t.store))
	}
	point(os.DevNull)
	return func() { point(t.store + ".real") }
}

func TestStoreIsDown(test *testing.T) {
	testkit.Long(test, "it fills the archiver's queue")
	t := newTool(test)
	testkit.NoError(t, os.Mkdir(t.store+".real", 0o700))
	testkit.NoError(t, os.Symlink(t.store+".real", t.store))
	m, source := newModel(t), timestamped.Start(t, "repl-backlog-size 1mb")
	archiver := t.followAnew(source.Addr)
	m.writeAndWait(source)

	mend := t.breakStore()
	m.write(source, 50)
	archiver.Await("cannot store a segment", 1)
	mend()
	m.writeAndWait(source)
	t.wantPeriods(1)
	m.check(3)

	// The archiver hangs up before its memory or the server's grows any further.
	mend = t.breakStore()
	source.Run("SELECT 5")
	addNoise(source, 80)
	archiver.Await("disconnecting", 1)
	source.AwaitField("sigrun_repl_archivers", "0")
	source.Run("FLUSHDB")
	source.Run("SELECT 0")
	mend()
	archiver.Await("Backed up", 2)
	m.writeAndWait(source)
	testkit.NoError(t, m.compare(harness.Sigrun.Start(t), m.last, "--until", "latest"))
	archiver.stop()

	archiver = t.follow(source.Addr, "--timeout", "3s")
	t.breakStore()
	m.write(source, 1)
	archiver.Signal(os.Interrupt)
	archiver.ends(1, "could not store the writes")
}

// keepsTwoBases follows with retention until a segment has gone.
func (t *tool) keepsTwoBases() {
	m, source := newModel(t), timestamped.Start(t)
	archiver := t.followAnew(source.Addr)
	first := m.writeAndWait(source)
	m.writeAndWait(source)
	archiver.stop()
	archiver = t.follow(source.Addr, "--every", "300ms", "--keep", "2")
	m.write(source, 5)
	archiver.Await("Backed up", 3)
	archiver.Await("from before the oldest backup", 1)
	archiver.stop()

	archiver = t.follow(source.Addr)
	m.write(source, 5)
	archiver.stop()
	t.restore("--before", first.position, "--dir", t.TempDir()).ends(1, "cannot restore to")
	testkit.NoError(t, m.compare(harness.Sigrun.Start(t), m.last, "--until", "latest"))
	t.run("backup", "verify", t.store, "--all").ends(0, "is good")
}

func TestSegmentsGoWithTheirBases(test *testing.T) {
	testkit.Long(test, "it waits for several backups")
	newTool(test).keepsTwoBases()
}

func TestFollowToS3(test *testing.T) {
	t := newTool(test)
	t.useS3()
	t.keepsTwoBases()
}

func TestFollowRefusals(test *testing.T) {
	t := newTool(test)
	plain := harness.Sigrun.Start(t)
	t.backup(plain.Addr, "--follow").ends(1, "repl-timestamps yes")
	t.backup(harness.StartCluster(t, 1, timestamped).Nodes[0].Addr, "--follow").ends(1, "shards are quorum groups")
	t.backup(plain.Addr).ends(0, "")
	dir := t.TempDir()
	t.restore("--until", "10m", "--dir", dir).ends(1, "has no archive")
	t.restore("--until", "14:05", "--dir", dir).ends(2, "expected a time")
	t.restore("--before", "52000", "--dir", dir).ends(2, "expected a position")
	t.restore("--before", "9f3a61c2-52000", "--until", "latest", "--dir", dir).ends(2, "only one of")
}
