package console

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	cdpbrowser "github.com/chromedp/cdproto/browser"
	"github.com/chromedp/chromedp"

	"sigrun/internal/testkit"
	"sigrun/internal/tools/shared/gateway"
	"sigrun/test/harness"
)

func TestBulkPolicy(t *testing.T) {
	t.Parallel()
	n := harness.Sigrun.Start(t)
	n.Run("MSET app:1 v secret v")
	n.Run("ACL SETUSER app on >pw +@all ~app:*")
	c := start(t, n.Addr)
	readOnly := start(t, n.Addr, "--read-only").owner().with("Sigrun-Confirm", n.Addr)
	for _, action := range []string{"delete", "expire", "import"} {
		job := object{"action": action, "all": true, "seconds": 100, "replace": true}
		c.stranger().post("bulk", job).has(http.StatusUnauthorized)
		readOnly.post("bulk", job).has(http.StatusForbidden, `"refused"`)
		c.owner().with("Sigrun-Confirm", n.Addr).post("bulk", job).has(http.StatusForbidden, `"locked"`)
		c.owner().unlocked().post("bulk", job).has(http.StatusForbidden, `"confirm"`)
	}
	export := object{"action": "export", "all": true}
	readOnly.post("bulk", export).has(http.StatusOK, `{"total_keys":2}`).lacks("expires")
	c.user("app", "pw").post("bulk", export).has(http.StatusOK, "app:1").lacks("secret")

	owner := c.owner().unlocked().with("Sigrun-Confirm", n.Addr)
	owner.post("bulk/status", object{}).has(http.StatusOK, "null").lacks("done") // no job of another session
	for text, job := range map[string]object{
		"every key":    {"action": "delete"},
		"positive":     {"action": "expire", "all": true},
		"no such node": {"action": "count", "all": true, "node": "127.0.0.1:1"},
	} {
		job["id"] = text
		owner.post("bulk", job)
		owner.post("bulk/status", object{"id": text}).has(http.StatusOK, text)
	}
	n.Expect(":2", "DBSIZE")
}

func TestBulkJobEndsWhenTheUserIsDisabled(t *testing.T) {
	t.Parallel()
	n := harness.Sigrun.Start(t)
	n.Run("DEBUG POPULATE 2000")
	n.Run("ACL SETUSER app on >pw +@all ~*")
	app := start(t, n.Addr).user("app", "pw").unlocked().with("Sigrun-Confirm", n.Addr)
	n.Run("CLIENT PAUSE 600000 WRITE")
	var job sync.WaitGroup
	job.Go(func() { app.post("bulk", object{"action": "delete", "all": true}) })
	n.AwaitField("blocked_clients", "1")
	n.Run("ACL SETUSER app off")
	app.clock.Advance(gateway.Recheck)
	n.Run("CLIENT UNPAUSE")
	job.Wait()
	if n.Run("DBSIZE").Int() == 0 {
		t.Error("the job has continued")
	}
}

func (p *page) chooseAction(label string) *page {
	p.t.Helper()
	return p.until("[...document.querySelectorAll('.bulk label')].some((e) => e.textContent === %s && !e.click())",
		label)
}

func TestExportDeleteAndImportAFolder(t *testing.T) {
	needBrowser(t)
	n := harness.Sigrun.Start(t)
	n.Do("EVAL", "for i = 1, 600 do redis.call('MSET', 'user:'..i..':name', 'Åse', 'user:'..i..':cart', i) end", "0")
	n.Run("MSET user:admin:name root session:1 v")
	digest, downloads := n.Digest(), t.TempDir()
	p := start(t, n.Addr).open()
	_, err := chromedp.Call(p.ctx, cdpbrowser.SetDownloadBehavior,
		cdpbrowser.SetDownloadBehaviorParams{Behavior: "allow", DownloadPath: downloads})
	testkit.NoError(t, err)

	p.visit("keys").click("user:").shoot("bulk-tree")
	p.until("[...document.querySelectorAll(%s)].some((e) => !e.click())", `button[title$="delete: user:{n}:"]`)
	p.sees("in the folder user:{n}:", "Found 1,200 keys")
	p.click("Export").sees("Exported 1,200 keys").shoot("bulk-export")
	var files []string
	p.poll("the download", func() bool {
		files, _ = filepath.Glob(filepath.Join(downloads, "user-*.jsonl"))
		return len(files) == 1
	})
	p.chooseAction("Delete").fill("Name of the node", n.Addr).fits("bulk-delete")
	p.click("Unlock and delete").sees("Deleted 1,200 keys.").click("Close")
	p.until("!document.body.innerText.includes('user:{n}:')")
	n.Expect(":2\r\n", "DBSIZE")

	// The console rejects this file long before the browser has sent all of it.
	wrong := filepath.Join(downloads, "wrong")
	testkit.NoError(t, os.WriteFile(wrong, []byte(strings.Repeat("no export\n", 2<<20)), 0o600))
	p.click("Import…").do(chromedp.SetUploadFiles("input[type=file]", []string{wrong})).sees("not an export")
	n.Run("SET user:7:cart 7")
	p.do(chromedp.SetUploadFiles("input[type=file]", files)).sees("Found 1,200 keys").shoot("bulk-import")
	p.click("Import").sees("Imported 1,199 keys.", "already in the database", "user:7:cart").shoot("bulk-imported")
	if n.Digest() != digest {
		t.Error("the import has not restored the data")
	}
}

func TestStopSettingTheTTLOfASearch(t *testing.T) {
	needBrowser(t)
	n := harness.Sigrun.Start(t)
	n.Run("DEBUG POPULATE 2000")
	p := start(t, n.Addr).open().visit("keys?q=key:1&type=string&ttl=none")
	p.click("Export, expire or delete all…").sees("matching key:1*", "Found 1,111 keys").chooseAction("Set TTL")
	p.fill("TTL in seconds", "5000").fill("Name of the node", n.Addr)
	n.Run("CLIENT PAUSE 600000 WRITE")
	p.submit()
	n.AwaitField("blocked_clients", "1")
	p.shoot("bulk-progress").click("Stop").sees("Stopping")
	n.Run("CLIENT UNPAUSE")
	p.sees("Stopped.")
	p.sees(fmt.Sprintf("Set the TTL of %s keys.", n.Info("keyspace").Parts("db0")["expires"]))
}

// A browser repeats a request whose connection closes during the upload, as it does when an import stops.
func TestBulkJobDoesNotRunTwice(t *testing.T) {
	n := harness.Sigrun.Start(t)
	owner := start(t, n.Addr).owner().unlocked().with("Sigrun-Confirm", n.Addr)
	job := object{"id": "1", "action": "delete", "all": true}
	owner.post("bulk", job).has(http.StatusOK)
	n.Run("SET k v")
	owner.post("bulk", job).has(http.StatusConflict)
	n.Expect(":1", "DBSIZE")
}

func TestFailedImportReportsItsKeys(t *testing.T) {
	n, p := openServer(t)
	n.Run("DEBUG POPULATE 3000 key 5000")
	file := filepath.Join(t.TempDir(), "export")
	_, port, _ := strings.Cut(n.Addr, ":")
	testkit.NoError(t, exec.Command(testkit.SigrunBinary(t), "cli", "-p", port, "--all", "--export", file).Run())
	n.Run("FLUSHALL SYNC")
	n.Run("CONFIG SET value-compression no maxmemory 4mb")
	p.visit("keys").click("Import…").do(chromedp.SetUploadFiles("input[type=file]", []string{file}))
	p.sees("Found 3,000 keys").submit().sees("OOM")
	p.sees(fmt.Sprintf("Imported %d keys.", n.Run("DBSIZE").Int())).lacks("Imported 0 keys")
}
