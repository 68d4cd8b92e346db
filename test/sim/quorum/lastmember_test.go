package quorum

import (
	"bytes"
	"testing"
	"time"

	"sigrun/test/sim"
)

// awaitAllCommitted waits until a member shows all that its group has committed, and so could save it.
func (g *group) awaitAllCommitted(m *machine) {
	g.await(asPlanned, waitLimit, "the committed data", func() bool {
		return m.proc.data.visible && bytes.Equal(m.proc.data.bytes, g.oracle.latest().data)
	})
}

func TestLastLeaderShowsWhatIsCommitted(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		g.idle = true // with more writes than its log takes, the leader would load its data again anyway
		last := g.leader()
		p := last.proc
		p.ask(p.data.write)
		killed := g.killAllBut(last)
		g.awaitAllCommitted(last)
		startAll(killed)
		g.idle = false
	})
}

func TestMemberThatStartsAloneShowsTheLastWrite(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		g.fill(1)
		g.idle = true
		g.w.Advance(2 * time.Second)
		for _, m := range g.listed() {
			m.cutPower(forever)
		}
		last := sim.Pick(g.w, g.listed()...)
		last.start()
		g.awaitAllCommitted(last)
		startAll(g.listed())
		g.idle = false
	})
}
