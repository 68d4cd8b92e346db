package backup

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

var pointOptions = regexp.MustCompile(`(--before \w+-\d+ ?)+`)

// advisedPoint returns the first positions that a tool's output recommends, as options.
func (t *tool) advisedPoint(output string) []string {
	t.Helper()
	options := pointOptions.FindString(output)
	if options == "" {
		t.Fatalf("want --before in:\n%s", output)
	}
	return strings.Fields(options)
}

func setKeys(n *harness.Node, prefix string, count int) {
	for i := 1; i <= count; i++ {
		n.Run("SET %s%d v", prefix, i)
	}
}

func TestServerThatRestartedFromAnOldFile(test *testing.T) {
	testkit.Slow(test)
	t := newTool(test)
	source := timestamped.Start(t)
	setKeys(source, "saved", 300)
	source.Run("SAVE")
	archiver := t.followAnew(source.Addr)
	setKeys(source, "lost", 210)
	t.awaitArchived("lost210")
	oldSegment := t.segments()[0]

	// Further backups and restarts must not hide the loss.
	for i, key := range []string{"first", "second"} {
		source.Kill()
		source.Restart()
		archiver.Await("Backed up", 2+i)
		t.backup(source.Addr, "--name", "main").ends(0, "")
		source.Run("SET %s 1", key)
		t.awaitArchived(key)
		refusal := t.restore("--dir", t.TempDir()).ends(1, "started over")
		t.restored(t.advisedPoint(refusal)...).Expect(":510", "DBSIZE")
	}
	t.restore("--slots", "0-4000", "--dir", t.TempDir()).ends(1, "started over")
	t.run("backup", "verify", t.store, "--all").ends(1, "started over")
	t.run("backup", "verify", t.store, "--until", "latest").endsWith("301 keys")
	t.run("backup", "verify", t.store, "--id", t.list("complete")[0]).ends(0, "only to a gap")

	setKeys(source, "new", 210)
	t.awaitArchived("new210")
	t.restore("--dir", t.TempDir()).ends(1, "started over")
	testkit.NoError(t, os.Truncate(oldSegment, 10))
	t.restore("--dir", t.TempDir(), "--until", "latest").endsWith("Restored 511 keys")
}

func TestClusterThatStartedOver(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for first, name := range []string{"home dies first", "home dies last"} {
		t.Run(name, func(test *testing.T) {
			t := newTool(test)
			s := startCoordinator(t)
			s.Add(1)
			archiver := t.followAnew(s.Coordinator().Addr)
			t.awaitVerified()
			keyOf := []string{"b", "a"} // by group
			for _, i := range []int{first, 1 - first} {
				s.Leader(i).Run("SET %s last", keyOf[i])
				t.awaitArchived(keyOf[i])
				s.Groups[i].Members[0].Kill()
			}
			archiver.stop()
			for _, g := range s.Groups[:2] {
				g.Members[0].Wipe()
				g.Members[0].Restart()
				g.Settle()
			}
			s.Add(1)
			t.backup(s.Coordinator().Addr, "--name", "main").ends(0, "0 keys")

			refusal := t.restore("--target", s.Coordinator().Addr).ends(1, "started over")
			t.restored(t.advisedPoint(refusal)...).Expect(":502", "DBSIZE")
		})
	}
}

func TestMovesDoNotHideTheLossOfAShard(test *testing.T) {
	testkit.Slow(test)
	t := newTool(test)
	s := startCoordinator(t)
	s.Add(1)
	archiver := t.followAnew(s.Coordinator().Addr)
	t.awaitVerified()
	s.Leader(1).Run("SET a last")
	t.awaitArchived("a")
	lost := s.Groups[1].Members[0]
	lost.Kill()
	lost.Wipe()
	lost.Restart()
	s.Leader(1).AwaitReply("QUORUM RECOVER ACCEPT-DATA-LOSS", "+OK")
	archiver.Await("Backed up 0 keys of shard 2", 1)
	s.Coordinator().Run("QUORUM SHARD PAUSE 0")
	s.AwaitMoves()
	s.Add(2)
	archiver.Await("of shard 3 of main to", 1)
	s.Remove(1)
	archiver.Await("Shard 2 has left", 1)
	archiver.stop()

	refusal := t.restore("--dir", t.TempDir()).ends(1, "started over")
	t.restored(t.advisedPoint(refusal)...).Expect(":501", "DBSIZE")
}

func TestInterruptedRestoreIsNotTheLatestData(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for name, start := range map[string]func(t *tool) *harness.Node{
		"server": func(t *tool) *harness.Node { return timestamped.Start(t) },
		"group":  func(t *tool) *harness.Node { return harness.StartGroup(t, timestamped).Leader().Public },
	} {
		t.Run(name, func(test *testing.T) {
			t := newTool(test)
			source := start(t)
			t.followAnew(source.Addr)
			setKeys(source, "key", 100)
			t.awaitArchived("key100")

			afterFlushAll := newGate(t, source.Addr, "PUBLISH", "FLUSHALL", "FUNCTION")
			interrupted := t.restore("--target", afterFlushAll.Addr, "--replace")
			afterFlushAll.await()
			interrupted.Signal(os.Kill)
			interrupted.ends(-1, "")
			source.Run("SET meanwhile 1")
			t.awaitArchived("meanwhile")

			refusal := t.restore("--target", source.Addr, "--replace").ends(1, "unfinished restore")
			t.restore(append(t.advisedPoint(refusal), "--target", source.Addr, "--replace")...).endsWith("100 keys")
			source.Do("PUBLISH", "__sigrun__:restore", "--until latest, says another client")
			source.Run("SET afterwards 1")
			t.awaitArchived("afterwards")
			t.restored().Expect(":101", "DBSIZE")
		})
	}
}

func TestBaseAfterAGapPrunes(test *testing.T) {
	testkit.Slow(test)
	t := newTool(test)
	source := timestamped.Start(t, "repl-backlog-size 16kb")
	t.followAnew(source.Addr, "--keep", "1").stop()
	addNoise(source, 4)
	t.followAnew(source.Addr, "--keep", "1").Await("Removed", 1)
}
