package quorum

import (
	"os/exec"
	"regexp"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// awaitStatus waits until quorum status ends with a status, and prints a match for the pattern.
func awaitStatus(t *testing.T, addr string, status int, pattern string) {
	t.Helper()
	harness.Await(t, "a status with "+pattern, func() bool {
		cmd := exec.CommandContext(t.Context(), testkit.SigrunBinary(t), "quorum", "status", addr)
		output, _ := cmd.CombinedOutput()
		return cmd.ProcessState.ExitCode() == status && regexp.MustCompile(pattern).Match(output)
	})
}

func TestStatus(t *testing.T) {
	g := startThree(t)
	leader, followers := g.Leader().Public.Addr, g.Followers()
	awaitStatus(t, followers[0].Public.Addr, 0, leader+` +leader +0 B +Sigrun \d(.|\n)*The group is healthy`)
	followers[0].Kill()
	awaitStatus(t, leader, 1, followers[0].Public.Addr+` +down(.|\n)*PROBLEM: `)
}

func TestGroupThatRefusesWritesIsNotHealthy(t *testing.T) {
	g := startThree(t)
	leader := g.Leader().Public
	for _, c := range []struct {
		replicas    string
		status      int
		text, reply string
	}{
		{"2000000", 1, "PROBLEM: .*'sigrun migrate' has raised", "-NOREPLICAS"},
		{"3", 1, "PROBLEM: .*fewer replicas than", "-NOREPLICAS"},
		{"2", 0, "is healthy", "+OK"},
	} {
		leader.Run("CONFIG SET min-replicas-to-write %s", c.replicas)
		awaitStatus(t, g.Followers()[0].Public.Addr, c.status, c.text)
		leader.Expect(c.reply, "SET", "k", "v")
	}
}

func TestStatusNamesTheProblemsOfEachShard(t *testing.T) {
	s := startShards(t, 2, 1)
	s.Add(1)
	other := s.Groups[1].Leader()
	awaitStatus(t, s.Coordinator().Addr, 1,
		`Shard 2 is active, with 8192 slots(.|\n)*PROBLEM: `+other.Public.Addr+`: The group has fewer than three`)
	other.Kill()
	awaitStatus(t, s.Coordinator().Addr, 1, `2 +`+other.Public.Addr+` +down`)
}
