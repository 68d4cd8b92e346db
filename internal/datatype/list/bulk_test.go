package list

import (
	"bytes"
	"testing"

	"pgregory.net/rapid"

	"sigrun/internal/datatype/cmdtest"
	"sigrun/internal/storage/value"
	"sigrun/internal/testkit/heaptest"
)

// The saved form shows where the nodes end, too.
func TestPushAllIsLikeManyPushes(t *testing.T) {
	h := heaptest.NewLoose(t)
	saved := func(l List) []byte {
		o, _ := object(l)
		return o.Class().AppendRDB(nil, o, nil)
	}
	rapid.Check(t, func(t *rapid.T) {
		limits := &value.Limits{
			ListSize:     rapid.SampledFrom([]int{-2, -1, 1, 7, 128}).Draw(t, "fill"),
			ListCompress: rapid.IntRange(0, 1).Draw(t, "depth"),
		}
		bulk, single := New(h), New(h)
		for range 4 {
			var elements [][]byte
			for _, member := range cmdtest.AnyMembers(t) {
				elements = append(elements, []byte(member))
			}
			elements[len(elements)/2] = make([]byte, rapid.SampledFrom([]int{0, 3000, 9000}).Draw(t, "long"))
			front := rapid.Bool().Draw(t, "front")
			bulk.Grow(limits, elements...)
			single.Grow(limits, elements...)
			bulk.PushAll(elements, front)
			for _, b := range elements {
				single.Push(b, front)
			}
			if bulk.Len() != single.Len() || !bytes.Equal(saved(bulk), saved(single)) {
				t.Fatalf("got %q, want %q, or other nodes", texts(&bulk), texts(&single))
			}
		}
	})
}
