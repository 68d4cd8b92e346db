package cli_test

import (
	"os"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/internal/tools/cli/clitest"
	"sigrun/test/harness"
)

// expectBulk runs the cli in a script that answers "y", and checks its exit status and a part of its output.
func expectBulk(t *testing.T, n *harness.Node, args string, status int, text string) clitest.Result {
	t.Helper()
	got := clitest.Run(t, n.Process.Port, clitest.Call{Args: args, Stdin: "y\n"})
	if got.Status != status || !strings.Contains(got.Stdout+got.Stderr, text) {
		t.Errorf("%s: got %.1000s\nwant status %d and %q", args, got, status, text)
	}
	return got
}

func TestBulkOperations(t *testing.T) {
	n := harness.Sigrun.Start(t)
	t.Chdir(t.TempDir())
	n.Run("SET other v")
	n.Run("DEBUG POPULATE 1000 user")
	digest := n.Digest()
	expectBulk(t, n, "--export users --prefix user:", 0, "Exported 1,000 keys.")
	piped := expectBulk(t, n, "--export - --prefix user:", 0, "Exported 1,000 keys.").Stdout
	expectBulk(t, n, "--delete --folder user:{n} --yes", 0, "Deleted 1,000 keys.")
	expectBulk(t, n, "--export users --prefix user:", 1, "already exists")

	testkit.NoError(t, os.WriteFile("cut", []byte(piped[:len(piped)-100]), 0o600))
	expectBulk(t, n, "--import cut --yes", 1, "incomplete")
	n.Expect(":1\r\n", "DBSIZE")
	n.Run("SET user:7 changed")
	expectBulk(t, n, "--import users --yes", 0,
		"Imported 999 keys.\nSkipped 1 key (already in the database):\n  \"user:7\"")
	expectBulk(t, n, "--import users --pattern *:7 --replace --yes", 0, "Imported 1 key.")
	if n.Digest() != digest {
		t.Error("the import has not restored the data")
	}

	expectBulk(t, n, "--expire 5000 --prefix other --yes", 0, "Set the TTL of 1 key.")
	expectBulk(t, n, "--expire 9000 --no-ttl --type string --min-memory 1 --yes", 0, "Set the TTL of 1,000 keys.")
	if ttl := n.Run("TTL other").Int(); ttl < 4000 || ttl > 5000 {
		t.Errorf("TTL = %d, want 4000 to 5000", ttl)
	}
	expectBulk(t, n, "-n 1 --delete --all --yes", 0, "Found 0 keys.")
}

func TestBulkMistakesChangeNothing(t *testing.T) {
	n := harness.Sigrun.Start(t)
	n.Run("SET k v")
	expectBulk(t, n, "--delete --all --yes --dry-run", 0, "Found 1 key:")
	expectBulk(t, n, "--delete --all", 1, "add --yes")
	for args, text := range map[string]string{
		`--delete`:                               "every key",
		`--delete --no-ttl --prefix ""`:          "needs a value",
		`--delete --prefix --dry-run`:            "needs a value",
		`--delete --no-ttl --pattern ""`:         "needs a value",
		`--delete --no-ttl --pattern *`:          "matches every key",
		`--delete --no-ttl --min-memory mb`:      "needs a size",
		`--delete --prefix a --prefix k`:         "only once",
		`--delete --all -n x3`:                   "database number",
		`--delete --pattern k more`:              "unexpected argument",
		`--delete --export file --all`:           "exactly one",
		`--dry-run DEL k`:                        "exactly one",
		`--expire 0 --all`:                       "positive",
		`--expire 1h --all`:                      "positive",
		`--delete --all -i --dry-run`:            "needs a value",
		`--delete --all -a --dry-run`:            "needs a value",
		`--delete --pattern a --pattern k`:       "only once",
		`--delete --all --scan`:                  "cannot be combined",
		`--delete --all -u redis://127.0.0.1/x3`: "database number",
		`--import -`:                             "regular file",
	} {
		expectBulk(t, n, "--yes "+args, 1, text)
	}
	n.Expect(":-1", "TTL", "k")
}

func TestBulkExportFailsIfKeysAreUnreadable(t *testing.T) {
	n := harness.Sigrun.Start(t)
	n.Run("MSET own v secret v")
	n.Run("ACL SETUSER app on >pw +@all ~own")
	expectBulk(t, n, "--user app -a pw --export - --prefix own", 0, "Exported 1 key.")
	expectBulk(t, n, "--user app -a pw --export - --all", 1, "may not read")
	expectBulk(t, n, "--user app -a pw --delete --all --yes", 1, "nothing was changed")
	n.Expect(":2", "DBSIZE")
}
