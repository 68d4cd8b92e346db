package codec

import (
	"runtime"
	"sync"

	"github.com/klauspost/compress/zstd"
)

// writers is the pool of the zstd encoders of one dictionary. Each takes a megabyte, and cannot change its dictionary
// cheaply. The zero value is ready.
type writers struct {
	mu       sync.Mutex
	returned sync.Cond
	idle     []*zstd.Encoder
	busy     int
}

// mostWriters is how many writers a dictionary may have. Many dictionaries are seldom needed by two goroutines at once,
// and would otherwise end up with a writer for each.
func (c *Codec) mostWriters() int {
	goroutines := runtime.GOMAXPROCS(0) + 1 // the loops and the background
	return max(1, 2*goroutines/max(1, int(c.Stats.Dictionaries.Load())+1))
}

// take returns an idle writer, or nil if the caller should make one. It waits while the most that there may be are
// busy. The caller must call put.
func (w *writers) take(most func() int) *zstd.Encoder {
	w.mu.Lock()
	defer w.mu.Unlock()
	for len(w.idle) == 0 && w.busy >= most() {
		if w.returned.L == nil {
			w.returned.L = &w.mu
		}
		w.returned.Wait()
	}
	w.busy++
	return pop(&w.idle)
}

// put ends a take. z is nil if the writer has panicked.
func (w *writers) put(z *zstd.Encoder) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.busy--
	if z != nil {
		w.idle = append(w.idle, z)
	}
	w.returned.Signal()
}

func (w *writers) releaseIdle() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.idle = nil
	w.returned.Broadcast()
}
