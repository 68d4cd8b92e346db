package server_test

import (
	"os"
	"path/filepath"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

func TestAOFThatIsDeletedOrReplaced(t *testing.T) {
	t.Parallel()
	backup := harness.Sigrun.Start(t, "appendonly yes")
	backup.Run("SET from backup")
	backup.Shutdown()
	const incr = "appendonly.aof.1.incr.aof"
	backupDir := filepath.Join(backup.Process.Dir, "appendonlydir")
	want, err := os.ReadFile(filepath.Join(backupDir, incr))
	testkit.NoError(t, err)

	for _, replaced := range []bool{false, true} {
		n := harness.Sigrun.Start(t, "appendonly yes")
		n.Run("SET before 1")
		dir := filepath.Join(n.Process.Dir, "appendonlydir")
		n.Process.Pause() // it would not wait for the end of the copy
		testkit.NoError(t, os.RemoveAll(dir))
		if replaced {
			testkit.NoError(t, os.CopyFS(dir, os.DirFS(backupDir)))
		}
		n.Process.Resume()
		n.Run("SET after 1")
		n.Process.WaitLog("has been deleted or replaced")
		n.AwaitSaves()
		n.Kill()
		n.Restart()
		n.Expect(":2", "EXISTS", "before", "after", "from")
		if got, _ := os.ReadFile(filepath.Join(dir, incr+".kept")); replaced && string(got) != string(want) {
			t.Errorf("the kept file has %q, want %q", got, want)
		}
	}
}

func TestSnapshotAloneNeedsNoNote(t *testing.T) {
	t.Parallel()
	n := harness.Sigrun.Start(t)
	n.Run("SET k v")
	n.Run("SAVE")
	if notes, _ := filepath.Glob(filepath.Join(n.Process.Dir, ".dump*")); len(notes) > 0 {
		t.Errorf("the save has also written %q", notes)
	}
}
