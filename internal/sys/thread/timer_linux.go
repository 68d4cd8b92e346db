package thread

import (
	"time"

	"golang.org/x/sys/unix"

	"sigrun/internal/base/clock"
)

// NewTimer returns a stopped Timer. If the system refuses a descriptor, it falls back on one of Go's timers.
func NewTimer() Timer {
	if clock.InBubble() { // a goroutine that waits in the kernel would stop the fake time
		return newGoTimer()
	}
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_CLOEXEC)
	if err != nil {
		return newGoTimer()
	}
	return timerFD(fd)
}

// timerFD is a descriptor from timerfd_create(2).
type timerFD int

func (t timerFD) Set(d time.Duration) { t.setTime(max(d, 1)) }
func (t timerFD) Stop()               { t.setTime(0) }
func (t timerFD) Close()              { _ = unix.Close(int(t)) }

func (t timerFD) setTime(d time.Duration) {
	spec := unix.ItimerSpec{Value: unix.NsecToTimespec(int64(d))}
	_ = unix.TimerfdSettime(int(t), 0, &spec, nil) // fails only for invalid arguments
}

func (t timerFD) Wait() {
	var expirations [8]byte
	_, _ = unix.Read(int(t), expirations[:])
}
