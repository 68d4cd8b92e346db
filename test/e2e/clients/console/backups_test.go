package console

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

var backupEndpoints = strings.Fields("backup-list backup-take backup-verify backup-status")

// startForBackups is startWithAdmin for a console with a store, and a server that sends snapshots without delay.
func startForBackups(t *testing.T) (n *harness.Node, c *running, dir string) {
	dir = filepath.Join(t.TempDir(), "Ada's $backups")
	n, c = startWithAdmin(t, "--backups", dir, "--backup-name", "shop")
	n.Run("CONFIG SET repl-diskless-sync-delay 0")
	return n, c, dir
}

func TestBackupsNeedTheRightToTakeOne(t *testing.T) {
	n, c, dir := startForBackups(t)
	for _, rules := range []string{"+@read", "+@all -psync"} {
		n.Run("ACL SETUSER app reset on >secret ~* %s", rules)
		app := c.user("app", "secret").unlocked()
		for _, name := range backupEndpoints {
			app.post(name, nil).has(forbidden, "+psync")
		}
		app.post("session", nil).lacks("Ada")
	}
	for _, name := range backupEndpoints {
		start(t, n.Addr).owner().unlocked().post(name, nil).has(forbidden, "without --backups")
	}
	c.owner().post("backup-take", nil).has(forbidden, `"locked"`)
	start(t, n.Addr, "--backups", dir, "--read-only").owner().post("backup-take", nil).has(forbidden, "read-only")
	c.owner().post("backup-verify", object{"id": ".."}).has(failed, "no backup with this ID")

	// The credentials of the console's command line would be allowed INFO.
	n.Run("ACL SETUSER app reset on >secret +ping +replconf +psync +acl|dryrun")
	app := c.user("app", "secret").unlocked()
	app.post("backup-take", nil).has(ok)
	app.await("backup-status", nil, `"failed"`, "NOPERM")
	app.post("backup-list", nil).has(ok, `"backups":[]`)
	n.Run("ACL SETUSER app +info")
	app.post("backup-take", nil).has(ok)
	app.await("backup-status", nil, `"done"`)
	app.post("backup-list", nil).has(ok, `"name":"shop","time"`).lacks("secret")
}

func TestBackupRunsAloneAndEndsWithItsSession(t *testing.T) {
	n, c, _ := startForBackups(t)
	n.Run("DEBUG POPULATE 10000")
	n.Run("CONFIG SET rdb-key-save-delay 100000")
	first, second := c.owner().unlocked(), c.owner().unlocked()
	first.post("backup-take", nil).has(ok)
	n.AwaitField("rdb_bgsave_in_progress", "1")
	second.post("backup-take", nil).has(http.StatusConflict, "still running")
	first.post("logout", nil).has(ok)
	second.await("backup-status", nil, `"failed"`)
	second.post("backup-list", nil).has(ok, `"backups":[]`)
	n.Kill()
}

func TestBackupCoversTheCluster(t *testing.T) {
	testkit.Long(t, "it starts a cluster")
	nodes := harness.StartCluster(t, 2, harness.Sigrun, harness.Sigrun).Nodes
	nodes[0].Run("SET b 1")
	nodes[1].Run("SET a 1")
	owner := start(t, nodes[0].Addr, "--backups", t.TempDir()).owner().unlocked()
	owner.post("backup-take", nil).has(ok)
	owner.await("backup-status", nil, `"done"`, "Backed up 2 keys")
}

func TestBackUpVerifyAndRestore(t *testing.T) {
	needBrowser(t)
	n, c, dir := startForBackups(t)
	n.Run("DEBUG POPULATE 1234")
	before := n.Digest()
	p := c.openAs("admin", "secret").visit("backups").sees("no backups here yet")
	p.click("Back up now").save().sees("Backed up 1,234 keys", "Restore…")
	c.clock.Advance(5 * time.Minute)
	p.visit("backups").sees("5 min").click("Verify").sees("All files match").fits("backups")

	p.click("Restore…").fits("restore")
	commands := p.eval(`[...document.querySelectorAll('dialog pre')].map((e) => e.innerText).join(' && ')`)
	n.Run("FLUSHALL")
	shell := exec.Command("sh", "-c", `sigrun() { "$BINARY" "$@"; }; `+commands)
	shell.Dir = t.TempDir()
	shell.Env = append(os.Environ(), "BINARY="+testkit.SigrunBinary(t), "SIGRUN_TARGET_PASSWORD=secret")
	if out, err := shell.CombinedOutput(); err != nil || n.Digest() != before {
		t.Fatalf("%s has not restored the data: %v\n%s", commands, err, out)
	}

	files, err := filepath.Glob(filepath.Join(dir, "*", "shard-1.rdb.zst"))
	testkit.NoError(t, err)
	content, err := os.ReadFile(files[0])
	testkit.NoError(t, err)
	content[len(content)/2] ^= 1
	testkit.NoError(t, os.WriteFile(files[0], content, 0o600))
	p.click("Close").click("Verify").sees("does not match its checksum")
	p.click("Back up now").save().sees("Backed up", "failed verification")
}

func TestSaveNowWithoutAStore(t *testing.T) {
	n, p := openServer(t)
	n.Run("SET k v")
	p.visit("backups").sees("Set up backups", "1 change since").lacks("Back up now").shoot("no-backups")
	p.click("Save now").save().sees("Saved ", "0 changes since")
}

func TestMistakenBackupOptionsAreRejected(t *testing.T) {
	for _, line := range []string{"--backups redis://:hunter2@db", "--backup-name shop", "--backups dir -s socket"} {
		_, err := parse(strings.Fields(line)...)
		if err == nil || !strings.Contains(err.Error(), "--backups") || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: got %v, want an error about --backups without the password", line, err)
		}
	}
}
