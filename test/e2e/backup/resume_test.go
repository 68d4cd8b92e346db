package backup

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sigrun/internal/testkit"
	"sigrun/internal/tools/shared/remote"
	"sigrun/test/harness"
)

// startForgetfulGroup returns a group with a tiny backlog and frequent snapshots. Only its log has repl-timestamps, so
// a member that starts does not know of archivers at first.
func startForgetfulGroup(t testing.TB) *harness.Group {
	kind := harness.Sigrun.With("repl-backlog-size 16kb", "auto-aof-rewrite-min-size 1mb")
	g := harness.StartGroup(t, kind, kind, kind)
	g.Leader().Run("CONFIG SET repl-timestamps yes")
	return g
}

// churn lengthens the stream by 3 MB in each round, and leaves the data as they were. Each write takes several entries.
func churn(n *harness.Node, rounds int) {
	for range rounds {
		n.Do("SET", "churn", strings.Repeat("x", 3<<20))
	}
	n.Do("DEL", "churn")
}

func TestArchiverContinuesFromTheGroupsLog(test *testing.T) {
	t := newTool(test)
	g, m := startForgetfulGroup(t), newModel(t)
	archiver := t.followAnew(g.Leader().Public.Addr)
	m.writeAndWait(g.Leader().Node)
	archiver.stop()

	wanted := map[time.Time]*step{}
	writeInItsAbsence := func() {
		leader := g.Leader().Node
		// The model knows only its own steps, so there must be no time at which the key of churn exists.
		leader.Run("MULTI")
		churn(leader, 2)
		leader.Run("EXEC")
		m.write(leader, 3)
		awaitTimestamp(g.Leader(), m.last.key())
		until := time.Now().Add(2 * time.Millisecond)
		wanted[until] = m.last
		time.Sleep(time.Until(until) + time.Millisecond)
	}
	writeInItsAbsence()
	g.Leader().Kill()
	writeInItsAbsence()
	for _, member := range g.Members {
		if member.Runs() {
			member.Kill()
		}
	}
	for _, member := range g.Members { // a member that starts compacts its log at once
		member.Restart()
	}
	g.Settle()
	writeInItsAbsence()

	archiver = t.follow(g.Followers()[0].Public.Addr)
	if full := g.Leader().Number("sync_partial_err"); full != 0 {
		t.Fatalf("got %d refusals to continue, want none:\n%s", full, archiver.Output())
	}
	m.writeAndWait(g.Leader().Node)
	archiver.stop()
	m.check(1)
	spare := harness.Sigrun.Start(t)
	for until, want := range wanted {
		testkit.NoError(t, m.compare(spare, want, "--until", until.Format(time.RFC3339Nano)))
	}
}

func streamEnd(n *harness.Node) (id string, offset int64) {
	return n.Info("replication")["master_replid"], int64(n.Number("master_repl_offset"))
}

// awaitTimestamp waits until a timestamp is committed after the write to a key. It looks into the leader's files,
// because a reader of the stream would be a reason for timestamps.
func awaitTimestamp(leader *harness.Member, key string) {
	leader.Await("a timestamp after "+key, func() bool {
		files, err := filepath.Glob(filepath.Join(leader.Dir, "quorum", "segment-*.wal"))
		testkit.NoError(leader.T(), err)
		var log []byte
		for _, file := range files {
			segment, _ := os.ReadFile(file) // compaction may have deleted it
			log = append(log, segment...)
		}
		_, rest, _ := bytes.Cut(log, []byte(key+"\r\n"))
		return bytes.Contains(rest, []byte("PING\r\n$13\r\n"))
	})
	leader.Run("PUBLISH channel message") // the reply waits for the commit of all earlier entries
}

// readThrough returns the stream up to a text, or a little further.
func readThrough(t testing.TB, feed *remote.Feed, text string) (stream []byte) {
	t.Helper()
	buf, deadline := make([]byte, 1<<20), time.Now().Add(5*time.Minute)
	for searched := 0; !bytes.Contains(stream[searched:], []byte(text)); {
		searched = max(len(stream)-len(text), 0)
		n, err := feed.Read(buf)
		if err != nil || time.Now().After(deadline) {
			t.Fatalf("got %d bytes and %v, want %q", len(stream), err, text)
		}
		stream = append(stream, buf[:n]...)
	}
	return stream
}

func TestLogHasTheBytesOfTheStream(t *testing.T) {
	t.Parallel()
	g := startForgetfulGroup(t)
	leader := g.Leader().Node
	id, start := streamEnd(leader)
	live := openFeed(t, leader, id, start)
	churn(leader, 8)
	leader.Run("SET first 1")
	want := readThrough(t, live, "first")
	live.Close()
	leader.AwaitField("sigrun_repl_archivers", "0")
	g.Converge()

	// The archivers read nothing while the writes go on, and yet no member holds any for them.
	leader.Do("CONFIG", "SET", "client-output-buffer-limit", "replica 1mb 0 0")
	feeds := []*remote.Feed{openFeed(t, leader, id, start), openFeed(t, g.Followers()[0].Node, id, start)}
	churn(leader, 1)
	leader.Run("SET second 1")
	for _, feed := range feeds {
		if !feed.Continued {
			t.Fatal("got a full sync, want the stream to continue")
		}
		if got := readThrough(t, feed, "second"); !bytes.HasPrefix(got, want) {
			t.Fatalf("got %d bytes from the log, which do not begin with the %d of the stream", len(got), len(want))
		}
	}
	leader.Run("SET third 1")
	for _, feed := range feeds {
		readThrough(t, feed, "third")
	}
}

func TestLogOfANewMemberBeginsAtItsSnapshot(t *testing.T) {
	t.Parallel()
	g := startForgetfulGroup(t)
	leader, member := g.Leader().Node, g.Followers()[0]
	id, beforeSnapshot := streamEnd(leader)
	churn(leader, 1)
	leader.Await("a snapshot", func() bool { return leader.Number("quorum_log_bytes") < 1<<20 })
	member.Kill()
	member.Wipe()
	member.Restart()
	g.Settle()
	_, afterSnapshot := streamEnd(leader)
	churn(leader, 1)
	g.Converge()
	for offset, want := range map[int64]bool{beforeSnapshot: false, afterSnapshot: true} {
		if got := openFeed(t, member.Node, id, offset).Continued; got != want {
			t.Errorf("continued at offset %d: got %v, want %v", offset, got, want)
		}
	}
}
