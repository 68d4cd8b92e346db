// Package contain recovers from panics in code that has not changed any data, so that such a bug does not end the
// process.
//
// A panic in the middle of a write must end the process, because the data may be half changed
// and must not reach a file or a replica. A read, or the indexing of a document, can simply fail.
// The callers know which is which. This package recovers for them, logs and counts.
//
// Code that runs under Try releases its locks with defer.
package contain

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"

	"sigrun/internal/sys/logs"
)

// Panics records the contained panics of one server. It is safe for concurrent use.
//
// A nil *Panics does not recover. Tests use that, so that no bug hides behind an error.
type Panics struct {
	logf   logs.Func
	count  atomic.Int64
	logged sync.Map // the places whose stacks are in the log
}

// New returns a Panics that writes to the server's log through logf.
func New(logf logs.Func) *Panics {
	return &Panics{logf: logf}
}

// Count is the number of contained panics.
func (p *Panics) Count() int64 {
	if p == nil {
		return 0
	}
	return p.count.Load()
}

// Try calls f and reports whether it returned. If f panics, Try records that. The work is named
// for the log, as in "indexing a document".
func (p *Panics) Try(work string, f func()) (returned bool) {
	defer func() {
		if !returned && p != nil {
			p.Record(work, recover())
		}
	}()
	f()
	return true
}

// Record counts a panic, and logs its stack unless the same place has panicked before. Only the
// deferred function that has recovered value may call it, because the stack is gone afterwards.
func (p *Panics) Record(work string, value any) {
	p.count.Add(1)
	place := origin()
	if _, known := p.logged.LoadOrStore(place, true); known {
		return
	}
	p.logf(logs.Warning, "Contained a panic in %s, at %s: %v. This is a bug in Sigrun; "+
		"please report it with the stack below. Further panics at this location are counted but not logged.",
		work, place, value)
	for line := range strings.Lines(string(debug.Stack())) {
		p.logf(logs.Warning, "  %s", strings.TrimSpace(line))
	}
}

// maxFrames is how far down the stack origin looks.
const maxFrames = 128

// origin returns the file and line that raised the running panic. A deferred function may have
// raised it again, so the earliest one counts.
func origin() (place string) {
	callers := make([]uintptr, maxFrames)
	frames := runtime.CallersFrames(callers[:runtime.Callers(0, callers)])
	belowPanic := false
	for more := true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		switch {
		case frame.Function == "runtime.gopanic":
			belowPanic = true
		case belowPanic && !raisesForCaller(frame.Function):
			place = fmt.Sprintf("%s:%d", frame.File, frame.Line)
			belowPanic = false
		}
	}
	return place
}

// raisesForCaller reports whether a function only raises the panics that its callers cause.
func raisesForCaller(function string) bool {
	return strings.HasPrefix(function, "runtime.") || strings.Contains(function, "internal/runtime/") ||
		strings.Contains(function, "internal/base/invariant.")
}
