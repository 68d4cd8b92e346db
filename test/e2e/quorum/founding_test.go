package quorum

import (
	"os"
	"path/filepath"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

func TestNoGroupIsFoundedFromAnOldBackupBesideNewerData(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t)
	digest := fillAroundSnapshots(t, g)
	killAll(g)
	founder, other := g.Members[0], g.Members[1]
	renamed := filepath.Join(other.Dir, "quorum.old")
	testkit.NoError(t, os.Rename(filepath.Join(other.Dir, "quorum"), renamed))
	for _, m := range g.Members {
		m.Wipe()
		m.Restart()
	}
	founder.AwaitReply("INFO quorum", "quorum.old on "+other.Listed+" has data that the group would lack")

	founder.Kill()
	backup := filepath.Join(founder.Dir, "dump.rdb")
	testkit.NoError(t, os.Remove(backup))
	runTool(t, 0, "Wrote", "export", renamed, backup)
	founder.Restart()
	g.Settle()
	g.Leader().Expect("+"+digest, "DEBUG", "DIGEST")
	founder.Process.WaitLog("Creating the quorum group from the snapshot")
}

func TestFounderLooksIntoARenamedFolder(t *testing.T) {
	t.Parallel()
	m := harness.StartGroup(t, harness.Sigrun).Leader()
	m.Do("SET", "k", "v")
	m.Kill()
	renamed := filepath.Join(m.Dir, "old")
	testkit.NoError(t, os.Mkdir(renamed, 0o700))
	testkit.NoError(t, os.WriteFile(filepath.Join(renamed, "belonged"), nil, 0o600))
	testkit.NoError(t, os.Rename(filepath.Join(m.Dir, "quorum"), filepath.Join(renamed, "forked-1")))
	m.Restart()
	m.AwaitReply("INFO quorum", "forked-1 on "+m.Listed+" has data that the group would lack")
}

func TestFounderLooksIntoItsOwnDir(t *testing.T) {
	t.Parallel()
	m := harness.StartGroup(t, harness.Sigrun).Leader()
	m.Do("SET", "k", "v")
	m.Kill()
	removeFolder(t, m)
	m.Restart()
	m.AwaitReply("INFO quorum", "has data that the group would lack")
}
