package seccomp

import (
	"os"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"sigrun/internal/base/clock"
)

// probeMark is the variable that makes a process a probe. Its value is the Call to try.
const probeMark = "_SIGRUN_PROBE"

// probeTimeout ends a probe whose filter kills only the calling thread.
const probeTimeout = 2 * time.Second

// trials make each call in a way that changes nothing. Only survival counts: callers
// can handle errors.
var trials = map[Call]func(){
	SchedSetattr: func() {
		attr, err := unix.SchedGetAttr(0, 0)
		if err != nil {
			attr = &unix.SchedAttr{}
		}
		_ = unix.SchedSetAttr(0, attr, 0)
	},
	Chown: func() { _ = unix.Chown("", -1, -1) },
}

var (
	mu       sync.Mutex
	canProbe bool // set before there is a second goroutine
	allowed  = map[Call]bool{}
)

// EnableProbes lets Allows run this program as a probe. It must be the first call in main.
// In a probe it does not return.
func EnableProbes() {
	try := trials[Call(os.Getenv(probeMark))]
	if try == nil {
		canProbe = true
		return
	}
	_ = unix.Prctl(unix.PR_SET_DUMPABLE, 0, 0, 0, 0) // a killed probe leaves no core file
	clock.AfterFunc(clock.Real, probeTimeout, func() { syscall.Exit(1) })
	try()
	syscall.Exit(0)
}

// Allows reports whether the process is known to survive c. Under a filter the first answer
// for each call takes a few milliseconds, and it is false without EnableProbes.
func Allows(c Call) bool {
	mu.Lock()
	defer mu.Unlock()
	ok, known := allowed[c]
	if !known {
		ok = !filtered() || canProbe && probe(c)
		allowed[c] = ok
	}
	return ok
}

func filtered() bool {
	mode, err := unix.PrctlRetInt(unix.PR_GET_SECCOMP, 0, 0, 0, 0)
	return err != unix.EINVAL && (err != nil || mode != unix.SECCOMP_MODE_DISABLED) // EINVAL: a kernel without seccomp
}

// probe reports whether a child survives c. It avoids os/exec, which uses pidfd calls that
// older filters do not list.
func probe(c Call) bool {
	attr := &syscall.ProcAttr{Env: []string{probeMark + "=" + string(c), "GOMAXPROCS=1"}}
	pid, err := syscall.ForkExec("/proc/self/exe", []string{"sigrun-seccomp-probe"}, attr)
	if err != nil {
		return false
	}
	for {
		var status syscall.WaitStatus
		if _, err := syscall.Wait4(pid, &status, 0, nil); err != syscall.EINTR {
			return err == nil && status.ExitStatus() == 0
		}
	}
}
