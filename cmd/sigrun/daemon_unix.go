//go:build unix

package main

import (
	"os/signal"
	"syscall"
)

func ownSession() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setsid: true} }

// keepRunningInBackground makes a read of the terminal fail in a background job, instead of stopping the process.
func keepRunningInBackground() { signal.Ignore(syscall.SIGTTIN) }
