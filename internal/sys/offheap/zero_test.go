package offheap

import (
	"bytes"
	"testing"
)

func TestZeroLeavesItsNeighbours(t *testing.T) {
	const margin = 4099
	b := bytes.Repeat([]byte{1}, lazyZero+2*margin)
	Zero(b[margin:][:lazyZero])
	if bytes.IndexByte(b, 0) != margin || bytes.Count(b, []byte{0}) != lazyZero || b[margin+lazyZero-1] != 0 {
		t.Error("Zero did not clear exactly the given range")
	}
}
