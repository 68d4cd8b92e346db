package handshake

import (
	"net"
	"sync"
	"testing"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/testkit"
)

// Turns go to the oldest waiter, or to the newest once the oldest has waited too long.
func TestTurns(t *testing.T) {
	clk := clock.NewManual(0)
	ts := &lifoSemaphore{clk: clk, free: 2}
	ts.enter(nil)
	ts.enter(nil)
	order := make(chan int, 4)
	var wg sync.WaitGroup
	for i := range 4 {
		wg.Go(func() { ts.enter(nil); order <- i })
		testkit.Eventually(t, "a place in the queue", func() bool {
			ts.mu.Lock()
			defer ts.mu.Unlock()
			return len(ts.queue) == i+1
		})
	}
	ts.leave()
	first := <-order
	clk.Advance(2 * lateTurn)
	ts.leave()
	second := <-order
	ts.leave()
	ts.leave()
	wg.Wait()
	if first != 0 || second != 3 {
		t.Errorf("%d came first, then %d; want 0, then 3", first, second)
	}
	given := make(chan struct{})
	close(given)
	if ts.enter(given) || len(ts.queue) > 0 {
		t.Error("a cancelled waiter acquired the semaphore or is still queued")
	}
	ts.leave()
	ts.leave()
	if ts.free != 2 {
		t.Errorf("free = %d, want 2", ts.free)
	}
}

// deadlineRecorder is a connection that records its deadline.
type deadlineRecorder struct {
	net.Conn
	end time.Time
}

func (p *deadlineRecorder) SetDeadline(t time.Time) error {
	p.end = t
	return nil
}

// The time that a handshake waits for its turn does not count against the peer.
func TestTurnsAreNotThePeers(t *testing.T) {
	clk := clock.NewManual(0)
	all, conn, began := NewLimiter(clk, 0), &deadlineRecorder{}, time.Unix(1000, 0)
	h := &Conn{Socket: conn, turns: &all.turns, deadline: began}
	got := make(chan bool)
	go func() { got <- h.enter() }()
	testkit.Eventually(t, "a place in the queue", func() bool {
		all.turns.mu.Lock()
		defer all.turns.mu.Unlock()
		return len(all.turns.queue) == 1
	})
	clk.Advance(3 * time.Second)
	all.turns.leave()
	if !<-got || !conn.end.Equal(began.Add(3*time.Second)) {
		t.Errorf("deadline = %v, want a successful enter and 3 s after %v", conn.end, began)
	}
}
