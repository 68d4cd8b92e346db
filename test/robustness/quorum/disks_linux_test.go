package quorum

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"sigrun/test/harness"
	"sigrun/test/robustness/variants"
)

func TestLeaderWithFrozenDiskHandsOver(t *testing.T) {
	t.Parallel()
	g := startGroup(t, harness.Sigrun.With(busy...), hasty)
	r := newRound(g, &tally{}, source(t))
	r.start(&uniqueKeys{}, &appends{})
	r.awaitProgress(200)

	leader := g.awaitOK()
	leader.freeze()
	g.awaitLeader(g.others(leader)...)
	g.do(setNew...)
	g.thawAll()

	g.awaitOK()
	r.judge()
	g.compareDigests()
}

// setLarge writes a megabyte through m, and returns the reply, or "" if none comes soon. A member notices a full disk
// when it has used up a segment.
func setLarge(m *member) string {
	reply, _ := ask(m.Public.Addr, time.Second, "SET", "large", strings.Repeat("x", 1<<20))
	return reply.Text
}

func TestFullDisks(t *testing.T) {
	t.Parallel()
	g := startGroup(t, harness.Sigrun.With("notify-keyspace-events E$"), steady)
	r := newRound(g, &tally{}, source(t))
	r.refusals = append(r.refusals, "MISCONF")
	r.start(&uniqueKeys{})

	first := g.awaitOK()
	first.disk.Fill()
	g.await("a handover", func() bool {
		setLarge(first)
		return info(first.Addr)["role"] == "slave"
	})
	second := g.awaitLeader(g.others(first)...)
	g.do(setNew...)

	second.disk.Fill()
	g.await("MISCONF", func() bool { return strings.HasPrefix(setLarge(second), "MISCONF") })
	if got := g.do(getKey...).Text; got != "new" {
		t.Errorf("a read with full disks = %q, want %q", got, "new")
	}

	first.disk.Free()
	second.disk.Free()
	g.do(setOld...)
	g.awaitOK()
	r.judge()
	g.compareDigests()
}

func TestFailedSyncEndsTheProcess(t *testing.T) {
	t.Parallel()
	const nth = 100 // well after the group has formed
	fault := fmt.Sprintf("SIGRUN_INJECT_FAULTS=fdatasync %s %d %d 0s", variants.AppendToGroupLog, nth, syscall.EIO)
	g := startMixedGroup(t, [groupSize]harness.Kind{patched(t, fault), harness.Sigrun, harness.Sigrun}, steady)
	r := newRound(g, &tally{}, source(t))
	r.start(&uniqueKeys{}, &appends{})

	failing := g.members[0].Process
	if code := failing.WaitExit(waitLimit); code != 1 || !strings.Contains(failing.Log(), syscall.EIO.Error()) {
		t.Errorf("the member's exit code = %d, want 1 and an I/O error in the log", code)
	}
	r.awaitProgress(200)
	r.judge()
}
