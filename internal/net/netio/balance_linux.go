//go:build linux && !portable

package netio

import (
	"bytes"
	"fmt"
	"time"

	"golang.org/x/sys/unix"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/netio/balance"
)

// samplePeriod is the period of load samples.
const samplePeriod = 100 * time.Millisecond

// balancer samples the load of the epoll loops and applies the decisions of a balance.Policy. It runs on loop 0.
type balancer struct {
	s       *Server
	policy  balance.Policy
	at      clock.Mono // when the last samples were taken
	last    []reading
	samples []balance.Sample
	idle    int64   // idle time of all CPUs in ticks, at the last sample; -1 unknown
	spare   float64 // idle CPUs on average over the last periods; -1 unknown
	sched   []int   // descriptors of the loops' scheduling statistics
	stat    int     // descriptor of /proc/stat, or -1
	buf     [1024]byte
}

// reading is a loop's counters at one time.
type reading struct {
	ran, waited, exclusive int64 // nanoseconds
	bytes                  uint64
}

func newBalancer(s *Server) *balancer {
	return &balancer{s: s, stat: -1, idle: -1, spare: -1}
}

// tick takes samples if it is time and acts on them. It runs on loop 0.
func (b *balancer) tick(now clock.Mono) {
	span := now.Sub(b.at)
	if span < samplePeriod {
		return
	}
	b.at = now
	if b.s.fixed.Load() {
		b.policy = balance.Policy{} // the policy's history applies to a different number of loops
		b.act(balance.Decision{Move: balance.Resize, To: int(b.s.maximum.Load())})
		return
	}
	if b.last == nil && !b.open() {
		return
	}
	b.samples = b.samples[:0]
	// The first sample of a loop that has just come into use is wrong, but the policy skips it.
	for i, e := range b.s.epolls[:b.s.Active()] {
		r := b.read(i, e)
		was := b.last[i]
		b.last[i] = r
		b.samples = append(b.samples, balance.Sample{
			Busy: float64(r.ran-was.ran) / float64(span),
			Wait: float64(r.waited-was.waited) / float64(span),
			Work: float64(max(int64(r.bytes-was.bytes), 0)) / float64(span) * 1e9, // counters can be reset

			Exclusive: float64(r.exclusive-was.exclusive) / float64(span),
		})
	}
	idle := b.idleCPUs(span)
	if span < 30*samplePeriod { // after a longer gap the averages mean nothing
		b.act(b.policy.Next(b.samples, int(b.s.maximum.Load()), idle))
	}
}

// open opens the statistics files in /proc and keeps them open, so that each sample takes one system call. It returns
// false until all loops are running.
func (b *balancer) open() bool {
	for _, e := range b.s.epolls {
		if e.tid.Load() == 0 {
			return false // not running yet
		}
	}
	for _, e := range b.s.epolls {
		path := fmt.Sprintf("/proc/self/task/%d/schedstat", e.tid.Load())
		fd, err := unix.Open(path, unix.O_RDONLY|unix.O_CLOEXEC, 0)
		if err != nil {
			fd = -1 // fall back on the thread's CPU clock
		}
		b.sched = append(b.sched, fd)
	}
	if fd, err := unix.Open("/proc/stat", unix.O_RDONLY|unix.O_CLOEXEC, 0); err == nil {
		b.stat = fd
	}
	b.last = make([]reading, len(b.s.epolls))
	return true
}

func (b *balancer) close() {
	for _, fd := range append(b.sched, b.stat) {
		if fd >= 0 {
			_ = unix.Close(fd)
		}
	}
}

func (b *balancer) read(i int, e *epollLoop) reading {
	in, out := e.l.Traffic()
	r := reading{bytes: in + out, exclusive: e.l.Exclusive.Load()}
	n, err := 0, error(nil)
	if b.sched[i] >= 0 {
		n, err = unix.Pread(b.sched[i], b.buf[:], 0)
	}
	if n <= 0 || err != nil {
		r.ran = int64(e.cpu())
		return r
	}
	ran, rest := number(b.buf[:n])
	waited, _ := number(rest)
	return reading{ran, waited, r.exclusive, r.bytes}
}

// number parses the decimal number that b begins with, after spaces.
func number(b []byte) (n int64, rest []byte) {
	b = bytes.TrimLeft(b, " ")
	for len(b) > 0 && '0' <= b[0] && b[0] <= '9' {
		n = 10*n + int64(b[0]-'0')
		b = b[1:]
	}
	return n, b
}

// idleCPUs is how many CPUs were idle lately, or -1. The kernel counts in ticks, and a period has
// only a few, so the result is a moving average.
func (b *balancer) idleCPUs(span time.Duration) float64 {
	if b.stat < 0 {
		return -1
	}
	n, err := unix.Pread(b.stat, b.buf[:], 0)
	if n <= 0 || err != nil {
		return -1
	}
	// cpu user nice system idle iowait …
	rest := bytes.TrimPrefix(b.buf[:n], []byte("cpu "))
	var idle int64
	for range 4 {
		idle, rest = number(rest)
	}
	was := b.idle
	b.idle = idle
	if was < 0 {
		return -1
	}
	const tick = 10_000_000 // USER_HZ is 100 everywhere
	now := float64((idle-was)*tick) / float64(span)
	if b.spare < 0 {
		b.spare = now
	}
	b.spare = (b.spare + now) / 2
	return b.spare
}

// act carries out a decision.
func (b *balancer) act(d balance.Decision) {
	switch {
	case d.Move == balance.Resize && d.To != b.s.Active():
		b.s.resize(d.To)
	case d.Move == balance.Shift:
		b.s.Transfer(d.From, d.To)
	}
}
