//go:build coverage && unix

package main

import (
	"os"
	"os/signal"
	"syscall"
)

// A process that is killed loses its coverage counters. So under `make cover`, tests send SIGUSR2 in place of SIGKILL.
// The server then exits at once, without saving, and the runtime writes the counters.
func init() {
	requests := make(chan os.Signal, 1)
	signal.Notify(requests, syscall.SIGUSR2)
	go func() {
		<-requests
		os.Exit(1)
	}()
}
