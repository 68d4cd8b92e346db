package testkit

import (
	"runtime"
	"sync"
	"testing"
)

// TestServerOutlivesThreads checks that a server process survives when OS threads of the test process exit. See
// DieWithUs.
func TestServerOutlivesThreads(t *testing.T) {
	c := StartSigrun(t).Dial(t)
	for range 100 {
		var ended sync.WaitGroup
		ended.Go(runtime.LockOSThread)
		ended.Wait()
		c.MustDo("PING")
	}
}
