package quorum

import (
	"errors"
	"os"
	"slices"
	"sync"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
	"sigrun/test/robustness/variants"
)

// buggy is the one patched build of this package.
var buggy struct {
	once   sync.Once
	dir    string // removed by TestMain
	binary string
}

// patched returns a server whose environment selects a bug, or a fault of the file system.
func patched(t *testing.T, env ...string) harness.Kind {
	t.Helper()
	needNamespaces(t)
	variants.Need(t)
	buggy.once.Do(func() {
		var err error
		buggy.dir, err = os.MkdirTemp("", "sigrun-quorum-server-")
		testkit.NoError(t, err)
		buggy.binary = variants.Build(t, buggy.dir, slices.Concat(variants.ShardServerBugs, variants.FileFaults)...)
	})
	if buggy.binary == "" {
		t.Fatal("the patched server could not be built")
	}
	kind := harness.Sigrun
	kind.Command = func(testing.TB) []string { return []string{buggy.binary, "server"} }
	kind.Env = env
	return kind
}

// control is a bug, and what a scenario must report about a server that has it.
type control struct {
	bug  string
	want error
}

var scenarios = []struct {
	name     string
	play     func(g *group, leader *member) error
	controls []control
}{
	{"write to a cut-off leader", writeToCutOffLeader, []control{
		{"release before the commit", errLost},
		{"keep a deposed leader's output", errLost},
		{"free reads early", errUncommittedRead},
		{"keep a deposed leader's data", errUncommittedData},
	}},
	{"SAVE on a cut-off leader", saveOnCutOffLeader, []control{{"name a SAVE before its commit", errUncommittedFile}}},
	{"read from a replaced leader", readFromReplacedLeader, []control{{"skip the lease check", errStale}}},
	{"death of the leader", killLeader, []control{{"skip the wait for the lease", errEarly}}},
	{"reads while nothing commits", readWithoutCommits, []control{
		{"leave expiry out of the offsets", errUncommittedExpiry},
	}},
	{"power cut after a reply", cutPowerAfterReply, []control{{"never sync the log", errLost}}},
}

// TestScenarios plays each scenario on the real server. However slow the machine is, none may report anything.
func TestScenarios(t *testing.T) {
	t.Parallel()
	for _, s := range scenarios {
		t.Run(s.name, func(t *testing.T) {
			g := startGroup(t, harness.Sigrun, steady)
			testkit.NoError(t, s.play(g, g.awaitOK()))
			g.compareDigests()
		})
	}
}

// provoke plays rounds against a server with a planted bug, until one of them notices it. Whether a round meets the bug
// at all is a matter of timing.
func provoke(t *testing.T, bug string, rounds int, notices func() bool) {
	t.Helper()
	for range rounds {
		if notices() {
			return
		}
	}
	t.Fatalf("the bug %q goes unnoticed in %d rounds", bug, rounds)
}

// TestControls shows that the scenarios can fail.
func TestControls(t *testing.T) {
	t.Parallel()
	for _, s := range scenarios {
		for _, c := range s.controls {
			t.Run(c.bug, func(t *testing.T) {
				t.Parallel()
				kind := patched(t, variants.QuorumBugVariable+"="+c.bug)
				provoke(t, c.bug, 20, func() bool {
					g := startGroup(t, kind, steady)
					defer g.killAll()
					err := s.play(g, g.awaitOK())
					t.Logf("the scenario reports %v, want %q", err, c.want)
					return errors.Is(err, c.want)
				})
			})
		}
	}
}
