package quorum

import (
	"path/filepath"
	"strconv"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// loadSaved starts the real server with a copy of a member's RDB file.
func loadSaved(t *testing.T, m *harness.Member) *harness.Node {
	return harness.Valkey.OrSigrun().Start(t, "dir "+filepath.Dir(copyOf(t, filepath.Join(m.Dir, "dump.rdb"))))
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
	last.AwaitReply("SAVE", "+OK")
	loadSaved(t, last).Expect("*1\r\n$1\r\nk", "KEYS", "*")
}

// An operator would take the file for all that the member has.
func TestMemberSavesNothingWhileItReplaysItsLog(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t)
	m := g.Leader()
	for round := range 40 {
		m.Do("EVAL", "for i = 1, 2500 do redis.call('SET', ARGV[1] .. ':' .. i, string.rep('v', 200)) end", "0",
			strconv.Itoa(round))
	}
	m.Do("SET", "0:1", "its entry has the commit index of the others")
	g.Converge()
	killAll(g)
	m.Restart()
	m.AwaitReply("SAVE", "+OK")
	loadSaved(t, m).Expect(":100000", "DBSIZE")
}
