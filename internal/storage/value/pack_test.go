package value

import (
	"bytes"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/sys/offheap"
	"sigrun/internal/testkit/heaptest"
)

// TestPack applies random edits to a small value, and compares it with a plain slice.
func TestPack(t *testing.T) {
	h, src := heaptest.New(t), rng.New(1)
	randomBytes := func(limit uint64) []byte {
		b := make([]byte, 1+src.Uint64n(limit))
		for i := range b {
			b[i] = byte(src.Uint64())
		}
		return b
	}

	model := randomBytes(100)
	word := PutPack(h, 0, model)
	for step := range 2000 {
		oldWord, oldRoom := word, len(Pack(h, word))
		switch src.Uint64n(3) {
		case 0: // replace the value
			model = randomBytes(300)
			word = PutPack(h, word, model)
		case 1: // drop a prefix, passing a view of the value's own block
			cut := int(src.Uint64n(uint64(len(model))))
			word = PutPack(h, word, Pack(h, word)[cut:len(model)])
			model = model[cut:]
		default: // append in place
			tail := randomBytes(40)
			var used []byte
			word, used = GrowPack(h, word, len(model), len(model)+len(tail))
			copy(used[len(used):cap(used)], tail)
			model = append(model, tail...)
		}

		block := Pack(h, word)
		switch {
		case !bytes.HasPrefix(block, model):
			t.Fatalf("step %d: the block holds %x, want %x", step, block, model)
		case len(block) != offheap.RoundUp(len(model)) || h.UsedFor(offheap.Values) != int64(len(block)):
			t.Fatalf("step %d: block size = %d, heap usage = %d; want %d for both",
				step, len(block), h.UsedFor(offheap.Values), offheap.RoundUp(len(model)))
		case len(block) == oldRoom && word != oldWord:
			t.Fatalf("step %d: the value moved although its old block had the right size", step)
		}
	}
	FreePack(h, word)
}
