//go:build linux && !portable

package netio

import (
	"fmt"
	"math"
	"slices"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"sigrun/internal/base/clock"
	"sigrun/internal/sys/thread"
)

// eventsMax is the most events that one wait returns.
const eventsMax = 128

// FilesPerLoop is how many descriptors an epoll loop keeps open for itself: those of its epollSet, and its thread's
// statistics for the balancer.
const FilesPerLoop = 4

// timerKey names the timerfd among the events, wakeKey the eventfd, and lingerKey all lingering sockets. Listeners have
// keys below these, and connections their slot.
const (
	timerKey  = -1
	wakeKey   = -2
	lingerKey = -3
)

// never is the deadline of a wait that only an event ends.
const never = math.MaxInt64

// epollSet is an epoll instance that other threads can wake.
//
// Its waits have no timeout of their own. For each wait with a timeout, the kernel starts and cancels a timer, which
// took 3 % of the CPU time of a lightly loaded server. Most waits share their deadline, so one timer serves them all.
type epollSet struct {
	epfd     int
	wakefd   int
	timerfd  int
	deadline clock.Mono                 // timer expiry; never if not armed
	events   [eventsMax]unix.EpollEvent // results of the last wait
}

func (s *epollSet) open() (err error) {
	s.wakefd, s.timerfd, s.deadline = -1, -1, never
	if s.epfd, err = unix.EpollCreate1(unix.EPOLL_CLOEXEC); err != nil {
		return fmt.Errorf("creating an epoll instance: %w", err)
	}
	defer func() {
		if err != nil {
			s.release()
		}
	}()
	if s.wakefd, err = unix.Eventfd(0, unix.EFD_CLOEXEC|unix.EFD_NONBLOCK); err != nil {
		return fmt.Errorf("creating an eventfd: %w", err)
	}
	if s.timerfd, err = unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_CLOEXEC); err != nil {
		return fmt.Errorf("creating a timerfd: %w", err)
	}
	// Edge-triggered, so the eventfd and timerfd fire again without being read.
	if err = s.ctl(unix.EPOLL_CTL_ADD, s.wakefd, unix.EPOLLIN|unix.EPOLLET, wakeKey, 0); err != nil {
		return fmt.Errorf("watching an eventfd: %w", err)
	}
	if err = s.ctl(unix.EPOLL_CTL_ADD, s.timerfd, unix.EPOLLIN|unix.EPOLLET, timerKey, 0); err != nil {
		return fmt.Errorf("watching a timerfd: %w", err)
	}
	return nil
}

func (s *epollSet) release() {
	_ = unix.Close(s.epfd)
	_ = unix.Close(s.wakefd)
	_ = unix.Close(s.timerfd)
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

// wakeBy makes sure that a wait ends by the deadline, which lies after now. It leaves an earlier deadline alone.
func (s *epollSet) wakeBy(deadline, now clock.Mono) {
	if deadline < s.deadline {
		s.deadline = deadline
		spec := unix.ItimerSpec{Value: unix.NsecToTimespec(int64(deadline.Sub(now)))}
		_ = unix.TimerfdSettime(s.timerfd, 0, &spec, nil) // fails only for invalid arguments
	}
}

// The timeouts of epoll_pwait(2).
const (
	noWait    = 0
	noTimeout = math.MaxUint32 // -1 in a C int
)

// pollNow returns how many events there are, without waiting for any.
func (s *epollSet) pollNow() int { return s.poll(noWait) }

// poll returns how many events there are. The thread keeps its Go processor while it waits for them. When the garbage
// collector stops the world, its signal ends the wait.
func (s *epollSet) poll(timeout uintptr) int {
	n, _, errno := unix.RawSyscall6(unix.SYS_EPOLL_PWAIT, uintptr(s.epfd),
		uintptr(unsafe.Pointer(&s.events)), eventsMax, timeout, 0, 0)
	if errno != 0 {
		return 0
	}
	return s.dropExpiry(int(n))
}

// sleep blocks until there are events, and returns how many. Unlike poll, it gives up the thread's Go processor
// meanwhile.
func (s *epollSet) sleep() int {
	n, _, errno := unix.Syscall6(unix.SYS_EPOLL_PWAIT, uintptr(s.epfd),
		uintptr(unsafe.Pointer(&s.events)), eventsMax, noTimeout, 0, 0)
	if errno != 0 {
		return 0
	}
	return s.dropExpiry(int(n))
}

// dropExpiry removes the timer's event from the first n events, and returns how many are left. The expiry is recorded
// here because epoll reports it only once, and a hand-over may drop events that the loop has not processed yet.
func (s *epollSet) dropExpiry(n int) int {
	for i := range s.events[:n] {
		if s.events[i].Fd == timerKey {
			s.deadline = never
			return len(slices.Delete(s.events[:n], i, i+1))
		}
	}
	return n
}

// sleeper chooses how a loop sleeps. After recent events it keeps its Go processor. Each time that the
// whole process has slept, Go's monitor thread wakes up some fifty times within a few milliseconds. At a
// hundred requests a second, that cost four times as much as the requests.
type sleeper struct {
	hadEvents bool       // the last sleep ended with events
	keepUntil clock.Mono // keep the Go processor until this time
}

// keepFor is how long after an event a loop keeps its processor. Go interrupts it
// every 10 to 20 ms meanwhile, so beyond that an ordinary sleep costs less.
const keepFor = 100 * time.Millisecond

// sleep waits for events until the deadline until, which must be after now and may be never. It may return early.
func (s *sleeper) sleep(set *epollSet, now, until clock.Mono) (events int) {
	if s.hadEvents && thread.Spare.Load() {
		s.keepUntil = now.Add(keepFor)
	}
	if now < s.keepUntil {
		set.wakeBy(min(until, s.keepUntil), now) // don't rely on Go's preemption signals, which may be disabled
		events = set.poll(noTimeout)
	} else {
		set.wakeBy(until, now)
		events = set.sleep()
	}
	s.hadEvents = events > 0
	return events
}
