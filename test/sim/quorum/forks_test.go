package quorum

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"sigrun/internal/quorum/wal"
	"sigrun/internal/sys/vfs"
)

// fork is what an operator can bring about by starting a member from an old copy of its folder.
type fork struct {
	keeper   *machine // the only one that still has the lost writes; it is down
	keeperID uint64
	last     uint64 // the keeper's last entry
}

// forkHistory has two members commit writes without the third. Then one of the two comes back from an old copy, and
// goes on with the third. If sameTerm, the copy is older than the election of the two, so their term is won again.
func (g *group) forkHistory(sameTerm bool, lostWrites int) fork {
	keeper := g.leader()
	restored, absent := g.others(keeper)[0], g.others(keeper)[1]
	absent.kill(forever)
	oldCopy, known := restored.disk.mem.Clone(), *g.oracle.latest()
	elections := len(g.oracle.elections)
	if sameTerm {
		keeper.kill(0)
		g.awaitWrite(asPlanned, waitLimit)
	}
	g.fill(lostWrites)
	g.fill(1) // so that the keeper's disk knows of the commit
	f := fork{keeper: keeper, keeperID: uint64(keeper.id())}
	keeper.kill(forever)
	restored.kill(forever)
	f.last = must(must(wal.Open(wal.Options{FS: keeper.disk.mem.Clone(), Dir: logDir})).LastIndex())

	// No protocol can keep its promises now, so the oracle forgets what the two have forgotten.
	known.data = bytes.Clone(known.data)
	*g.oracle.latest(), g.oracle.elections = known, g.oracle.elections[:elections]
	keeper.forked, g.hasForked = true, true
	restored.disk.mem = oldCopy
	restored.start()
	absent.start()
	g.awaitWrite(asPlanned, waitLimit)
	return f
}

// expectKeptFiles waits until the keeper has joined the others, and looks for its old log.
func (g *group) expectKeptFiles(f fork) {
	g.await(converges, 2*waitLimit, "the keeper to join", func() bool {
		return uint64(f.keeper.id()) != f.keeperID && g.healthy()
	})
	f.keeper.forked = false
	g.converge()
	g.w.Advance(3 * time.Second)
	g.expectProblem(f.keeper, "keeps its old files")
	dir := fmt.Sprintf("%s/forked-%016x", logDir, f.keeperID)
	g.expect(len(must(vfs.Glob(f.keeper.disk.mem, dir+"/segment-*"))) > 0, "%s has no log", dir)
	kept := must(wal.Open(wal.Options{FS: f.keeper.disk.mem.Clone(), Dir: dir}))
	g.expect(must(kept.LastIndex()) >= f.last, "the kept log lacks entries")
}

func TestMemberWithAnotherHistoryKeepsItsFilesAndJoins(t *testing.T) {
	for name, meanwhile := range map[string]func(g *group){
		"the others have fewer writes": func(*group) {},
		"the others have more writes":  func(g *group) { g.fill(200) },
		"the others have shortened their logs": func(g *group) {
			g.fill(200)
			g.snapshot(g.leader())
			g.w.Advance(40 * g.set.timeout)
		},
		"all start together": func(g *group) {
			for _, m := range g.listed() {
				m.kill(0)
			}
		},
	} {
		for _, sameTerm := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", in the same term: ", sameTerm), func(t *testing.T) {
				playFormed(t, plainSettings(3), func(g *group) {
					f := g.forkHistory(sameTerm, 60)
					meanwhile(g)
					f.keeper.start()
					g.expectKeptFiles(f)
				})
			})
		}
	}
}

// Neither of two can tell which history the group has.
func TestTwoHistoriesWithoutAMajorityWait(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		f := g.forkHistory(true, 60)
		g.fill(1)
		g.w.Advance(time.Second)
		away := g.others(f.keeper)[0]
		away.kill(forever)
		f.keeper.start()
		g.w.Advance(10 * g.set.timeout)
		g.expect(g.leader() == nil && uint64(f.keeper.id()) == f.keeperID, "one of the two has given way")
		away.start()
		g.expectKeptFiles(f)
	})
}

func TestTwoHistoriesAreNoMajorityThatPreventsARecovery(t *testing.T) {
	playSeeds(t, plainSettings(3), func(g *group) {
		g.start()
		g.awaitHealth()
		f := g.forkHistory(true, 1)
		g.fill(60)
		g.w.Advance(time.Second)
		g.others(f.keeper)[0].kill(forever)
		f.keeper.start()
		g.w.Advance(10 * g.set.timeout)
		g.recoverFrom(g.others(f.keeper)[1])
	})
}
