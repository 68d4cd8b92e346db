package scripts_test

import (
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

func wantReply(t *testing.T, got testkit.Reply, part string) {
	t.Helper()
	if !strings.Contains(got.String(), part) {
		t.Errorf("got %.300s, want %q in it", got, part)
	}
}

// TestScriptMeantForDebugger sends what valkey-cli --ldb sends: the script must not run.
func TestScriptMeantForDebugger(t *testing.T) {
	const del, refused = "return redis.call('del', 'k')", "The script was not run"
	s := testkit.StartSigrun(t)
	c, other := s.Dial(t), s.Dial(t)
	c.MustDo("SET", "k", "safe")
	sha := c.MustDo("SCRIPT", "LOAD", del).Text
	multi, exec := []string{"MULTI"}, []string{"EXEC"}
	for _, mode := range []string{"yes", "SYNC"} {
		debug := []string{"SCRIPT", "DEBUG", mode}
		for _, eval := range [][]string{{"EVAL", del, "0"}, {"EVAL_RO", del, "0"}, {"EVALSHA", sha, "0"}, {"EVALSHA_RO", sha, "0"}} {
			for _, commands := range [][][]string{
				{debug, eval},
				{debug, {"PING"}, {"SCRIPT", "DEBUG", "maybe"}, eval},
				{debug, multi, eval, exec},
				{multi, debug, eval, exec},
				{debug, multi, eval, {"DISCARD"}, eval},
			} {
				wantReply(t, c.Pipeline(commands...)[len(commands)-1], refused)
				wantReply(t, c.Do("EVAL", "return redis.call('get', 'k')", "0"), "safe")
			}
		}
	}
	wantReply(t, c.Do("SCRIPT", "DEBUG", "YES"), "no Lua debugger")
	other.MustDo("EVAL", "return 1", "0")
	c.MustDo("SCRIPT", "DEBUG", "NO")
	c.MustDo("EVAL", "return 1", "0")
}
