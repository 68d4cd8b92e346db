package migrate

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// These tests are about what a run knows of earlier ones.

// remembering returns a function that runs a command line, with the same state files each time.
func remembering(t *testing.T) func(status int, format string, args ...any) string {
	state := t.TempDir()
	return func(status int, format string, args ...any) string {
		t.Helper()
		return runWithState(t, state, status, "", strings.Fields(fmt.Sprintf(format, args...))...)
	}
}

func TestEachDatabaseHasItsOwnCutOver(t *testing.T) {
	t.Parallel()
	from, to, run := configured(t, oldKind), configured(t, harness.Sigrun), remembering(t)
	do(t, from, "SELECT 1; SET order new; SELECT 2; SET page old")
	run(0, "%s/1 %s/1 --writers-stopped --yes", from.Addr, to.Addr)
	do(t, to, "SELECT 1; SET order paid")
	contains(t, run(2, "%s/2 %s/2 --yes", from.Addr, to.Addr),
		"The source is in charge", "the target "+to.Addr+" has not taken over\n")
	run(0, "%s/2 %s/2 --no-cut-over", from.Addr, to.Addr)

	for _, source := range []string{from.Addr, "localhost:" + from.Port} {
		output := run(2, "%s/1 localhost:%s/1 --writers-stopped --yes --replace", source, to.Port)
		contains(t, output, "has taken over from the source before", "its keys in database 1")
	}
	if got := do(t, to, "SELECT 1; GET order").Text; got != "paid" {
		t.Errorf("the order is %s", got)
	}
}

func TestExcludedKeysAreNeitherDeletedNorForgotten(t *testing.T) {
	t.Parallel()
	from, to, run := configured(t, oldKind), configured(t, harness.Sigrun), remembering(t)
	do(t, from, "MSET a new keep:1 new")
	do(t, to, "MSET a old keep:2 old")
	run(0, "%s %s --exclude keep:* --replace --yes", from.Addr, to.Addr)
	to.Expect(":2", "EXISTS", "a", "keep:1", "keep:2")
	contains(t, run(0, "%s %s --exclude keep:* --yes", from.Addr, to.Addr), "Nothing to do")
	contains(t, run(2, "%s %s --yes", from.Addr, to.Addr), "has already handed over")
}

func TestRerunNoticesATargetThatHasRestarted(t *testing.T) {
	t.Parallel()
	from, to, run := configured(t, oldKind, `save ""`), configured(t, harness.Sigrun, `save ""`), remembering(t)
	do(t, from, "SET order 1")
	run(0, "%s %s --scan --yes", from.Addr, to.Addr)
	to.Kill()
	to.Restart()
	do(t, to, "SET session 1")
	contains(t, run(3, "%s %s --scan --yes", from.Addr, to.Addr), `--accept "lost-writes"`)
}

func TestReplaceSparesTheLastCopy(t *testing.T) {
	t.Parallel()
	from, to, run := configured(t, oldKind), configured(t, harness.Sigrun), remembering(t)
	do(t, from, "SET saved 1; SAVE; SET unsaved 1")
	run(0, "%s %s --scan --no-cut-over", from.Addr, to.Addr)
	from.Kill()
	from.Restart()
	from.AwaitReply("DBSIZE", ":1")
	contains(t, run(2, "%s %s --replace --yes", from.Addr, to.Addr), `--accept "lost-writes"`)
	to.Expect(":2", "DBSIZE")
	run(0, "%s %s --replace --yes --accept lost-writes", from.Addr, to.Addr)
}

func TestVerifyOfNoKeysDecidesNothing(t *testing.T) {
	t.Parallel()
	from, to := configured(t, harness.Sigrun), configured(t, harness.Sigrun)
	do(t, from, "SET shop:1 v")
	contains(t, runMigrate(t, 3, "", "verify", from.Addr, to.Addr, "--match", "shpo:*"), "neither side has keys")
}

func TestCutOverOfAnEarlierReleaseIsRemembered(t *testing.T) {
	t.Parallel()
	from, to, state := configured(t, harness.Sigrun), configured(t, harness.Sigrun), t.TempDir()
	do(t, from, "SET order new")
	do(t, to, "SET order paid")
	name := sha256.Sum256([]byte(min(from.Addr, to.Addr) + " " + max(from.Addr, to.Addr)))
	path := filepath.Join(state, "sigrun", "migrate", fmt.Sprintf("cut-over-%x.json", name[:16]))
	content := fmt.Appendf(nil, `{"From":%q,"To":%q}`, from.Info("server")["run_id"], to.Info("server")["run_id"])
	testkit.NoError(t, errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, content, 0o600)))
	output := runWithState(t, state, 2, "", from.Addr, to.Addr, "--replace", "--yes")
	contains(t, output, "has taken over from the source before")
}
