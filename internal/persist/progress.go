package persist

import (
	"sync/atomic"
	"time"

	"sigrun/internal/sys/thread"
)

// progress tracks the progress of a load. It is safe for concurrent use.
type progress struct {
	began      atomic.Int64 // Unix seconds
	total      atomic.Int64 // bytes of all files
	before     atomic.Int64 // bytes of the files before the present one
	loaded     atomic.Int64 // bytes
	usedMem    atomic.Int64 // bytes in use when the file was written
	read       atomic.Int64 // bytes of RDB data read; unlike loaded, it is updated in the middle of a value
	delayCalls atomic.Int64 // calls of keyLoadDelay with a negative delay

	failedCommands atomic.Int64 // AOF commands that failed on replay, since ResetCounts
}

// begin starts counting anew; total is in bytes, now in Unix seconds.
func (p *progress) begin(now, total int64) {
	p.began.Store(now)
	p.total.Store(total)
	p.before.Store(0)
	p.loaded.Store(0)
	p.read.Store(0)
	p.usedMem.Store(0)
}

// at notes that the present file has been read up to offset.
func (p *progress) at(offset int64) error {
	p.loaded.Store(p.before.Load() + offset)
	return nil
}

// keyLoadDelay implements key-load-delay. It sleeps for n microseconds or, if n is negative, for one microsecond once
// every -n calls.
func (p *progress) keyLoadDelay(n int64) {
	switch {
	case n == 0:
		return
	case n > 0:
	case p.delayCalls.Add(1)%-n == 0:
		n = 1
	default:
		return
	}
	thread.ShortSleep(time.Duration(n) * time.Microsecond)
}

// LoadInfo is what INFO reports while data is being loaded.
type LoadInfo struct {
	Async   bool  // a primary's snapshot is being loaded beside the old data
	Began   int64 // Unix seconds
	Total   int64 // bytes
	Loaded  int64 // bytes
	UsedMem int64 // bytes in use when the file was written
}

// Expected returns the total bytes to load. If that is unknown, it returns the memory usage recorded in the file.
func (i LoadInfo) Expected() int64 {
	if i.Total == 0 {
		return i.UsedMem
	}
	return i.Total
}

// Remaining estimates the seconds until loading ends, from the rate so far. now is in Unix seconds.
func (i LoadInfo) Remaining(now int64) int64 {
	if now <= i.Began {
		return 1
	}
	return (now - i.Began) * max(i.Expected()-i.Loaded, 0) / (i.Loaded + 1)
}

// info returns the current progress.
func (p *progress) info() LoadInfo {
	return LoadInfo{Began: p.began.Load(), Total: p.total.Load(), Loaded: p.loaded.Load(), UsedMem: p.usedMem.Load()}
}
