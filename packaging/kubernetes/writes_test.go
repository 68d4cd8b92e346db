//go:build kubernetes

package kubernetes

import (
	"context"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// writer appends unique numbers to one key through the service, and remembers which writes were acknowledged.
type writer struct {
	r        *release
	stop     func()
	progress atomic.Int64 // the length of acknowledged

	// Read these only after stop.
	acknowledged []string
	longestPause time.Duration // between two acknowledgements
}

// startWrites returns once some writes have been acknowledged.
func (r *release) startWrites() *writer {
	c := r.client(r.address(service))
	c.timeout = 2 * time.Second // or a connection to a deleted pod would lengthen the measured pause
	ctx, cancel := context.WithCancel(r.Context())
	var running sync.WaitGroup
	w := &writer{r: r, stop: func() {
		cancel()
		running.Wait()
	}}
	running.Go(func() { w.run(ctx, c) })
	w.awaitProgress()
	return w
}

func (w *writer) run(ctx context.Context, c *client) {
	defer c.close()
	last := time.Now()
	for i := 0; ctx.Err() == nil; i++ {
		number := strconv.Itoa(i)
		if _, err := c.do("APPEND", "writes", number+" "); err == nil {
			w.acknowledged = append(w.acknowledged, number)
			w.progress.Add(1)
			w.longestPause = max(w.longestPause, time.Since(last))
			last = time.Now()
		}
		time.Sleep(10 * time.Millisecond)
	}
}

func (w *writer) awaitProgress() {
	goal := w.progress.Load() + 100
	w.r.awaitTrue("writes are acknowledged", func() bool { return w.progress.Load() >= goal })
}

// finish stops the writes after some more have succeeded. It returns the stored value, and how many acknowledged
// writes are not in that value exactly once.
func (w *writer) finish() (stored string, wrong int) {
	w.awaitProgress()
	w.stop()
	c := w.r.client(w.r.address(service))
	defer c.close()
	w.r.awaitTrue("the writes can be read", func() bool {
		var err error
		stored, err = c.do("GET", "writes")
		return err == nil
	})
	copies := map[string]int{}
	for number := range strings.FieldsSeq(stored) {
		copies[number]++
	}
	for _, number := range w.acknowledged {
		if copies[number] != 1 {
			wrong++
		}
	}
	w.r.Logf("%d writes acknowledged, %d lost or duplicated, longest pause %.1f s",
		len(w.acknowledged), wrong, w.longestPause.Seconds())
	return stored, wrong
}

// verify finishes the writes, and checks that every pod serves all acknowledged ones on the given port.
func (w *writer) verify(port string) {
	w.r.Helper()
	stored, wrong := w.finish()
	if wrong > 0 {
		w.r.Fatalf("%d acknowledged writes were lost or duplicated", wrong)
	}
	for _, pod := range w.r.pods() {
		addr := w.r.podIP(pod) + port
		w.r.awaitTrue(pod+" has all writes", func() bool {
			return strings.HasPrefix(w.r.ask(addr, "GET", "writes"), stored)
		})
	}
}

// The control for all checked writes: a cache has no volume, so deleting its pod must lose some.
func TestLostWritesAreDetected(t *testing.T) {
	t.Parallel()
	r := install(t, currentChart, cache)
	w := r.startWrites()
	r.delete("pod", pod(0))
	if _, wrong := w.finish(); wrong == 0 {
		t.Error("the checker found no lost write")
	}
}
