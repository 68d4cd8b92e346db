package migrate

import (
	"encoding/json"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/internal/tools/migrate"
)

// runMigrate runs the command. Every password in these tests contains "s3cret".
func runMigrate(t *testing.T, status int, input string, args ...string) string {
	t.Helper()
	cmd := exec.Command(testkit.SigrunBinary(t), append(append([]string{"migrate"}, args...), "--max-pause", patience.String())...)
	cmd.Env = append(os.Environ(), "XDG_STATE_HOME="+t.TempDir())
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != status || strings.Contains(string(out), "s3cret") {
		t.Fatalf("%q: %v, want status %d and no password:\n%s", args, err, status, out)
	}
	return string(out)
}

func TestCommandWithPasswords(t *testing.T) {
	from, to := valkey(t), sigrun(t)
	do(t, from, "SET k v; ACL SETUSER mover on >s3cret/@ ~* &* +@all; ACL SETUSER default off")
	do(t, to, "CONFIG SET requirepass s3cret2")
	t.Setenv("SIGRUN_TARGET_PASSWORD", "s3cret2")
	source := "redis://mover:s3cret%2F%40@" + from.Addr

	contains(t, runMigrate(t, 2, "", "redis://mover:s3cret@"+from.Addr, to.Addr), "WRONGPASS")
	runMigrate(t, 0, "", "--check", "--yes", source, to.Addr)
	runMigrate(t, 1, "", "verify", source, to.Addr)
	runMigrate(t, 3, "", source, to.Addr)
	runMigrate(t, 0, "", "verify", source, to.Addr)
	contains(t, runMigrate(t, 0, "y\n", source, to.Addr, "--no-cut-over"), "still in charge")
	contains(t, runMigrate(t, 0, "y\n", source, to.Addr), "roles were swapped")
	var last migrate.Event
	for line := range strings.Lines(runMigrate(t, 0, "", "--json", "--yes", "s3cret2@"+to.Addr, source)) {
		testkit.NoError(t, json.Unmarshal([]byte(line), &last))
	}
	contains(t, last.Message, from.Addr+" is the primary")
}

func TestMistakesShowNoPassword(t *testing.T) {
	for _, args := range []string{
		"redis://u:s3cret%zz@h h", "redis://u:s3cret/x@h h", "redis://s3cret#x@h h", "redis://s3cret/x@h h", "redis://u:s3cret h",
		"http://:s3cret@h h", "redis://:s3cret@h/3 h", "--sample redis://:s3cret@h h", "redis://:s3cret@h", "--password=s3cret h h",
	} {
		contains(t, runMigrate(t, 2, "", strings.Fields(args)...), "--help")
	}
	noAuth := valkey(t, "--rename-command", "AUTH", "LOGIN")
	contains(t, runMigrate(t, 2, "", ":s3cret@"+noAuth.Addr, noAuth.Addr), "unknown command")
}

func TestCommandWithTLS(t *testing.T) {
	authority, dir := testkit.NewAuthority(t, testkit.Cert{Name: "authority"}), t.TempDir()
	file := func(name string, data []byte) string {
		path := filepath.Join(dir, name)
		testkit.NoError(t, os.WriteFile(path, data, 0o600))
		return path
	}
	certPEM, keyPEM := authority.Issue(testkit.Cert{Name: "node"})
	ca, cert, key := file("ca", authority.PEM), file("cert", certPEM), file("key", keyPEM)
	var servers []*testkit.Server
	urls, flags := []string{}, []string{"--yes"}
	for _, side := range []string{"--source", "--target"} {
		addr := unusedAddr(t)
		_, port, _ := net.SplitHostPort(addr)
		servers = append(servers, sigrun(t, "--tls-port", port, "--tls-ca-cert-file", ca, "--tls-cert-file", cert, "--tls-key-file", key))
		urls, flags = append(urls, "rediss://"+addr), append(flags, side+"-cacert", ca, side+"-cert", cert, side+"-key", key)
	}
	contains(t, runMigrate(t, 2, "", urls...), "certificate")
	w := write(t, servers[0], "n")
	runMigrate(t, 0, "", append(flags, urls...)...)
	w.requireAll(t, servers[1])
	inCharge(t, servers[1])
}
