package migrate

import (
	"encoding/json"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// runMigrate runs the command. Every password in these tests contains "s3cret".
func runMigrate(t *testing.T, status int, input string, args ...string) string {
	t.Helper()
	return runWithState(t, t.TempDir(), status, input, args...)
}

func runWithState(t *testing.T, state string, status int, input string, args ...string) string {
	t.Helper()
	args = slices.Concat([]string{"migrate"}, args, []string{"--max-pause", waitLimit.String()})
	if !slices.Contains(args, "verify") { // the tests keep their connections to the source
		args = append(args, "--drain", "0")
	}
	cmd := exec.Command(testkit.SigrunBinary(t), args...)
	cmd.Env = append(os.Environ(), "XDG_STATE_HOME="+state)
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != status || strings.Contains(string(out), "s3cret") {
		t.Fatalf("%q: %v, want status %d and no password:\n%s", args, err, status, out)
	}
	return string(out)
}

func TestCommandWithPasswords(t *testing.T) {
	from, to := peer(t), sigrun(t)
	do(t, from, "SET k v; ACL SETUSER mover on >s3cret/@ ~* &* +@all; ACL SETUSER default off")
	do(t, to, "CONFIG SET requirepass s3cret2")
	t.Setenv("SIGRUN_TARGET_PASSWORD", "s3cret2")
	source := "redis://mover:s3cret%2F%40@" + from.Addr

	contains(t, runMigrate(t, 2, "", "redis://mover:s3cret@"+from.Addr, to.Addr), "WRONGPASS")
	runMigrate(t, 0, "", "--check", "--yes", source, to.Addr)
	runMigrate(t, 1, "", "verify", source, to.Addr)
	runMigrate(t, 3, "", source, to.Addr)
	runMigrate(t, 0, "", "verify", source, to.Addr)
	contains(t, runMigrate(t, 0, "y\n", source, to.Addr, "--no-cut-over"), "still the primary")
	contains(t, runMigrate(t, 0, "y\n", source, to.Addr), "roles were swapped")
	var last struct{ Message string }
	for line := range strings.Lines(runMigrate(t, 0, "", "--json", "--yes", "s3cret2@"+to.Addr, source)) {
		testkit.NoError(t, json.Unmarshal([]byte(line), &last))
	}
	contains(t, last.Message, from.Addr+" is the primary")
}

func TestMistakesShowNoPassword(t *testing.T) {
	t.Parallel()
	for _, args := range []string{
		"redis://u:s3cret%zz@h h", "redis://u:s3cret/x@h h", "redis://s3cret#x@h h", "redis://s3cret/x@h h",
		"redis://u:s3cret h", "http://:s3cret@h h", "redis://:s3cret@h/x h", "--sample redis://:s3cret@h h",
		"redis://:s3cret@h", "--password=s3cret h h",
	} {
		contains(t, runMigrate(t, 2, "", strings.Fields(args)...), "--help")
	}
	noAuth := peer(t, "rename-command AUTH LOGIN", "rename-command HELLO HI")
	contains(t, runMigrate(t, 2, "", ":s3cret@"+noAuth.Addr, noAuth.Addr), "unknown command")
}

func TestCommandWithTLS(t *testing.T) {
	t.Parallel()
	files := harness.NewTLSFiles(t)
	var servers []*harness.Node
	var urls []string
	flags := []string{"--yes"}
	for _, side := range []string{"--source", "--target"} {
		port := harness.FreePort(t)
		servers = append(servers, sigrun(t, append(files.Settings(), "tls-port "+port)...))
		urls = append(urls, "rediss://"+net.JoinHostPort(harness.Host, port))
		flags = append(flags, side+"-cacert", files.CA, side+"-cert", files.Cert, side+"-key", files.Key)
	}
	contains(t, runMigrate(t, 2, "", urls...), "certificate")
	w := write(t, servers[0], "n")
	runMigrate(t, 0, "", append(flags, urls...)...)
	w.requireAll(t, servers[1])
	inCharge(t, servers[1])
}
