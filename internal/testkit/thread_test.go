package testkit

import (
	"runtime"
	"sync"
	"testing"
)

// TestServerOutlivesThreads ends threads, as a server in the test's own process does.
func TestServerOutlivesThreads(t *testing.T) {
	c := StartSigrun(t).Dial(t)
	for range 100 {
		var ended sync.WaitGroup
		ended.Go(runtime.LockOSThread)
		ended.Wait()
		c.MustDo("PING")
	}
}
