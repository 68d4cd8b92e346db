package list

import (
	"bytes"
	"strings"
	"testing"

	"sigrun/internal/base/num"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
	"sigrun/internal/testkit/heaptest"
)

// saved is the running save. The function state returns its state, and serves as Heap.Saving.
var saved value.Saving

func state[P any](P) any { return saved.State() }

// TestSavedInPieces checks that an incremental save of a list equals a save all at once, even if the list shrinks to a
// listpack meanwhile.
func TestSavedInPieces(t *testing.T) {
	key := []byte("key")
	for _, size := range []int{1, 10_000, 1 << 20} {
		for _, commands := range []bool{false, true} {
			h := heaptest.New(t)
			lim := &value.Limits{ListSize: -2}
			l := New(h)
			for i := range 5000 {
				b := num.AppendInt(nil, int64(i*i))
				if i%300 == 0 {
					b = bytes.Repeat([]byte("large"), 2000)
				}
				l.Grow(lim, b)
				l.Push(b, false)
			}
			want := texts(&l)
			o, r := object(l)
			whole := appendRDB(nil, o, new(rdb.Compressor))
			w := freeze(o)
			saved, h.Saving = w, state
			var got []byte
			for calls, end := 0, false; !end; calls++ {
				if commands {
					end = w.TakeCommands(key, h, size)
					got = w.AppendCommands(got, key)
				} else {
					end = w.TakeRDB(h, size)
					got = w.AppendRDB(got, new(rdb.Compressor))
				}
				switch calls {
				case 1:
					l.Remove([]byte("25"), 1, false)
				case 2:
					l.Drop(l.Len()-3, true)
					l.Shrink(lim)
				}
			}
			if commands {
				if pushed := pushed(t, got); strings.Join(pushed, " ") != strings.Join(want, " ") {
					t.Errorf("%d elements in pieces of %d, or others than the %d of the whole",
						len(pushed), size, len(want))
				}
			} else if !bytes.Equal(got, whole) {
				t.Errorf("saving in pieces of %d gave %d bytes, want the %d bytes of a whole save",
					size, len(got), len(whole))
			}
			if w.Gone() {
				value.Discard(h, value.KindList, o.Rec.Word())
			}
			l.Free()
			h.Free(r, offheap.Records)
		}
	}
}

// pushed returns the elements of the RPUSH commands in text.
func pushed(t *testing.T, text []byte) (all []string) {
	var p resp.Parser
	for len(text) > 0 {
		args, n, err := p.Next(text, nil, resp.Limits{MaxBulk: 1 << 20})
		if err != nil || n == 0 || string(args[0]) != "RPUSH" || string(args[1]) != "key" {
			t.Fatalf("got %.100q, want RPUSH key", text)
		}
		for _, a := range args[2:] {
			all = append(all, string(a))
		}
		text = text[n:]
	}
	return all
}
