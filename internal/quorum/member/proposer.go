package member

import (
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/invariant"
	"sigrun/internal/quorum"
	"sigrun/internal/storage/feed"
	"sigrun/internal/sys/proc"
)

// proposer proposes the leader's feed to the node, and measures commit latency. driver.mu guards it.
type proposer struct {
	barrier *barrier
	reader  *feed.Reader // nil unless this member is the leader
	term    uint64
	unitEnd uint64 // the next feed offset known to end a command or transaction
	views   [][]byte
	delay   *time.Timer // ends a commit delay; see groupCommit

	waiting []timedProposal // uncommitted proposals, oldest first
	times   CommitTimes
}

type timedProposal struct {
	end uint64 // the feed offset at which the proposal ends
	at  time.Duration
}

// begin starts proposing for term. It takes ownership of reader, which is positioned at the term's first effect.
func (p *proposer) begin(reader *feed.Reader, term uint64) {
	invariant.Assert(p.reader == nil, "member: the last leadership's reader is still open")
	p.reader, p.term, p.unitEnd = reader, term, reader.Offset()
	p.barrier.proposed.Store(reader.Offset())
}

func (p *proposer) stop() {
	if p.reader != nil {
		p.reader.Close()
	}
	p.reader, p.waiting = nil, nil
}

// propose hands the node as many due effects as it accepts, and reports whether it proposed any.
func (p *proposer) propose(n *quorum.Node) (any bool) {
	for p.reader != nil && p.due() {
		room := uint64(n.Room(p.term))
		if room == 0 {
			break
		}
		from := p.reader.Offset()
		if from == p.unitEnd {
			p.unitEnd = p.barrier.endProposal()
			p.waiting = append(p.waiting, timedProposal{p.unitEnd, proc.Uptime()})
		}
		p.barrier.groupCommit.proposed(p.reader.Lag(), clock.Real.Mono())
		to := min(p.unitEnd, from+room)
		p.views = p.reader.Views(p.views[:0], to)
		n.Replicate(p.views, to == p.unitEnd)
		clear(p.views) // the views must not keep chunks alive that Advance frees
		p.reader.Advance(int(to - from))
		p.barrier.proposed.Store(to)
		any = true
	}
	if any {
		p.delay.Stop()
	}
	return any
}

func (p *proposer) due() bool {
	withinUnit := p.reader.Offset() != p.unitEnd
	return withinUnit || !p.barrier.shouldWait(p.reader.Lag())
}

// released handles the commit of the log up to offset: it records the latencies and releases the held output.
func (p *proposer) released(offset uint64) {
	inFeed := offset - p.barrier.shift.Load()
	invariant.Assert(inFeed <= p.barrier.proposed.Load(), "member: a release of effects that were never proposed")
	now, done := proc.Uptime(), 0
	for ; done < len(p.waiting) && p.waiting[done].end <= inFeed; done++ {
		p.times.add(now - p.waiting[done].at)
	}
	p.waiting = p.waiting[:copy(p.waiting, p.waiting[done:])]
	if len(p.waiting) == 0 {
		p.allCommitted(inFeed)
	}
	p.barrier.release(inFeed)
}

// allCommitted starts a commit delay if one is useful. It is called when all proposals are committed, up to the feed
// offset end, and before their output is released.
func (p *proposer) allCommitted(end uint64) {
	b := p.barrier
	released, waiting := end-b.net.Released(), b.feed.End()-end
	if b.groupCommit.committed(released, waiting, clock.Real.Mono()) {
		p.delay.Reset(maxBatchDelay)
	}
}

// CommitBounds are the upper bounds of the buckets of CommitTimes.
var CommitBounds = [...]time.Duration{
	250 * time.Microsecond, 500 * time.Microsecond, time.Millisecond, 2500 * time.Microsecond, 5 * time.Millisecond,
	10 * time.Millisecond, 25 * time.Millisecond, 50 * time.Millisecond, 100 * time.Millisecond,
	250 * time.Millisecond, time.Second,
}

// CommitTimes is a histogram of the times from a proposal to its commit, since the server started.
type CommitTimes struct {
	Buckets [len(CommitBounds)]uint64 // commits per bucket of CommitBounds; not cumulative
	Count   uint64                    // all commits, even if slower than the last bound
	Sum     time.Duration
}

func (t *CommitTimes) add(took time.Duration) {
	t.Count++
	t.Sum += took
	for i, bound := range CommitBounds {
		if took <= bound {
			t.Buckets[i]++
			return
		}
	}
}
