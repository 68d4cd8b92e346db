package main

import (
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/rng"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
	"sigrun/internal/tools/shared/report"
)

// tool is a binary under the name of one of its tools.
type tool struct{ path string }

// called makes a link to a binary.
func called(t *testing.T, binary, name string) tool {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	testkit.NoError(t, os.Symlink(binary, path))
	return tool{path}
}

// run returns what the tool says in a folder, and its exit status.
func (c tool) run(t *testing.T, dir string, args ...string) (stdout, stderr string, status int) {
	t.Helper()
	var out, errs bytes.Buffer
	cmd := exec.Command(c.path, args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, &out, &errs
	err := cmd.Run()
	if exit := (*exec.ExitError)(nil); err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	return out.String(), errs.String(), cmd.ProcessState.ExitCode()
}

// fill stores values of all types, small and large ones.
func fill(c *testkit.Client) {
	c.MustDo("SET", "text", strings.Repeat("ab", 3000))
	c.MustDo("SET", "number", "12345", "PX", "100000000")
	for _, n := range []int{3, 700} {
		batch := make([][]string, 0, 4*n)
		for i := range n {
			field, name := fmt.Sprint("field:", i), fmt.Sprint(":", n)
			batch = append(batch,
				[]string{"RPUSH", "list" + name, field},
				[]string{"SADD", "set" + name, field},
				[]string{"SADD", "ints" + name, fmt.Sprint(i)},
				[]string{"HSET", "hash" + name, field, name},
				[]string{"XADD", "stream" + name, fmt.Sprint(i + 1), "a", field, "b", "c"})
		}
		c.Pipeline(batch...)
	}
	for i := range 300 { // in skip lists, for the peer counts the scores in small ones as elements
		c.MustDo("ZADD", "zset", fmt.Sprint(float64(i)/4), fmt.Sprint("m", i))
	}
	c.MustDo("HPEXPIRE", "hash:700", "100000000", "FIELDS", "1", "field:0")
	c.MustDo("XGROUP", "CREATE", "stream:3", "g", "0")
	c.MustDo("XREADGROUP", "GROUP", "g", "c", "STREAMS", "stream:3", ">")
	c.MustDo("SELECT", "3")
	c.MustDo("SADD", "other", "x", "y")
}

var logLine = regexp.MustCompile(`(?m)^\d+:[MC] \d\d \w+ .*\n`)

// TestCheckRDB compares the tool with the real one: on a file, with figures, and on
// the same file with a byte changed or cut off somewhere.
func TestCheckRDB(t *testing.T) {
	peer := testkit.StartPeer(t)
	c := peer.Dial(t)
	fill(c)
	c.MustDo("SAVE")
	dir := t.TempDir()
	file, err := os.ReadFile(filepath.Join(peer.Dir, "dump.rdb"))
	testkit.NoError(t, err)
	theirs := called(t, testkit.PeerBinary(t), "valkey-check-rdb")
	ours := called(t, testkit.SigrunBinary(t), "redis-check-rdb")
	both := func(content []byte, args ...string) (got, want string, same bool) {
		testkit.NoError(t, os.WriteFile(filepath.Join(dir, "f"), content, 0o600))
		want, _, status := theirs.run(t, dir, args...)
		got, _, ourStatus := ours.run(t, dir, args...)
		return got, logLine.ReplaceAllString(want, ""), ourStatus == status
	}
	for _, args := range [][]string{
		{"f"}, {"f", "--stats"}, {"f", "--stats", "--format", "csv"}, {"f", "--format", "info", "--stats"},
		{"f", "--format", "table"}, {"missing"}, {}, {"f", "--stats", "--format"}, {"f", "--bogus"},
	} {
		if got, want, same := both(file, args...); got != want || !same {
			t.Errorf("%q\n%s\nwant\n%s", args, got, want)
		}
	}
	const seed = 1
	random := rng.New(seed)
	for range 60 {
		damaged, at := bytes.Clone(file), random.Uint64n(uint64(len(file)))
		if random.Uint64n(4) == 0 {
			damaged = damaged[:at]
		} else {
			damaged[at] ^= byte(1 + random.Uint64n(255))
		}
		const told = "--- RDB ERROR DETECTED ---\n" // in which words, and how early, may differ
		got, want, same := both(damaged, "f")
		if !same || !strings.Contains(got, told) || !strings.Contains(want, told) {
			t.Fatalf("seed %d, byte %d\n%s\nwant\n%s", seed, at, got, want)
		}
	}
}

// TestCheckRDBOutput checks --output and --format json.
func TestCheckRDBOutput(t *testing.T) {
	s := testkit.StartSigrun(t)
	s.Do("SET", "k", "v")
	s.Do("SAVE")
	ours := called(t, testkit.SigrunBinary(t), "valkey-check-rdb")
	args := strings.Fields("dump.rdb --stats --format csv --output figures --biggest 1")
	report, _, status := ours.run(t, s.Dir, args...)
	figures, err := os.ReadFile(filepath.Join(s.Dir, "figures"))
	complete := strings.HasSuffix(string(figures), "biggest.1,0,string,2,1,\"k\",,\n")
	if err != nil || status != 0 || strings.Contains(report, "db.0") || !complete {
		t.Errorf("status %d, error %v, want 0 and statistics only in the file\nstdout: %s\nfile: %s",
			status, err, report, figures)
	}
	_, errs, status := ours.run(t, s.Dir, "dump.rdb", "--stats", "--output", "no/folder")
	if status != 1 || errs != "Cannot open output file: 'no/folder': No such file or directory\n" {
		t.Errorf("got status %d and %q, want 1 and Cannot open output file", status, errs)
	}
	document, _, status := ours.run(t, s.Dir, "dump.rdb", "--format", "json")
	if status != 0 || !strings.HasPrefix(document, "{\n  \"file\": \"dump.rdb\",\n  \"ok\": true,") {
		t.Errorf("status %d, want 0 and a JSON report with ok = true; got\n%s", status, document)
	}
	_, errs, status = ours.run(t, s.Dir, "missing")
	if status != 1 || errs != "Cannot open file missing: No such file or directory\n" {
		t.Errorf("got status %d and %q, want 1 and Cannot open file", status, errs)
	}
}

func TestCheckRDBKeepsKeysText(t *testing.T) {
	s := testkit.StartSigrun(t)
	keys := []string{`cart:{"id":1,"size":2}`, "=1+1", "é\n\xff"}
	for i, key := range keys {
		s.Do("SET", key, "abc"[i:])
	}
	s.Do("SAVE")
	ours := called(t, testkit.SigrunBinary(t), "valkey-check-rdb")
	for _, args := range []string{"--biggest 3 --format csv", "--stats --biggest 3 --format csv"} {
		out, _, _ := ours.run(t, s.Dir, strings.Fields("dump.rdb "+args)...)
		rows, err := csv.NewReader(strings.NewReader(out)).ReadAll()
		var got []string
		for _, row := range rows {
			if strings.HasPrefix(row[0], "biggest") {
				got = append(got, row[5])
			}
		}
		if want := []string{keys[0], "'=1+1", keys[2]}; !slices.Equal(got, want) {
			t.Errorf("%s: got %q and %v, want %q in\n%s", args, got, err, want, out)
		}
	}
	ours.expect(t, s.Dir, "dump.rdb --format json", 0, `"key_base64": "w6kK/w=="`)
}

func TestToolsWritePrivateFiles(t *testing.T) {
	s, dir := testkit.StartSigrun(t, "--repl-diskless-sync-delay", "0"), t.TempDir()
	s.Do("SET", "k", "v")
	port := " -p " + strconv.Itoa(s.Port)
	for _, args := range []string{
		"cli --rdb dump.rdb" + port, "cli --all --export export" + port, "backup backups" + port,
		"restore backups --dir restored", "check-rdb dump.rdb --stats --output figures",
	} {
		called(t, testkit.SigrunBinary(t), "sigrun").expect(t, dir, args, 0, "")
	}
	testkit.NoError(t, filepath.Walk(dir, func(path string, info os.FileInfo, err error) error {
		if err == nil && path != dir && info.Mode().Perm()&0o077 != 0 && runtime.GOOS != "windows" {
			t.Errorf("%s has the mode %v, want it private", path, info.Mode())
		}
		return err
	}))
}

// expect runs the tool, and checks its exit status and that one of its outputs contains text.
func (c tool) expect(t *testing.T, dir, args string, wantStatus int, text string) {
	t.Helper()
	stdout, stderr, status := c.run(t, dir, strings.Fields(args)...)
	if status != wantStatus || !strings.Contains(stdout+stderr, text) {
		t.Errorf("%s: status %d, want %d and %q in\n%s%s", args, status, wantStatus, text, stdout, stderr)
	}
}

func TestUsageAndVersions(t *testing.T) {
	sigrun := tool{testkit.SigrunBinary(t)}
	for _, c := range []struct {
		args   string
		status int
		text   string
	}{
		{"", 2, "server, cli"},
		{"--help", 0, "Usage: sigrun COMMAND"},
		{"-v", 0, "Sigrun v=9.1."},
		{"server --version", 0, "Valkey server v=9.1."},
		{"sentinel -h", 0, "sentinel FILE [--name value]"},
		{"cli --version", 0, "valkey-cli 9.1."},
		{"benchmark --version", 0, "valkey-benchmark 9.1."},
		{"cluster up --help", 0, "cluster up [OPTION]"},
		{"quorum up --help", 0, "quorum up [OPTION]"},
		{"quorum export -h", 0, "quorum export DIR FILE"},
		{"quorum down", 2, "up, status, shards, check"},
		{"cluster down", 2, "Choose from up"},
		{"cluster up now", 2, "unexpected argument"},
		{"check-rdb -v", 0, "valkey-check-rdb v=9.1."},
		{"check-rdb f --biggest -1", 1, "Usage:"},
		{"check-aof -v", 0, "valkey-check-aof v=9.1."},
		{"check-aof", 1, "Usage:"},
		{"check-aof --truncate-to-timestamp soon f", 1, "Invalid timestamp"},
		{"entrypoint no-such-program", 127, "no-such-program"},
		{"migrate --help", 0, "SOURCE TARGET"},
		{"migrate a", 2, "expected two URLs"},
	} {
		sigrun.expect(t, "", c.args, c.status, c.text)
	}
}

func TestCheckAOF(t *testing.T) {
	sigrun := tool{testkit.SigrunBinary(t)}
	dir := t.TempDir()
	path := filepath.Join(dir, "f.aof")
	first := "#TS:100\r\n" + string(testkit.AppendCommand(nil, "SET", "k", "1"))
	whole := first + "#TS:200\r\n" + string(testkit.AppendCommand(nil, "SET", "k", "2"))
	expectContent := func(want string) {
		t.Helper()
		if got, err := os.ReadFile(path); err != nil || string(got) != want {
			t.Fatalf("the file holds %q (error %v), want %q", got, err, want)
		}
	}

	cutOff := whole + "*3\r\n$3\r\nSE"
	testkit.NoError(t, os.WriteFile(path, []byte(cutOff), 0o600))
	sigrun.expect(t, dir, "check-aof f.aof", 1, "Use the --fix option")
	sigrun.expect(t, dir, "check-aof --fix f.aof", 1, "Aborting") // nobody answers the question
	expectContent(cutOff)

	fix := exec.Command(sigrun.path, "check-aof", "--fix", path)
	fix.Stdin = strings.NewReader("Y\n")
	testkit.NoError(t, fix.Run())
	expectContent(whole)
	sigrun.expect(t, dir, "check-aof f.aof", 0, "is valid")
	sigrun.expect(t, dir, "check-aof --truncate-to-timestamp 150 f.aof", 0, "")
	expectContent(first)
}

// TestProgress checks that a file reports how far it has been read, but only when a report is due.
func TestProgress(t *testing.T) {
	var out strings.Builder
	fs, now := vfs.NewMem(), clock.NewManual(0)
	f, err := vfs.Create(fs, "dump.rdb", 0o600)
	testkit.NoError(t, err)
	_, err = f.Write(make([]byte, 400))
	testkit.NoError(t, err)
	in, err := vfs.Open(progressFS{fs, report.Printer{Err: &out, Clock: now}}, "dump.rdb")
	testkit.NoError(t, err)
	read := func(due bool) {
		if due {
			now.Advance(2 * time.Second)
		}
		_, err := in.Read(make([]byte, 100))
		testkit.NoError(t, err)
	}
	read(false)
	read(true)
	read(false)
	if want := "dump.rdb: 200 B of 400 B, 100 B/s, 2s left\n"; out.String() != want {
		t.Errorf("progress output = %q, want %q", out.String(), want)
	}
}
