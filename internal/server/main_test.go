package server

import (
	"testing"

	"sigrun/test/harness"
)

// Tests that start a process, or wait for a server's timers, call t.Parallel. A test must not if it changes or measures
// this process: the environment, the limits, the heap, the buffers in use or the time of a reply. A quick test with a
// server in this process gains nothing: each start collects the garbage, which costs more with other servers around.
func TestMain(m *testing.M) {
	harness.SetParallelism(6)
	m.Run()
}
