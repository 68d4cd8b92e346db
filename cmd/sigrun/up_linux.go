package main

import "syscall"

// endWithParent stops a child even if we are killed. It also keeps Ctrl-C from reaching the
// child before it reaches us.
func endWithParent() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM, Setpgid: true}
}
