package session

import (
	"bytes"
	"slices"
	"testing"

	"sigrun/internal/command"
)

func TestRecycledQueueAllocatesNothing(t *testing.T) {
	var q Queue
	spec := &command.Spec{Name: "set"}
	lines := [][][]byte{bytes.Fields([]byte("SET a 1")), bytes.Fields([]byte("SET bb 22 NX"))}
	allocations := testing.AllocsPerRun(100, func() {
		for _, argv := range lines {
			q.Add(nil, spec, argv)
		}
		for i, argv := range lines {
			if got := q.Commands[i].Argv; !slices.EqualFunc(got, argv, bytes.Equal) {
				t.Fatalf("queued %q, want %q", got, argv)
			}
		}
		q.Recycle()
		slices.Reverse(lines)
	})
	if allocations != 0 {
		t.Errorf("%v allocations per transaction, want 0", allocations)
	}

	q.Add(nil, spec, [][]byte{make([]byte, recycledBytes+1)})
	q.Recycle()
	if len(q.text.buf) > recycledBytes {
		t.Error("the memory of a large transaction is kept")
	}
}
