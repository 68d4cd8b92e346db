//go:build linux && !portable

package netio

import (
	"fmt"
	"unsafe"

	"sigrun/internal/sys/thread"

	"golang.org/x/sys/unix"
)

// eventsMax is the most events that one wait returns.
const eventsMax = 128

// wakeKey names the eventfd among the events, and lingerKey all lingering sockets. Listeners have
// keys below these, and connections their slot.
const (
	wakeKey   = -1
	lingerKey = -2
)

// epollSet is an epoll instance that other threads can wake.
type epollSet struct {
	epfd   int
	wakefd int
	events [eventsMax]unix.EpollEvent // of the last wait
}

func (s *epollSet) open() (err error) {
	if s.epfd, err = unix.EpollCreate1(unix.EPOLL_CLOEXEC); err != nil {
		return fmt.Errorf("creating an epoll instance: %w", err)
	}
	if s.wakefd, err = unix.Eventfd(0, unix.EFD_CLOEXEC|unix.EFD_NONBLOCK); err != nil {
		_ = unix.Close(s.epfd)
		return fmt.Errorf("creating an eventfd: %w", err)
	}
	// Edge-triggered: it need not be read to be armed again.
	if err = s.ctl(unix.EPOLL_CTL_ADD, s.wakefd, unix.EPOLLIN|unix.EPOLLET, wakeKey, 0); err != nil {
		s.release()
		return fmt.Errorf("watching an eventfd: %w", err)
	}
	return nil
}

func (s *epollSet) release() {
	_ = unix.Close(s.epfd)
	_ = unix.Close(s.wakefd)
}

// ctl changes what is watched. key and tag come back with each event.
func (s *epollSet) ctl(op, fd int, events uint32, key, tag int32) error {
	ev := unix.EpollEvent{Events: events, Fd: key, Pad: tag}
	return unix.EpollCtl(s.epfd, op, fd, &ev)
}

var one = [8]byte{1}

func (s *epollSet) wake() {
	_, _, _ = unix.RawSyscall(unix.SYS_WRITE, uintptr(s.wakefd), uintptr(unsafe.Pointer(&one)), 8)
}

func (s *epollSet) pollNow() int { return s.pollFor(0) }

// pollFor waits for events for up to timeout milliseconds. The thread keeps its Go processor
// meanwhile. When the garbage collector stops the world, its signal ends the wait.
func (s *epollSet) pollFor(timeout uintptr) int {
	n, _, errno := unix.RawSyscall6(unix.SYS_EPOLL_PWAIT, uintptr(s.epfd),
		uintptr(unsafe.Pointer(&s.events)), eventsMax, timeout, 0, 0)
	if errno != 0 {
		return 0
	}
	return int(n)
}

// sleep is pollFor for a thread that gives up its Go processor. A timeout of -1 is none.
func (s *epollSet) sleep(timeout int) int {
	n, _, errno := unix.Syscall6(unix.SYS_EPOLL_PWAIT, uintptr(s.epfd),
		uintptr(unsafe.Pointer(&s.events)), eventsMax, uintptr(timeout), 0, 0)
	if errno != 0 {
		return 0
	}
	return int(n)
}

// sleeper chooses how a loop sleeps. After recent events it keeps its Go processor. Each time that the
// whole process has slept, Go's monitor thread wakes up some fifty times within a few milliseconds. At a
// hundred requests a second, that cost four times as much as the requests.
type sleeper struct {
	hadEvents bool  // the last sleep ended with events
	keepUntil int64 // by the clock's Mono
}

const (
	// keepFor is how long after an event a loop keeps its processor, in nanoseconds. Go interrupts it
	// every 10 to 20 ms meanwhile, so beyond that an ordinary sleep costs less.
	keepFor = 100e6
	// longestKeep bounds one such sleep, in milliseconds, in case Go's signals are turned off.
	longestKeep = 25
)

// sleep waits for events, for up to timeout milliseconds unless that is -1. It may return early.
func (s *sleeper) sleep(set *epollSet, now int64, timeout int) (events int) {
	if s.hadEvents && thread.Spare.Load() {
		s.keepUntil = now + keepFor
	}
	switch {
	case now >= s.keepUntil:
		events = set.sleep(timeout)
	case timeout < 0:
		events = set.pollFor(longestKeep)
	default:
		events = set.pollFor(uintptr(min(timeout, longestKeep)))
	}
	s.hadEvents = events > 0
	return events
}
