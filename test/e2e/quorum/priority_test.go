package quorum

import (
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// The test is idle for the ten seconds of a probation.
func TestLeadMovesToThePreferredMember(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t)
	old, preferred := g.Leader(), g.Members[2]
	old.Do("SET", "k", "v")
	preferred.Expect("+OK", "CONFIG", "SET", "quorum-priority", "7")
	old.Await("the priority in INFO", func() bool { return strings.HasSuffix(old.Field("member2"), ",priority=7") })
	if line := old.Field("member0"); !strings.HasSuffix(line, ",priority=0") {
		t.Errorf("the setting has reached another member: %s", line)
	}
	preferred.Await("the handover", preferred.Leads)
	preferred.Expect("$1\r\nv", "GET", "k")
}
