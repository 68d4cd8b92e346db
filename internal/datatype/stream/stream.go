// Package stream implements the stream type: freeing, copying, counting, digests, saving and
// loading. Package streamlog holds the data structure, and a key's record holds the ref of its
// root.
package stream

import (
	"sigrun/internal/base/clock"
	"sigrun/internal/base/num"
	"sigrun/internal/datatype/stream/streamlog"
	"sigrun/internal/ds/dict"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/storage/nodecodec"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// Name is what TYPE answers.
const Name = "stream"

func init() {
	value.Register(&value.Class{
		Name:           Name,
		Encoding:       func(value.Object) string { return Name },
		Free:           func(o value.Object) { streamlog.Free(o.Heap, offheap.Ref(o.Rec.Word())) },
		Effort:         func(o value.Object) int { return Of(o).Bytes() / blockBytes },
		FreeSome:       freeSome,
		Outside:        func(o value.Object) int { return Of(o).Bytes() },
		Copy:           copyStream,
		Defrag:         defrag,
		RDBType:        func(value.Object) byte { return rdb.TypeStream3 },
		AppendRDB:      appendRDB,
		AppendCommands: appendCommands,
		Digest:         digest,
		Freeze:         freeze,
		Nodes:          func(o value.Object) nodecodec.Chain { return Of(o).Chain() },
		Listing:        &value.Listing{Has: NeedsRedis88, Maintain: expireProducers},
	}, value.KindStream)
	value.RegisterLoader(rdb.TypeStream, loader(1))
	value.RegisterLoader(rdb.TypeStream2, loader(2))
	value.RegisterLoader(rdb.TypeStream3, loader(3))
	value.RegisterLoader(rdb.TypeRedisStream4, loader(4))
	value.RegisterLoader(rdb.TypeRedisStream5, loader(5))
}

// blockBytes is the typical size of a block in a large stream.
const blockBytes = 2 << 10

// Is reports whether o is a stream.
func Is(o value.Object) bool { return o.Rec.Kind() == value.KindStream }

// Of is a view of the stream that o is.
func Of(o value.Object) streamlog.Stream { return streamlog.Open(o.Heap, offheap.Ref(o.Rec.Word())) }

// NeedsRedis88 reports whether the stream o has something that the formats of Redis before 8.6 or 8.8 would lose:
// producers, a retention of its own, or released entries. It takes O(groups). The keyspace lists these streams.
func NeedsRedis88(o value.Object) bool {
	sum := Of(o).Producers().Summary()
	hasOwnRetention := sum.InUse && sum.Retention != streamlog.DefaultRetention
	return sum.Producers > 0 || hasOwnRetention || HasReleased(Of(o))
}

func expireProducers(o value.Object, now clock.UnixMilli, n int) (done bool) {
	return Of(o).Producers().Expire(int64(now), n)
}

// HasReleased reports whether a group of s has released entries.
func HasReleased(s streamlog.Stream) bool {
	for i := range s.Groups() {
		if s.Group(i).Released().Len() > 0 {
			return true
		}
	}
	return false
}

func freeSome(h *offheap.Heap, _ dict.Kind, word uint64, n int) (rest uint64, done bool) {
	return word, streamlog.FreeSome(h, offheap.Ref(word), n)
}

func copyStream(h *offheap.Heap, dst []byte, o value.Object) {
	dict.PutWord(dst, uint64(Of(o).Copy(h)))
}

func defrag(m *offheap.Mover, o value.Object, cursor any) (next any) {
	at, _ := cursor.(streamlog.DefragCursor)
	if at.Defrag(m, Of(o)) {
		return nil
	}
	return at
}

// digest feeds the stream's entries to d. Consumer groups are not included.
func digest(d value.Digester, o value.Object) {
	var buf []byte
	part := func(e listpack.Entry) {
		buf = listpack.AppendText(buf[:0], e)
		d.Part(buf)
	}
	for it := Of(o).Range(streamlog.ID{}, streamlog.MaxID, false); it.Next(); {
		id := it.ID()
		buf = num.AppendUint(append(num.AppendUint(buf[:0], id.Ms), '.'), id.Seq)
		d.Part(buf)
		for range it.Pairs() {
			field, value := it.Pair()
			part(field)
			part(value)
		}
	}
}
