package backup

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// endsWith is ends for a success whose last line has all the texts.
func (p *process) endsWith(texts ...string) {
	p.t.Helper()
	lines := strings.Split(strings.TrimSpace(p.ends(0, "")), "\n")
	for _, text := range texts {
		if last := lines[len(lines)-1]; !strings.Contains(last, text) {
			p.t.Errorf("%q: the last line is %q, want %q in it", p.Cmd.Args[1:], last, text)
		}
	}
}

func TestRestoreGoesToTheLatestPoint(test *testing.T) {
	t := newTool(test)
	source := timestamped.Start(t)
	source.Run("SET early 1")
	archiver := t.followAnew(source.Addr)
	source.Run("MSET later 1 latest 1")
	t.awaitArchived("latest")
	source.Await("the archiver's report", func() bool { return source.Number("sigrun_archive_stored_time") > 0 })
	archiver.Signal(os.Interrupt)
	archiver.endsWith("is archived up to")

	const all = "all databases and all slots"
	t.restored().Expect(":3", "DBSIZE")
	t.restore("--dir", t.TempDir()).endsWith("Restored 3 keys", all, "as of")
	t.run("backup", "verify", t.store).endsWith("3 keys", all, "as of")
	t.run("backup", "verify", t.store, "--all").endsWith(all)
	base := t.list("complete")[0]
	t.restore("--id", base, "--dir", t.TempDir()).ends(0, "add --until latest")
	t.restored("--id", base).Expect(":1", "DBSIZE")

	source.Run("SET unarchived 1")
	t.backup(source.Addr, "--name", "main", "--keep", "1").endsWith("Backed up 4 keys", all)
	t.restored().Expect(":4", "DBSIZE")
}

func TestServerThatRestartedEmptyIsNotTheLatestData(test *testing.T) {
	t := newTool(test)
	source := timestamped.Start(t)
	archiver := t.followAnew(source.Addr, "--keep", "1")
	source.Run("MSET a 1 b 2 c 3")
	t.awaitArchived("c")
	for restarts := 1; restarts <= 2; restarts++ {
		source.Kill()
		source.Restart()
		archiver.Await("Backed up", 1+restarts)
	}
	source.Run("SET new 1")
	t.awaitArchived("new")
	t.backup(source.Addr, "--name", "main").ends(0, "")
	archiver.stop()

	t.run("backup", "verify", t.store).ends(1, "started over")
	t.restore("--id", t.list("complete")[0], "--until", "latest", "--dir", t.TempDir()).ends(1, "only to a gap")
	refusal := t.restore("--target", source.Addr).ends(1, "started over")
	t.restored(t.advisedPoint(refusal)...).Expect(":3", "DBSIZE")
	t.restored("--until", "latest").Expect(":1", "DBSIZE")
}

func TestRestoreIntoAnOutageHasTheLastWrite(test *testing.T) {
	testkit.Slow(test)
	t := newTool(test)
	g := harness.StartGroup(t, timestamped)
	only := g.Leader()
	archiver := t.followAnew(only.Public.Addr)
	only.Run("SET early 1")
	t.awaitArchived("early")
	only.Run("SET last 1")
	only.Kill()
	archiver.Await("trying again", 1)
	outage := time.Now()
	only.Restart()
	g.Leader().Run("SET later 1")
	t.awaitArchived("later")
	t.restored("--until", outage.Format(time.RFC3339Nano)).Expect(":2", "EXISTS", "early", "last", "later")
}

func TestLogSaysWhatItHasSearched(test *testing.T) {
	t := newTool(test)
	source := timestamped.Start(t)
	t.followAnew(source.Addr)
	fill(source, []string{"SET k v", "EXPIRE k 1000", "FUNCTION FLUSH", "FLUSHDB", "SET end 1"})
	t.awaitArchived("end")

	t.runLog("--command", "expire").ends(0, "PEXPIREAT k")
	t.runLog("--command", "function flush").endsWith("Matching writes: 1.", "The archive reaches from")
	t.runLog("--command", "eval").ends(1, "the writes that each script")
	t.runLog("--command", "get").ends(1, "only changes of the data")
	t.runLog("--command", "flushal").ends(1, "there is no command")
	t.runLog("--command", "lpush").ends(0, "has changed nothing is not archived")
	t.runLog("--until", "1h").ends(1, "does not reach")
	t.runLog("--key", "k").ends(0, "has hidden 1 of FLUSHALL")
}

func TestArchiverNeedsNoRestart(test *testing.T) {
	testkit.Slow(test)
	t := newTool(test)
	source, passwordFile := timestamped.Start(t), filepath.Join(t.TempDir(), "password")
	setPassword := func(password string) {
		source.Run("ACL SETUSER archiver reset on >%s +ping +info +replconf +psync", password)
		testkit.NoError(t, os.WriteFile(passwordFile, []byte(password), 0o600))
	}
	setPassword(secret)
	t.env = []string{"SIGRUN_SOURCE_PASSWORD_FILE=" + passwordFile}

	testkit.NoError(t, os.Mkdir(t.store+".real", 0o700))
	mend := t.breakStore()
	archiver := t.backup("archiver:@"+source.Addr, "--follow", "--segment-time", "20ms")
	archiver.Await("cannot read the store", 1)
	mend()
	archiver.Await("Backed up", 1)

	setPassword(secret + "2")
	source.Run("CLIENT KILL USER archiver")
	source.Run("SET rotated 1")
	t.awaitArchived("rotated")

	// The store gets a new, empty disk.
	mend = t.breakStore()
	testkit.NoError(t, os.Rename(t.store+".real", t.store+".old"))
	testkit.NoError(t, os.Mkdir(t.store+".real", 0o700))
	mend()
	archiver.Await("Backed up", 2)
	source.Run("SET replaced 1")
	t.awaitArchived("replaced")
	t.restored().Expect(":2", "DBSIZE")
}

func TestFrozenStoreIsNoticed(test *testing.T) {
	t := newTool(test)
	api, source := t.useS3(), timestamped.Start(t)
	gate := newGate(t, api.EndpointURL().Host, "PUT /"+bucket+"/db/stream-")
	archiver := t.followAnew(source.Addr, "--s3-endpoint", "http://"+gate.Addr)
	archiver.Await("has not taken a segment", 1)
	source.ExpectNumber("sigrun_archive_stored_time", 0)
	gate.open()
	archiver.Await("takes segments again", 1)
	source.Await("the archiver's report", func() bool { return source.Number("sigrun_archive_stored_time") > 0 })
}

func TestArchiverIsKilledBeforeItsFirstSegment(test *testing.T) {
	t := newTool(test)
	source := timestamped.Start(t)
	archiver := t.followAnew(source.Addr, "--segment-time", "1h")
	source.Run("SET meanwhile 1")
	archiver.Signal(os.Kill)
	archiver.ends(-1, "")
	t.follow(source.Addr)
	t.awaitArchived("meanwhile")
}

func TestDefaultRestoreDoesNotRepeatAFlush(test *testing.T) {
	t := newTool(test)
	source := timestamped.Start(t)
	archiver := t.followAnew(source.Addr)
	fill(source, []string{"SET k v", "FLUSHALL", "MULTI", "SET end 1", "DEL end", "EXEC"})
	t.awaitArchived("end")
	archiver.stop()
	t.restore("--target", source.Addr, "--replace").ends(1, "ends without any keys")
	t.run("backup", "verify", t.store).ends(1, "ends without any keys")
}
