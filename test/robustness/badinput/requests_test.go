package badinput

import (
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// The sizes lie around the powers of two, where buffers grow or are bypassed.
func TestRequestsMayArriveInPieces(t *testing.T) {
	r := start(t, "proto-max-bulk-len 4mb")
	for power := 4 << 10; power <= 1<<20; power *= harness.Repeats(4, 2, 2) {
		for size := power - 1; size <= power+1; size++ {
			text := strings.Repeat("0123456789", size/10+1)[:size]
			requests := testkit.AppendCommand(nil, "SET", text, text)
			requests = testkit.AppendCommand(requests, "APPEND", text, text)
			for len(requests) > 0 {
				n := min(len(requests), 1+r.gen.below(size))
				testkit.NoError(t, r.SendRaw(requests[:n]))
				requests = requests[n:]
			}
			for range 2 {
				_, err := r.Receive()
				testkit.NoError(t, err)
			}
			if got := r.MustDo("GETDEL", text).Text; got != text+text {
				t.Errorf("want the text of %d bytes twice, got %d different bytes", size, len(got))
			}
		}
	}
}
