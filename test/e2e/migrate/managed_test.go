package migrate

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// managed starts a stand-in for a service that neither replicates, nor has settings, nor lists its keys in INFO.
func managed(t *testing.T) (server *harness.Node, addr string) {
	server = sigrun(t, `rename-command PSYNC ""`, `rename-command CONFIG ""`, `rename-command REPLICAOF ""`)
	return server, harness.NewTerseProxy(t, server.Addr).Addr
}

const threeHundredKeys = `EVAL "for i = 1, 299 do redis.call('SET', i, i) end" 0; SELECT 2; SET other 1`

func TestSourceWithoutKeyspaceInItsInfo(t *testing.T) {
	t.Parallel()
	source, addr := managed(t)
	do(t, source, threeHundredKeys)
	target := sigrun(t)
	contains(t, runMigrate(t, 1, "", "verify", addr, target.Addr), "300 different")

	runMigrate(t, 0, "", addr, target.Addr, "--yes", "--writers-stopped",
		"--accept", "commands,hidden-settings")
	contains(t, runMigrate(t, 0, "", "verify", source.Addr, target.Addr), "Compared 300 keys")
}

func TestTargetWithoutKeyspaceInItsInfoIsNotEmpty(t *testing.T) {
	t.Parallel()
	source := sigrun(t)
	do(t, source, threeHundredKeys)
	target, addr := managed(t)
	do(t, target, "SELECT 2; SET other mine")
	contains(t, runMigrate(t, 2, "", source.Addr, addr, "--yes"), "The target is not empty")
	if got := do(t, target, "SELECT 2; GET other").Text; got != "mine" {
		t.Errorf("the target's own key is %q, want mine", got)
	}
}

func TestServerThatHidesItsKeysIsRefused(t *testing.T) {
	t.Parallel()
	source, addr := managed(t)
	do(t, source, threeHundredKeys+"; ACL SETUSER default -dbsize")
	contains(t, runMigrate(t, 2, "", "verify", addr, sigrun(t).Addr), "cannot tell which keys")
}

// The tokens of IAM expire, and something else keeps a fresh one in the file.
func TestPasswordIsReplacedInItsFile(t *testing.T) {
	t.Parallel()
	source, target := sigrun(t), sigrun(t)
	fill(t, source)
	file := filepath.Join(t.TempDir(), "token")
	admin := source.Dial()
	issue := func(token string) {
		_, refusal := admin.TryDo("ACL", "SETUSER", "mover", "on", "resetpass", ">"+token, "~*", "&*", "+@all")
		if err := errors.Join(refusal, os.WriteFile(file, []byte(token+"\n"), 0o600)); err != nil {
			t.Error(err)
		}
	}
	issue("first")
	renew := sync.OnceFunc(func() { issue("second") })
	addr := intercept(t, target, func(request []byte) bool {
		if bytes.Contains(request, []byte("RESTORE")) {
			renew()
		}
		return true
	})

	env := []string{"SIGRUN_SOURCE_PASSWORD_FILE=" + file, "XDG_STATE_HOME=" + t.TempDir()}
	harness.StartTool(t, env, testkit.SigrunBinary(t), "migrate", "--source-user", "mover", source.Addr, addr,
		"--no-way-back", "--yes", "--drain", "0", "--max-pause", "1m").ExpectExit(0, "is the primary")
}
