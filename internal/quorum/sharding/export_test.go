package sharding_test

import (
	"strings"
	"sync"
	"testing"

	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/exec/exectest"
	"sigrun/internal/quorum/shards"
	"sigrun/internal/testkit"
)

func (g *group) set(name, value string) {
	var err error
	g.Background.StopTheWorld(func(*exec.World) {
		err = g.Config.Set([]config.Pair{{Name: name, Value: value}}, config.Caller{Local: true})
	})
	testkit.NoError(g.t, err)
}

// holdSnapshots keeps the group's snapshots from ending until resume is called.
func (g *group) holdSnapshots() (resume func()) {
	g.set("rdb-key-save-delay", "1000000000")
	resume = sync.OnceFunc(func() { g.set("rdb-key-save-delay", "0") })
	g.t.Cleanup(resume)
	return resume
}

func startPair(t *testing.T) (source, target *group) {
	source, target = startGroup(t), startGroup(t)
	source.fill("moves {moves}deleted stays")
	return source, target
}

func openMove(source, target *group) {
	m := mapDuringMove(source, target)
	target.LeadWith(recordOf(targetID, m))
	source.LeadWith(recordOf(sourceID, m))
}

// duringSnapshot opens the move, and calls write between the start and the end of its snapshot.
func duringSnapshot(source, target *group, write func()) {
	defer source.holdSnapshots()()
	openMove(source, target)
	testkit.Eventually(source.t, "the snapshot of the move", source.Persist.Saver.Running)
	write()
}

func TestExportSendsTheSnapshotAndLaterWrites(t *testing.T) {
	source, target := startPair(t)
	source.client.MustDo("FUNCTION", "LOAD", "#!lua name=lib\nserver.register_function('f', function() return 7 end)")
	duringSnapshot(source, target, func() {
		for line := range strings.SplitSeq("INCR moves; DEL {moves}deleted; INCR stays; SELECT 1; SET moves 10", ";") {
			source.client.MustDo(strings.Fields(line)...)
		}
	})
	target.awaitPhase(shards.Owned)
	source.expect("GET moves", target.addr.Client())
	target.expect("INCR moves", ":3")
	target.expect("DBSIZE", ":1")
	target.expect("FCALL f 1 moves", ":7")
	target.client.MustDo("SELECT", "1")
	target.expect("INCR moves", ":11")
	exectest.Equal(t, "keys outside of the move", target.stored("stays"), 0)
}

func TestExportWaitsForARunningSave(t *testing.T) {
	source, target := startPair(t)
	resume := source.holdSnapshots()
	source.client.MustDo("BGSAVE")
	openMove(source, target)
	target.awaitPhase(shards.Importing)
	source.expect("INCR moves", ":2")
	resume()
	target.awaitPhase(shards.Owned)
	target.expect("INCR moves", ":3")
}

func TestFailedExportKeepsItsSlots(t *testing.T) {
	for reason, write := range map[string][]string{
		"FUNCTION FLUSH has run":     {"FUNCTION", "FLUSH"},
		"client-output-buffer-limit": {"SET", "{moves}large", strings.Repeat("x", 2000)},
	} {
		t.Run(reason, func(t *testing.T) {
			source, target := startPair(t)
			source.set("client-output-buffer-limit", "replica 1000 0 0")
			duringSnapshot(source, target, func() { source.client.MustDo(write...) })
			source.awaitPhase(shards.Cancelled)
			exectest.Contains(t, "the reason", source.Current().Step.Reason, reason)
			source.expect("INCR moves", ":2")
			target.awaitPhase(shards.Dropped)
		})
	}
}
