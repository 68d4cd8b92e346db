package quorum

import (
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"sigrun/internal/testkit"
)

// A relayed client takes two descriptors. The log must still be able to open its next segment.
func TestIdleClientsDoNotUseUpAFollowersDescriptors(t *testing.T) {
	testkit.Slow(t)
	const limit = 200
	g := startThree(t)
	follower := g.Followers()[0]
	lowered := &unix.Rlimit{Cur: limit, Max: limit}
	testkit.NoError(t, unix.Prlimit(follower.Process.Pid, unix.RLIMIT_NOFILE, lowered, nil))
	var reply testkit.Reply
	for range limit / 2 {
		reply, _ = follower.Public.Dial().TryDo("PING")
		if reply.Text != "PONG" {
			break
		}
	}
	if reply.Text != "ERR max number of clients reached" {
		t.Fatalf("the last client got %v, want a maxclients error", reply)
	}
	g.Leader().Do("SET", "large", strings.Repeat("x", 20<<20))
	g.Converge()
}
