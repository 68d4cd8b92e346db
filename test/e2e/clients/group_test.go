package clients

import (
	"strconv"
	"testing"

	"sigrun/test/harness"
)

func startGroup(t *testing.T, settings ...string) *harness.Group {
	k := harness.Sigrun.With(settings...)
	return harness.StartGroup(t, k, k, k)
}

// TestGoLibrariesThroughAFollower is TestGoLibraries for a quorum group. Its members must agree after each check.
func TestGoLibrariesThroughAFollower(t *testing.T) {
	harness.NotInSample(t)
	g := startGroup(t)
	for name, newWorker := range workers {
		for _, protocol := range protocols {
			t.Run(name+"/resp"+strconv.Itoa(protocol), func(t *testing.T) {
				runChecks(t, agreeing{newWorker(t, g.Members[1].Public.Addr, protocol), g})
			})
		}
	}
	g.Converge()
}

// agreeing compares the members of a group before their data go.
type agreeing struct {
	worker
	group *harness.Group
}

func (a agreeing) flush(t *testing.T) {
	if !a.group.Agree() {
		t.Error("the members have different data")
	}
	a.worker.flush(t)
}
