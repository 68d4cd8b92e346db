package quorum

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
	"sigrun/test/harness/workload"
)

// runTool runs "sigrun quorum", and checks its exit status and a part of its output. It returns all of that.
func runTool(t *testing.T, status int, part string, args ...string) string {
	t.Helper()
	cmd := exec.Command(testkit.SigrunBinary(t), append([]string{"quorum"}, args...)...)
	output, err := cmd.CombinedOutput()
	if !errors.As(err, new(*exec.ExitError)) {
		testkit.NoError(t, err)
	}
	if cmd.ProcessState.ExitCode() != status || !strings.Contains(string(output), part) {
		t.Fatalf("%q: want status %d and %q, got %v and:\n%s", args, status, part, cmd.ProcessState, output)
	}
	return string(output)
}

// loadExport starts the real server with the export of a folder.
func loadExport(t *testing.T, folder string, status int, part string) *harness.Node {
	t.Helper()
	dir := t.TempDir()
	runTool(t, status, part, "export", folder, filepath.Join(dir, "dump.rdb"))
	return harness.Valkey.OrSigrun().Start(t, "dir "+dir)
}

func killAll(g *harness.Group) {
	for _, m := range g.Members {
		m.Kill()
	}
}

// fillAroundSnapshots leaves data in each member's snapshot and in its log, and returns their digest.
func fillAroundSnapshots(t *testing.T, g *harness.Group) string {
	leader := g.Leader()
	workload.New(t).Write(leader.Public)
	converge(g)
	for _, m := range g.Members {
		m.Do("SAVE")
		takeSnapshot(m)
	}
	leader.Do("RPUSH", "after", "the", "snapshot")
	g.Converge()
	return leader.Digest()
}

func TestCheckAndExport(t *testing.T) {
	g := startThree(t, "databases 20")
	m, file := g.Leader(), filepath.Join(t.TempDir(), "dump.rdb")
	fillAroundSnapshots(t, g)
	m.Do("CONFIG", "SET", "timeout", "1234", "masterauth", "a secret")
	m.Do("FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('f', function() return 7 end)")
	m.Do("FT.CREATE", "index", "PREFIX", "1", "doc:", "SCHEMA", "n", "NUMERIC")
	m.Do("EVAL", "redis.call('HSET', 'doc:1', 'n', 1) redis.call('SELECT', 19) redis.call('INCR', 'n')", "0")
	m.Do("SETRANGE", "several entries", "0", strings.Repeat("x", 3<<20))
	// The replay comes after the time at which this key would have expired.
	m.Do("EVAL", "redis.call('SET', 'kept', 'v', 'PX', 1) redis.call('PERSIST', 'kept')", "0")
	digest := m.Digest()
	g.Converge()
	m = g.Followers()[0] // a follower's disk has all that it has applied; the leader's may lag
	runTool(t, 2, "is in use", "export", m.Dir, file)
	killAll(g)

	report := runTool(t, 0, m.Listed+", voter, this one", "check", m.Dir)
	if !strings.Contains(report, `timeout "1234"`) || strings.Contains(report, "a secret") {
		t.Errorf("want the timeout setting and no secret in the report, got:\n%s", report)
	}
	runTool(t, 0, "Wrote", "export", m.Dir, file)
	runTool(t, 2, "exists already", "export", m.Dir, file)
	restored := harness.Sigrun.Start(t, "dir "+filepath.Dir(file), "databases 20")
	restored.Expect("+"+digest, "DEBUG", "DIGEST")
	restored.Expect(":7", "FCALL", "f", "0")
	restored.AwaitReply("FT.SEARCH index @n:[-inf,+inf]", "doc:1")
}

func TestExportOfADamagedFolder(t *testing.T) {
	t.Parallel()
	m := harness.StartGroup(t, harness.Sigrun).Leader()
	for _, key := range []string{"before", "the damaged one", "after"} {
		m.Do("SET", key, "v")
	}
	m.Shutdown()
	segments, err := filepath.Glob(filepath.Join(m.Dir, "quorum", "segment-*.wal"))
	testkit.NoError(t, err)
	content, err := os.ReadFile(segments[0])
	testkit.NoError(t, err)
	content[strings.Index(string(content), "the damaged one")] ^= 1
	testkit.NoError(t, os.WriteFile(segments[0], content, 0o600))

	runTool(t, 1, "is damaged at offset", "check", m.Dir)
	runTool(t, 2, "cannot be changed", "move", m.Dir, m.Listed+"=elsewhere:1")
	loadExport(t, m.Dir, 1, "are missing").Expect("*1\r\n$6\r\nbefore", "KEYS", "*")
	flipByte(t, m, "snapshot-*.rdb")
	runTool(t, 2, "no intact snapshot", "export", m.Dir, filepath.Join(t.TempDir(), "dump.rdb"))
}

// relocated returns a group with the directories of g at other addresses, and the arguments of move for that.
func relocated(t *testing.T, g *harness.Group) (moved *harness.Group, moves []string) {
	moved = harness.PlanGroup(t, harness.Sigrun, harness.Sigrun, harness.Sigrun)
	for i, m := range moved.Members {
		m.Dir = g.Members[i].Dir
		moves = append(moves, g.Members[i].Listed+"="+m.Listed)
	}
	return moved, moves
}

func TestAllAddressesChange(t *testing.T) {
	g := startThree(t)
	g.Followers()[1].Kill() // leaves this follower with a shorter log and only the first snapshot
	leader := g.Leader()
	leader.Do("SET", "k", "v")
	takeSnapshot(leader)
	leader.Do("RPUSH", "after", "the", "snapshot")
	digest := leader.Digest()
	killAll(g)

	moved, moves := relocated(t, g)
	program := testkit.Program{Name: "Sigrun", Command: harness.Sigrun.Command(t), Dir: leader.Dir}
	settings := harness.Options(t, "quorum-members "+moved.List(), "quorum-secret "+harness.GroupSecret)
	if s, err := program.TryStart(t, settings...); err == nil || !strings.Contains(s.Log(), "sigrun quorum move") {
		t.Fatalf("the start returned %v, want a failure that suggests sigrun quorum move:\n%s", err, s.Log())
	}
	for _, m := range slices.Backward(moved.Members) {
		runTool(t, 0, "Changed", append([]string{"move", m.Dir}, moves...)...)
		runTool(t, 0, "already", append([]string{"move", m.Dir}, moves...)...)
		m.Start()
	}
	moved.Settle()
	restartAll(moved)
	moved.Converge()
	moved.Leader().Expect("+"+digest, "DEBUG", "DIGEST")
	moved.Leader().ExpectNumber("quorum_voters", 3)
}

func TestResetOneMemberAfterTheOther(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t)
	first, rest := g.Members[0], g.Members[1:]
	first.Do("CONFIG", "SET", "timeout", "1234")
	first.Do("ACL", "SETUSER", "mistake", "on")
	first.Do("SET", "k", "v")
	g.Converge()
	takeSnapshot(rest[0]) // the others have those values in their logs
	first.Do("CONFIG", "SET", "requirepass", "mistyped")
	for _, m := range rest {
		m.Process.WaitLog(`The group's rules for the user "default"`)
	}
	killAll(g)
	runTool(t, 2, "is not shared", "reset", first.Dir, "maxmemory")
	reset := func(m *harness.Member) {
		runTool(t, 0, "Reset", "reset", m.Dir, "requirepass", "--user", "mistake")
		m.Restart()
	}

	reset(first)
	for _, m := range rest {
		m.Restart()
	}
	first.AwaitReply("INFO quorum", "Make the same changes on every member")
	rest[0].Public.Reconnects = true
	harness.Await(t, "a write to the other two", func() bool {
		return rest[0].Public.Shows("AUTH mistyped", "+OK") && rest[0].Public.Shows("SET meanwhile v", "+OK")
	})

	for _, m := range rest {
		m.Kill()
		reset(m)
	}
	g.Settle()
	restartAll(g)
	g.Converge()
	for _, m := range g.Members {
		m.Expect(":2", "EXISTS", "k", "meanwhile")
		m.Expect("*1\r\n$7\r\ndefault", "ACL", "USERS")
		m.AwaitReply("CONFIG GET timeout", "1234")
	}
}
