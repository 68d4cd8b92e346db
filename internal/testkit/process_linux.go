package testkit

import (
	"os"
	"os/exec"
	"sync"
	"syscall"
)

// DieWithUs makes the kernel kill the process that cmd will start when this one exits,
// so that an interrupted run leaves nothing behind. The kernel really watches the thread that
// calls Start, and a server in this process ends threads after its background work.
func DieWithUs(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
}

// pauseForks keeps this process from starting others until resume is called. A child holds a copy of
// every socket until it has called exec, so a listener that is closed meanwhile keeps its port.
func pauseForks() (resume func()) {
	probePidfd()
	syscall.ForkLock.RLock()
	return syscall.ForkLock.RUnlock
}

// probePidfd makes package os find out now whether the kernel has pidfds. It does that once, with
// a fork that ignores syscall.ForkLock.
var probePidfd = sync.OnceFunc(func() {
	self, err := os.FindProcess(os.Getpid())
	if err == nil {
		_ = self.Release()
	}
})
