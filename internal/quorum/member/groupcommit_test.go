package member

import (
	"context"
	"testing"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/netio"
	"sigrun/internal/storage/feed"
	"sigrun/internal/testkit"
)

const (
	writeSize  = 100
	commitTime = 400 * time.Microsecond
)

// playWrites simulates one second of a leader with one proposal in flight at a time. first holds the arrival time of
// each client's first write, and next is a client's delay between a reply and its next write.
func playWrites(first []time.Duration, next time.Duration) (meanLatency time.Duration) {
	const tick = 10 * time.Microsecond
	var g groupCommit
	var waiting, proposed []time.Duration // when each write arrived
	var commitAt, latencies time.Duration
	arrivals, writes := map[time.Duration]int{}, 0
	for _, at := range first {
		arrivals[at]++
	}
	size := func(writes []time.Duration) uint64 { return uint64(len(writes) * writeSize) }
	for now := time.Duration(0); now < time.Second; now += tick {
		if len(proposed) > 0 && now >= commitAt {
			g.committed(size(proposed), size(waiting), clock.Mono(now))
			for _, arrived := range proposed {
				latencies += now - arrived
				arrivals[now+next]++
			}
			writes, proposed = writes+len(proposed), nil
		}
		for range arrivals[now] {
			waiting = append(waiting, now)
		}
		isDue := len(waiting) > 0 && !g.holds(size(waiting), func() clock.Mono { return clock.Mono(now) })
		if isDue && len(proposed) == 0 {
			g.proposed(size(waiting), clock.Mono(now))
			proposed, waiting, commitAt = waiting, nil, now+commitTime
		}
	}
	return latencies / time.Duration(writes)
}

func every(period time.Duration, count int) (times []time.Duration) {
	for i := range count {
		times = append(times, time.Duration(i)*period)
	}
	return times
}

func TestGroupCommitKeepsWritesQuick(t *testing.T) {
	const roundTrip = 100 * time.Microsecond
	for name, c := range map[string]struct {
		first []time.Duration
		next  time.Duration
		limit time.Duration // upper bound for the mean latency
	}{
		"a lone client never waits":     {every(0, 1), roundTrip, commitTime},
		"busy clients share one commit": {every(20*time.Microsecond, 50), roundTrip, commitTime * 5 / 4},
		// Without any commit delay, such a write waits for half a commit, and then for its own.
		"a steady rate loses little": {every(50*time.Microsecond, 20_000), time.Hour, commitTime * 7 / 4},
	} {
		if latency := playWrites(c.first, c.next); latency > c.limit {
			t.Errorf("%s: a write takes %v, want at most %v", name, latency, c.limit)
		}
	}
}

func TestGroupCommitEndsByTimeOrSize(t *testing.T) {
	at := func(d time.Duration) func() clock.Mono { return func() clock.Mono { return clock.Mono(d) } }
	for name, begin := range map[string]func(g *groupCommit){
		"a proposal":     func(g *groupCommit) { g.proposed(1, 0) },
		"a commit delay": func(g *groupCommit) { g.committed(2*fullBatchSize, 1, 0) },
	} {
		var g groupCommit
		begin(&g)
		if !g.holds(fullBatchSize-1, at(maxBatchDelay-1)) {
			t.Errorf("after %s, effects within the batch limits are not held", name)
		}
		if g.holds(fullBatchSize, at(0)) || g.holds(1, at(maxBatchDelay)) {
			t.Errorf("after %s, effects are held beyond the size or time limit", name)
		}
	}
}

// If no further write arrives, only the timer triggers the proposal of the waiting writes.
func TestCommitDelaySetsItsTimer(t *testing.T) {
	b := &barrier{net: new(netio.Server)}
	b.feed = feed.New(0)
	p := &proposer{barrier: b, delay: clock.NewTimer(time.Hour)}
	defer p.delay.Stop()
	p.reader, _ = b.feed.Tail() // a feed without readers keeps nothing
	defer p.stop()
	b.feed.AppendControl(ping)
	committed := b.feed.End()
	b.feed.AppendControl(ping)

	p.barrier.proposed.Store(committed)
	p.released(committed)
	testkit.Eventually(t, "the end of the delay", func() bool {
		select {
		case <-p.delay.C:
			return true
		default:
			return false
		}
	})
}

// The driver has to step the node when the timer of the commit delay fires.
func TestDriverWakesAfterTheCommitDelay(t *testing.T) {
	fired := make(chan time.Time, 1)
	d := &driver{barrier: new(barrier), proposer: &proposer{delay: &time.Timer{C: fired}}, closed: true}
	d.tasks.ctx, d.tasks.cancel = context.WithCancel(t.Context())
	d.tasks.running.Go(d.propose)
	defer d.tasks.running.Wait()
	defer d.tasks.cancel()

	for range 2 {
		fired <- time.Time{}
		testkit.Eventually(t, "the driver to wake", func() bool { return len(fired) == 0 })
	}
}
