package cmdline

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// run runs a command line in a directory.
func run(t *testing.T, dir, line string) (stdout, stderr string, status int) {
	t.Helper()
	var out, errs strings.Builder
	cmd := exec.CommandContext(t.Context(), testkit.SigrunBinary(t), strings.Fields(line)...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, &out, &errs
	cmd.Env = append(os.Environ(), "XDG_STATE_HOME="+dir)
	_ = cmd.Run() // the status tells
	return out.String(), errs.String(), cmd.ProcessState.ExitCode()
}

func TestMistakesShowNoSecret(t *testing.T) {
	port := harness.FreePort(t)
	fill := strings.NewReplacer("URL", "redis://:s3cret@127.0.0.1:"+port, "KEY", "AGE-SECRET-KEY-1S3CRET",
		"BACKUP", "backup -p "+port, "CONSOLE", "console -p "+port)
	for _, line := range []string{
		"URL", "s3cret", "-as3cret", "--pass=s3cret", "quorum URL", "help URL", "version s3cret", "completion s3cret",
		"BACKUP store --keep s3cret", "BACKUP store --follow=s3cret", "BACKUP store --every KEY",
		"BACKUP store -pass=s3cret", "BACKUP store -xs3cret", "BACKUP store ---pass=s3cret", "BACKUP store --URL",
		"BACKUP store --name KEY", "BACKUP KEY", "BACKUP store s3cret", "BACKUP store --recipient KEY",
		"backup list store --identity KEY", "restore store --skip-types URL", "restore store --slots KEY",
		"restore store --before URL", "CONSOLE --sso-users URL", "console URL URL", "quorum shards :s3cret@localhost:x",
		"quorum check URL", "cluster up --password= s3cret", "cluster up --port URL", "migrate --check URL",
		"check-config URL",
	} {
		dir := t.TempDir()
		stdout, stderr, status := run(t, dir, fill.Replace(line))
		if status == 0 || stderr == "" || strings.Contains(strings.ToLower(stdout+stderr), "s3cret") {
			t.Errorf("%s: got status %d, want a failure without the secret:\n%s%s", line, status, stdout, stderr)
		}
		if made, _ := os.ReadDir(dir); len(made) > 0 {
			t.Errorf("%s has created %v", line, made)
		}
	}
}

func TestJSON(t *testing.T) {
	from := harness.Sigrun.Start(t, "repl-diskless-sync-delay 0", "repl-timestamps yes")
	to := harness.Sigrun.Start(t)
	from.Run("MSET a 1 b 2")
	dir := t.TempDir()
	testkit.NoError(t, os.WriteFile(filepath.Join(dir, "bad.conf"), []byte("port 1\nprot 2\n"), 0o600))
	follower := harness.StartTool(t, nil, testkit.SigrunBinary(t),
		"backup", dir+"/archive", "-u", from.Addr, "--follow", "--segment-time", "10ms", "--json")
	follower.Await(`{"message":"Following`, 1)
	from.Do("SET", "a b", "3")
	harness.Await(t, "an archived write", func() bool {
		stdout, _, _ := run(t, dir, "backup log archive")
		return strings.Contains(stdout, "SET")
	})

	for _, c := range []struct {
		line   string
		status int
		part   string
	}{
		{"version", 0, `"valkey":"9.1`},
		{"check-config bad.conf", 1, `"line":2`},
		{"backup store -u " + from.Addr, 0, `"keys":3`},
		{"backup list store", 0, `"keys":3`},
		{"backup log archive", 0, `"command":"SET","keys":["\"a b\""]`},
		{"backup verify store", 0, "is good"},
		{"backup verify nothing", 1, "nothing"},
		{"backup --nonsense", 2, "--nonsense"},
		{"migrate verify " + from.Addr + " " + to.Addr, 1, `"step":"verify"`},
		{"restore store --target " + to.Addr, 0, "3 keys"},
		{"migrate shadow --duration 1ms " + from.Addr + " " + to.Addr + "/x", 2, "database"},
		{"quorum status " + from.Addr, 1, "not a member"},
		{"quorum check nothing", 2, "nothing"},
		{"quorum shards", 2, "expected the address"},
		{"quorum up --spare 1", 2, "needs --shards"},
		{"cluster up --shards 0", 2, "1 to 100"},
		{"console -p " + harness.FreePort(t), 1, "connect"},
	} {
		stdout, stderr, status := run(t, dir, c.line+" --json")
		var last struct{ Error string }
		for line := range strings.Lines(stdout) {
			if err := json.Unmarshal([]byte(line), &last); err != nil {
				t.Errorf("%s: %q is not a JSON object: %v", c.line, line, err)
			}
		}
		endsWithError := last.Error != ""
		if status != c.status || stderr != "" || endsWithError != (status != 0) || !strings.Contains(stdout, c.part) {
			t.Errorf("%s: want status %d, %s, and any error in the last line; got %d and:\n%s%s",
				c.line, c.status, c.part, status, stdout, stderr)
		}
	}
}

func TestCompletion(t *testing.T) {
	dir := t.TempDir()
	source := harness.Sigrun.Start(t, "repl-diskless-sync-delay 0")
	if _, stderr, status := run(t, dir, "backup store -u "+source.Addr); status != 0 {
		t.Fatal(stderr)
	}
	backups, err := filepath.Glob(dir + "/store/2*")
	testkit.NoError(t, err)
	for line, want := range map[string]string{
		"ba":                         "backup",
		"backup ver":                 "verify",
		"quorum sh":                  "shards",
		"restore store --id 2":       filepath.Base(backups[0]),
		"restore --skip-types s":     "stream",
		"restore --dir d":            ":16", // only directories
		"migrate --source-sn":        "--source-sni",
		"migrate a b --accept f":     "functions",
		"server --maxmemory-p":       "--maxmemory-policy",
		"quorum up -- --maxmemory-p": "--maxmemory-policy",
		"help CONFIG G":              "GET",
		"help backup l":              "log",
		"help @j":                    "@json",
		"completion z":               "zsh",
	} {
		stdout, _, _ := run(t, dir, "__completeNoDesc "+line)
		if !slices.Contains(strings.Split(stdout, "\n"), want) {
			t.Errorf("%s: want %s among\n%.500s", line, want, stdout)
		}
	}
}
