package stream

import (
	"bytes"
	"testing"

	"sigrun/internal/datatype/stream/streamlog"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/testkit/heaptest"
)

// saved is the running save. The function state returns its state, and serves as Heap.Saving.
var saved value.Saving

func state[P any](P) any { return saved.State() }

// TestSavedInPieces checks that an incremental save of a stream equals a save all at once, even if the stream is
// emptied meanwhile.
func TestSavedInPieces(t *testing.T) {
	h := heaptest.New(t)
	key := []byte("key")
	for _, size := range []int{1, 100, 1 << 20} {
		for _, commands := range []bool{false, true} {
			s, ref := sample(h, 3000)
			withObject(h, ref, func(o value.Object) {
				want := appendRDB(nil, o, new(rdb.Compressor))
				if commands {
					want = appendCommands(nil, key, o)
				}
				w := freeze(o)
				saved, h.Saving = w, state
				if w.Gone() {
					t.Error("Gone = true, want false")
				}
				var got []byte
				for calls, done := 0, false; !done; calls++ {
					if commands {
						done = w.TakeCommands(key, h, size)
						empty(s, calls)
						got = w.AppendCommands(got, key)
					} else {
						done = w.TakeRDB(h, size)
						empty(s, calls)
						got = w.AppendRDB(got, new(rdb.Compressor))
					}
				}
				if !bytes.Equal(got, want) {
					t.Errorf("commands %v: %d bytes in pieces of %d, others than the %d of the whole",
						commands, len(got), size, len(want))
				}
			})
			streamlog.Free(h, ref)
		}
	}
	if n := h.Used(); n != 0 {
		t.Errorf("%d bytes were not freed", n)
	}
}

// empty performs step i of emptying the stream.
func empty(s streamlog.Stream, i int) {
	switch i {
	case 2:
		g, _ := s.FindGroup([]byte("one"))
		g.RemoveConsumer([]byte("consumer 2"))
	case 3:
		s.RemoveGroup([]byte("two"))
	case 4:
		s.Trim(streamlog.Trim{MaxLen: 100})
	case 5:
		s.Append(streamlog.ID{Ms: 1 << 40}, [][]byte{[]byte("field"), []byte("new")}, streamlog.Limits{})
		s.SetLastID(streamlog.ID{Ms: 1 << 50})
	}
}

// TestSavingSkipped abandons a save halfway.
func TestSavingSkipped(t *testing.T) {
	h := heaptest.New(t)
	s, ref := sample(h, 3000)
	withObject(h, ref, func(o value.Object) {
		w := freeze(o)
		saved, h.Saving = w, state
		w.TakeRDB(h, 1)
		got := w.AppendRDB(nil, nil)
		s.Trim(streamlog.Trim{MaxLen: 100})
		for !w.Skip(h, 1) {
		}
		if body := bodyOf(h, ref); len(got) == 0 || rdb.Skip(rdb.NewBytesReader(body), rdb.TypeStream3) != nil {
			t.Error("nothing was saved before Skip, or the stream is corrupt after it")
		}
	})
	if err := s.Check(); err != nil {
		t.Error(err)
	}
	streamlog.Free(h, ref)
}

// TestSmallIsSavedWhole checks that a small stream is not saved incrementally.
func TestSmallIsSavedWhole(t *testing.T) {
	h := heaptest.New(t)
	_, ref := sample(h, 5)
	withObject(h, ref, func(o value.Object) {
		if freeze(o) != nil {
			t.Error("freeze started a save of a small stream, want nil")
		}
	})
	streamlog.Free(h, ref)
}
