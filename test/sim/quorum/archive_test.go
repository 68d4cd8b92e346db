package quorum

import (
	"bytes"
	"io"
	"testing"

	"sigrun/internal/quorum"
	"sigrun/test/sim"
)

// expectStream checks that the log of m continues the stream at an offset exactly, if it does at all. All members
// agree, and have stored their commit index.
func (g *group) expectStream(m *machine, offset uint64) (continues bool) {
	k := &m.proc.data
	stream, err := quorum.OpenStream(m.proc.log, k.group, offset)
	if err != nil {
		return false
	}
	got, err := io.ReadAll(stream)
	want := k.bytes[len(k.upTo(offset)):]
	g.expect(err == nil && bytes.Equal(got, want), "%v at offset %d: got %q and %v, want %q", m, offset, got, err, want)
	return true
}

// quiesce stops the clients, and lets the members finish their snapshots and compactions.
func (g *group) quiesce() {
	g.converge()
	g.idle = true
	g.w.Advance(12 * g.set.timeout)
}

func TestKeptLogIsBoundedAndOutlastsRestarts(t *testing.T) {
	set := plainSettings(3)
	set.snapshotEvery, set.keptLog = 500, 12_000
	playFormed(t, set, func(g *group) {
		start := g.leader().proc.data.offset()
		g.follower().kill(8 * g.set.timeout) // without the kept log, it would get a snapshot
		g.fill(100)
		g.idle = true
		g.w.Advance(10 * g.set.timeout)
		g.idle = false
		g.restartAll()
		g.quiesce()
		for _, m := range g.members() {
			g.expect(g.expectStream(m, start), "%v has dropped the offset %d", m, start)
		}

		g.idle = false
		g.fill(1500)
		g.quiesce()
		for _, m := range g.members() {
			size, limit := m.proc.log.SizeAfter(0), set.keptLog+2*set.segmentSize
			g.expect(size <= limit, "%v has %d bytes of log, want at most %d", m, size, limit)
		}
		g.idle = false
	})
}

// The faults include full disks, damaged files, and leaders that die within a unit.
func TestKeptLogUnderFaults(t *testing.T) {
	sim.ExploreUpTo(t, 50, func(w *sim.World) {
		g := randomGroup(w)
		g.set.keptLog = sim.Pick[int64](w, 2000, 1<<30)
		g.start()
		g.awaitHealth()
		g.storm(12 * g.set.timeout)
		g.awaitWrite(resumes, 5*g.set.timeout)
		g.awaitPreferredLeader()
		g.quiesce()
		for _, m := range g.members() {
			for range 10 {
				offset := w.Rand.Uint64n(m.proc.data.offset() + 1)
				continues := g.expectStream(m, offset)
				g.expect(continues || offset < m.proc.log.Snapshot().Offset, "%v lacks the offset %d", m, offset)
			}
		}
	})
}
