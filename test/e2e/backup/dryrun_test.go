package backup

import (
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// filesIn returns the content of all files below a directory, and "" for each folder.
func filesIn(t testing.TB, dir string) map[string]string {
	files := map[string]string{}
	testkit.NoError(t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		content, _ := os.ReadFile(path)
		files[path] = string(content)
		return err
	}))
	return files
}

func TestDryRunIntoADirectory(test *testing.T) {
	t := newTool(test)
	t.backup(fill(harness.Sigrun.Start(t), classicData, []string{"HSETEX h EX 9999 FIELDS 1 f v"}).Addr).ends(0, "")
	dir := t.TempDir()
	testkit.NoError(t, os.WriteFile(filepath.Join(dir, "dump.rdb"), []byte("old"), 0o600))
	before := filesIn(t, dir)

	t.restore("--dry-run", "--dir", dir).ends(1, "already contains data")
	t.restore("--dry-run", "--dir", dir, "--replace", "--rdb-version", "10").ends(1, "choose another --rdb-version")
	t.restore("--dry-run", "--dir", filepath.Join(dir, "dump.rdb", "below")).ends(1, "")
	t.restore("--dry-run", "--dir", dir, "--replace").ends(0, "before-restore")
	t.restore("--dry-run", "--dir", filepath.Join(dir, "new", "data")).endsWith("would restore 7 keys")
	if after := filesIn(t, dir); !maps.Equal(before, after) {
		t.Errorf("the directory has %q, want %q", after, before)
	}
}

func TestDryRunIntoAServer(test *testing.T) {
	t := newTool(test)
	t.backup(fill(harness.Sigrun.Start(t), classicData).Addr).ends(0, "")
	target := harness.Sigrun.Start(t)
	dryRun := func(args ...string) *process {
		return t.restore(append(args, "--dry-run", "--target", target.Addr)...)
	}
	dryRun().endsWith("would restore 6 keys")
	target.Run("ACL SETUSER default -restore")
	dryRun().ends(1, "NOPERM")
	target.Run("ACL SETUSER default +restore")

	target.Run("SET {a}string live")
	dryRun().ends(1, "already has 1 key")
	dryRun("--replace").ends(0, "gets deleted")
	dryRun("--match", "{a}s*").ends(1, "has other values")
	dryRun("--match", "{a}s*", "--keep-existing").endsWith("would restore 2 keys")
	dryRun("--db", "0", "--replace").endsWith("would restore 6 keys")
	target.ExpectNumber("rdb_changes_since_last_save", 1)
}

func TestRestoreOfOneDatabase(test *testing.T) {
	t := newTool(test)
	n := fill(harness.Sigrun.Start(t), []string{"SET zero old", "SELECT 3", "MSET a old b old"})
	t.backup(n.Addr).ends(0, "")
	for _, line := range []string{"FUNCTION FLUSH", "MSET a new c new", "SELECT 0", "SET zero new"} {
		n.Run("%s", line)
	}
	expectIn := func(db int, key, want string) {
		t.Helper()
		n.Run("SELECT %d", db)
		if got := n.Do("GET", key).Text; got != want {
			t.Errorf("%s in database %d is %q, want %q", key, db, got, want)
		}
	}
	t.restore("--db", "3", "--target", n.Addr).ends(1, "already has 3 keys in database 3")
	t.restore("--db", "3", "--target", n.Addr+"/5").endsWith("Restored 2 keys", "database 3 as database 5")
	expectIn(5, "a", "old")
	expectIn(3, "a", "new")

	t.restore("--db", "4", "--target", n.Addr+"/3", "--replace").ends(1, "there are no keys in database 4")
	t.restore("--db", "3", "--target", n.Addr+"/99").ends(1, "Nothing has changed")
	t.restore("--db", "3", "--target", n.Addr, "--replace").endsWith("Restored 2 keys")
	expectIn(3, "a", "old")
	expectIn(3, "c", "")
	t.restore("--db", "3", "--target", n.Addr+"/0", "--match", "b").endsWith("Restored 1 key")
	expectIn(0, "b", "old")
	expectIn(0, "zero", "new")
	n.Expect("*0", "FUNCTION", "LIST")

	t.restore("--target", n.Addr+"/5").ends(2, "say with --db")
	t.restore("--db", "3", "--dir", t.TempDir()).ends(2, "need --target")
}

func TestRestoreIntoADatabaseWithItsOwnLimit(test *testing.T) {
	t := newTool(test)
	n := harness.Sigrun.Start(t, "database-maxmemory 0 3mb 1 1mb")
	addNoise(n, 2)
	t.backup(n.Addr).ends(0, "")
	t.restore("--db", "0", "--target", n.Addr+"/1").ends(1, "database-maxmemory allows")
	t.restore("--db", "0", "--target", n.Addr, "--replace").endsWith("Restored 8 keys")
}

func TestTargetThatHidesEvictionsIsRefused(test *testing.T) {
	t := newTool(test)
	t.backup(fill(harness.Sigrun.Start(t), classicData).Addr).ends(0, "")
	target := harness.Sigrun.Start(t)
	target.Run("SET live v")
	t.restore("--target", harness.NewTerseProxy(t, target.Addr).Addr, "--replace").ends(1, "Nothing has changed")
	target.Expect(":1", "EXISTS", "live")
}
