package sim

import (
	"slices"
	"time"
)

// Host is a machine that runs one process at a time.
type Host struct {
	Name string
	Disk Disk

	w           *World
	accept      func(c *Conn) // nil while no process runs
	deaths      int
	conns       []*Conn
	clockOrigin time.Duration
	clockDrift  time.Duration // per thousand
	pausedUntil time.Duration
	apartUntil  map[*Host]time.Duration
}

// NewHost returns a machine with an empty disk and no process.
func NewHost(w *World, name string) *Host {
	return &Host{Name: name, w: w, apartUntil: map[*Host]time.Duration{}}
}

// Start begins a process, which gets each incoming connection through accept.
func (h *Host) Start(accept func(c *Conn)) {
	h.accept, h.pausedUntil = accept, 0
	h.clockOrigin, h.clockDrift = h.w.UpTo(time.Hour), time.Duration(h.w.Intn(41)-20)
}

// Up reports whether a process exists.
func (h *Host) Up() bool { return h.accept != nil }

// Running reports whether a process exists and is not paused.
func (h *Host) Running() bool { return h.Up() && h.w.now >= h.pausedUntil }

// Now reads the monotonic clock of the process. It has an arbitrary origin, and runs up to
// 2% fast or slow.
func (h *Host) Now() time.Duration { return h.clockOrigin + h.w.now*(1000+h.clockDrift)/1000 }

// After schedules f in the present process. f waits for the end of a pause, and never runs
// if the process dies first.
func (h *Host) After(d time.Duration, f func()) {
	deaths := h.deaths
	h.w.After(d, func() {
		switch {
		case h.deaths != deaths:
		case h.w.now < h.pausedUntil:
			h.After(h.pausedUntil-h.w.now, f)
		default:
			f()
		}
	})
}

// Pause suspends the process for d. Its clock goes on, and its sockets fill up.
func (h *Host) Pause(d time.Duration) { h.pausedUntil = max(h.pausedUntil, h.w.now+d) }

// Partition holds back all traffic between h and other for d.
func (h *Host) Partition(other *Host, d time.Duration) {
	until := max(h.apartUntil[other], h.w.now+d)
	h.apartUntil[other], other.apartUntil[h] = until, until
}

// ApartFor returns how much longer h and other are partitioned, or 0.
func (h *Host) ApartFor(other *Host) time.Duration { return max(h.apartUntil[other]-h.w.now, 0) }

// Conns returns the open connections, oldest first. The caller owns the slice.
func (h *Host) Conns() []*Conn { return slices.Clone(h.conns) }

// Kill ends the process. Its connections close, and the disk keeps all that was written.
func (h *Host) Kill() { h.die((*Conn).Abort) }

// CutPower ends the process without a word to other hosts. Each file loses a random part
// of its unsynced tail.
func (h *Host) CutPower() {
	h.die((*Conn).vanish)
	h.Disk.loseTails(h.w)
}

func (h *Host) die(end func(c *Conn)) {
	h.accept = nil
	h.deaths++
	for _, c := range h.Conns() {
		end(c)
	}
}
