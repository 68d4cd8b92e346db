package quorum

import (
	"path/filepath"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// loadSaved starts the real server with a copy of a member's RDB file.
func loadSaved(t *testing.T, m *harness.Member) *harness.Node {
	return harness.Peer().Start(t, "dir "+filepath.Dir(copyOf(t, filepath.Join(m.Dir, "dump.rdb"))))
}

func TestLastLeaderSavesWhatIsCommitted(t *testing.T) {
	testkit.Long(t, "it waits for several timeouts")
	g := startThree(t, "quorum-timeout 1000")
	harness.Await(t, "a write", func() bool { return g.Leader().Shows("SET k v", "+OK") })
	last := g.Leader()
	for _, m := range g.Members {
		if m != last {
			m.Kill()
		}
	}
	last.Dial().Send("SET", "unanswered", "v")
	last.AwaitField("quorum_state", "no-leader")
	last.AwaitReply("SAVE", "+OK")
	loadSaved(t, last).Expect("*1\r\n$1\r\nk", "KEYS", "*")

	last.Kill()
	restartAlone(last)
	last.AwaitReply("EXISTS k", ":1")
	last.Do("SAVE")
	loadSaved(t, last).Expect("*1\r\n$1\r\nk", "KEYS", "*")
}
