package timeseries

import (
	"bytes"
	"math"
	"testing"

	"sigrun/internal/ds/dict"
	"sigrun/internal/module/timeseries/series"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
	"sigrun/internal/testkit/heaptest"
)

func encodeAndFree(s series.Series) []byte {
	defer s.FreeSome(math.MaxInt)
	e := &encoder{view: s.View(), uncompressed: s.Options().Uncompressed}
	e.left = e.view.Len()
	e.head = e.encodeHead(s, nil, withLinks)
	return e.appendAll(nil, nil)
}

// reencoder saves what is loaded into it.
type reencoder struct {
	value.Builder
	heap    *offheap.Heap
	encoded []byte
}

func (b *reencoder) Heap() *offheap.Heap { return b.heap }

func (b *reencoder) Value(_ dict.Kind, word uint64) {
	b.encoded = encodeAndFree(series.At(b.heap, offheap.Ref(word)))
}

func reencode(h *offheap.Heap, encoded []byte) ([]byte, error) {
	b := &reencoder{heap: h}
	_, err := value.Load(rdb.TypeModule2, rdb.NewBytesReader(encoded), b)
	return b.encoded, err
}

// TestDamage: a value is refused without a leak, or loads as one that can be saved and loaded again.
func TestDamage(t *testing.T) {
	h := heaptest.New(t)
	for kind := series.Min; kind <= series.CountAll; kind++ {
		options := series.Options{Retention: 900, Uncompressed: kind%4 == 0}
		s := series.New(h, options, series.Labels{}.With([]byte("a"), []byte("b")))
		s.SetSource([]byte("source"))
		s.SetLinks([]series.Link{{Rule: series.NewRule(kind, series.Buckets{Duration: 50}), Key: []byte("d")}})
		for i := range int64(10) {
			x := series.Sample{Time: i * i, Value: float64(i) / 3}
			s.Put(x, series.Block)
			s.Rules()[0].Feed(x)
		}
		good := encodeAndFree(s)
		if got, err := reencode(h, good); err != nil || !bytes.Equal(got, good) {
			t.Fatalf("%v: loaded as something else: %v", kind, err)
		}
		for i := range good {
			if _, err := reencode(h, good[:i]); err == nil {
				t.Fatalf("%v: accepted a value truncated to %d of %d bytes", kind, i, len(good))
			}
			damaged := bytes.Clone(good)
			damaged[i] ^= 1 << (kind % 8)
			if saved, err := reencode(h, damaged); err == nil {
				if _, err := reencode(h, saved); err != nil {
					t.Fatalf("%v, byte %d: %v", kind, i, err)
				}
			}
		}
	}
}
