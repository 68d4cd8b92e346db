package quorum

import (
	"os"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/robustness/variants"
	"sigrun/test/sim"
)

func TestControlsOfTheDriver(t *testing.T) {
	testkit.Slow(t)
	for name, c := range map[string]struct {
		flaws flaws
		want  sim.Invariant
	}{
		"skip the lease check": {flaws{skipsLeaseCheck: true}, readsAreFresh},
		"keep held output":     {flaws{keepsHeldOutput: true}, losesNothing},
	} {
		t.Run(name, func(t *testing.T) {
			sim.Control(t, c.want, func(w *sim.World) {
				g := randomGroup(w)
				g.flaws = c.flaws
				g.play()
			})
		})
	}
}

func TestControlsOfTheLinks(t *testing.T) {
	for name, c := range map[string]struct {
		flaws    flaws
		scenario func(g *group)
		want     sim.Invariant
	}{
		"keep a link to the wrong member": {flaws{keepsWrongLinks: true}, swapAllAddresses, resumes},
		"send no padding":                 {flaws{sendsNoPadding: true}, loseLeadersLargePackets, bearsOneFault},
	} {
		t.Run(name, func(t *testing.T) {
			sim.Control(t, c.want, func(w *sim.World) {
				g := newGroup(w, plainSettings(3))
				g.flaws = c.flaws
				g.start()
				g.awaitHealth()
				c.scenario(g)
			})
		})
	}
}

// bugs are those of variants.QuorumBugs, with the invariant that each must break.
var bugs = map[string]sim.Invariant{
	"release before the commit":           losesNothing,
	"skip the wait for the lease":         oneLeader,
	"acknowledge before the sync":         losesNothing,
	"keep a deposed leader's data":        showsCommitted,
	"forward proposals":                   keepsSoundFiles, // the members find the wrong offset
	"keep the identity of a wiped member": losesNothing,
	"take damage for a torn end":          losesNothing,
	"found with only a majority":          oneGroup,
	"name a snapshot before its commit":   snapshotsCommitted,
	"ignore priorities":                   followsPriority,
	"skip the probation":                  sparesClients,
	"never lengthen the probation":        sparesClients,
}

// scenariosOfBugs replace the random runs for the bugs that few of those would show.
var scenariosOfBugs = map[string]func(g *group){
	"forward proposals":            deposeLeaders, // needs a write just as a leader is deposed
	"skip the probation":           flapPreferredMember,
	"never lengthen the probation": crashPreferredLeader,
}

// The test builds itself again from the patched source, and that copy tries each bug.
func TestControlsOfTheNode(t *testing.T) {
	if os.Getenv(variants.QuorumBugVariable) == "" {
		t.Setenv(variants.QuorumBugVariable, "none")
		output, err := variants.RunTest(t, t.Name(), variants.QuorumBugs...)
		t.Log(output)
		if err != nil {
			t.Error(err)
		}
		return
	}
	for bug, want := range bugs {
		t.Run(bug, func(t *testing.T) {
			t.Setenv(variants.QuorumBugVariable, bug)
			play := func(w *sim.World) { randomGroup(w).play() }
			if scenario, ok := scenariosOfBugs[bug]; ok {
				play = func(w *sim.World) { scenario(newGroup(w, plainSettings(3))) }
			}
			sim.ControlUpTo(t, defaultSeeds, want, play)
		})
	}
}

// deposeLeaders lets one leader after the other learn of its successor while it still runs commands.
func deposeLeaders(g *group) {
	g.start()
	for range 10 {
		g.awaitHealth()
		g.leader().pause(3 * g.set.timeout)
		g.w.Advance(4 * g.set.timeout)
	}
	g.converge()
}

func TestDeposedLeadersProposeNothing(t *testing.T) {
	playSeeds(t, plainSettings(3), deposeLeaders)
}
