package testkit

import (
	"net"
	"os/exec"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
)

// TestPortIsFreeBesideForks: a reserved port can be used at once, and again after AwaitPort,
// although other tests start processes meanwhile.
func TestPortIsFreeBesideForks(t *testing.T) {
	missing := t.TempDir() + "/missing" // starting a missing program still forks a child
	var stop atomic.Bool
	var forking sync.WaitGroup
	defer forking.Wait()
	defer stop.Store(true)
	forking.Go(func() {
		for !stop.Load() {
			_ = exec.Command(missing).Run()
		}
	})
	for range 300 {
		port := strconv.Itoa(FreePort(t))
		useBriefly(t, port)
		AwaitPort(t, port)
		useBriefly(t, port)
	}
}

func useBriefly(t *testing.T, port string) {
	t.Helper()
	l, err := net.Listen("tcp", net.JoinHostPort(loopback, port))
	NoError(t, err)
	NoError(t, l.Close())
}
