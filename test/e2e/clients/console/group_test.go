package console

import (
	"testing"

	"sigrun/test/harness"
)

// Such a member closes the connection for most of the commands that the console sends.
func TestMemberWithoutALeaderIsExplained(t *testing.T) {
	t.Parallel()
	k := harness.Sigrun.With("quorum-timeout 500")
	m := harness.PlanGroup(t, k, k, k).Members[1]
	m.Start()
	m.Public.Reconnects = true
	m.Public.AwaitField("quorum_state", "forming")
	c := start(t, m.Public.Addr).owner()
	c.await("status", object{}, `"trouble":"The quorum group has no leader`)
	c.await("topology", object{}, `"state":"forming"`)
	c.await("findings", object{}, `"findings":[`, "The group has no leader")
}
