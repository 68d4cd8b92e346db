package stream

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"sigrun/internal/base/clock"
	"sigrun/internal/datatype/stream/streamlog"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
	"sigrun/internal/testkit"
	"sigrun/internal/testkit/heaptest"
)

// recentSample is a sample with released entries and producers. In one group, a real consumer has the name of the
// placeholder.
func recentSample(h *offheap.Heap, entries, producers int) (streamlog.Stream, offheap.Ref) {
	s, ref := sample(h, entries)
	for _, name := range []string{"one", "two"} {
		g, _ := s.FindGroup([]byte(name))
		for _, id := range []streamlog.ID{{Ms: 1002, Seq: 1}, {Ms: 1001}, {Seq: 7}} {
			g.Released().Add(id, id.Seq)
		}
	}
	s.Group(1).AddConsumer([]byte(rdb.ReleasedConsumer), 1)
	s.Producers().SetRetention(streamlog.Retention{Seconds: 1, Records: 3})
	for i := range 4 * producers {
		addRecord(s, i%producers, i)
	}
	s.Producers().CountDuplicate()
	return s, ref
}

// addRecord adds the record number i, of an entry that was made at the millisecond i.
func addRecord(s streamlog.Stream, producer, i int) {
	rec := streamlog.Record{IID: fmt.Append(nil, i), ID: streamlog.ID{Ms: uint64(i), Seq: 1}}
	s.Producers().Add(fmt.Append(nil, "p", producer), rec)
}

// inVersion converts the body of a stream to a version of Redis.
func inVersion(t testing.TB, body []byte, version int) (typ byte, converted []byte) {
	payload, err := rdb.DowngradeDump(rdb.AppendDump(nil, rdb.TypeStream3, body), version, nil)
	testkit.NoError(t, err)
	typ, converted, err = rdb.ParseDump(payload, rdb.DumpOptions{})
	testkit.NoError(t, err)
	return typ, converted
}

// TestRecentStateInEachVersion checks that released entries survive every RDB version, and producers every version that
// can store them. A stream without either gains nothing.
func TestRecentStateInEachVersion(t *testing.T) {
	h := heaptest.New(t)
	_, plainRef := sample(h, 12)
	_, ref := recentSample(h, 12, 3)
	plain, whole := bodyOf(h, plainRef), bodyOf(h, ref)
	withoutProducers, _, _ := bytes.Cut(whole, rdb.AppendProducersPart(nil, nil)[:5])
	streamlog.Free(h, plainRef)
	streamlog.Free(h, ref)

	for _, c := range []struct {
		version    int
		body, want []byte
	}{
		{rdb.Version, whole, whole},
		{rdb.VersionRedis88, whole, whole},
		{rdb.VersionRedis86, whole, whole},
		{rdb.VersionRedis74, whole, withoutProducers},
		{rdb.VersionRedis88, plain, plain},
		{rdb.VersionRedis86, plain, plain},
	} {
		typ, body := inVersion(t, c.body, c.version)
		r := rdb.NewBytesReader(body)
		if err := rdb.Skip(r, typ); err != nil || r.Offset() != int64(len(body)) {
			t.Errorf("version %d: skipped %d of %d bytes: %v", c.version, r.Offset(), len(body), err)
		}
		b := &built{h: h}
		testkit.NoError(t, b.load(typ, body))
		testkit.NoError(t, streamlog.Open(h, b.ref).Check())
		if got := bodyOf(h, b.ref); !bytes.Equal(got, c.want) {
			t.Errorf("version %d:\n got %q\nwant %q", c.version, got, c.want)
		}
		streamlog.Free(h, b.ref)
	}
}

// TestRecentDamage corrupts the part of a payload that follows the first group's name. Loading must give a valid
// stream, or fail without leaks.
func TestRecentDamage(t *testing.T) {
	h := heaptest.New(t)
	_, ref := recentSample(h, 1, 2)
	own := bodyOf(h, ref)
	streamlog.Free(h, ref)
	for _, version := range []int{rdb.Version, rdb.VersionRedis88} {
		typ, body := inVersion(t, own, version)
		for i := bytes.Index(body, []byte("two")); i < len(body); i += testkit.Cases(3, 1) {
			tryLoad(t, h, typ, body[:i])
			for _, x := range []byte{1, 0x80} {
				changed := bytes.Clone(body)
				changed[i] ^= x
				tryLoad(t, h, typ, changed)
			}
		}
	}
}

// changeRecent makes a random change to the released entries or the producers.
func changeRecent(t *rapid.T, s streamlog.Stream) {
	n := rapid.IntRange(0, 400).Draw(t, "n")
	g := s.Group(n % s.Groups())
	id := streamlog.ID{Ms: uint64(1001 + n%2), Seq: uint64(n / 6 % 3)}
	switch rapid.IntRange(0, 7).Draw(t, "change") {
	case 0:
		g.Released().Add(id, uint64(n))
	case 1:
		g.Ack(id)
	case 2:
		if nack, ok := g.FindPending(id); ok {
			g.Give(id, nack, g.Consumer(0))
			nack.Set(clock.UnixMilli(n), 1)
		}
	case 3:
		for range g.Idle().All() {
		}
	case 4:
		s.Producers().Expire(int64(1000+2*n), n)
	case 5:
		if n%20 == 0 {
			s.Producers().SetRetention(streamlog.Retention{Seconds: 2, Records: 2})
			s.RemoveGroup([]byte("two"))
		}
	default:
		addRecord(s, n, n)
	}
}

// TestRecentStateSavedInPieces changes a stream while it is saved, and wants what was there at the start.
func TestRecentStateSavedInPieces(t *testing.T) {
	h, key := heaptest.New(t), []byte("key")
	rapid.Check(t, func(t *rapid.T) {
		s, ref := recentSample(h, 12, 150)
		withObject(h, ref, func(o value.Object) {
			commands, size := rapid.Bool().Draw(t, "commands"), rapid.SampledFrom([]int{60, 1000}).Draw(t, "size")
			want := appendRDB(nil, o, nil)
			if commands {
				want = appendCommands(nil, key, o)
			}
			w := freeze(o)
			saved, h.Saving = w, state
			var got []byte
			for done := false; !done; changeRecent(t, s) {
				if commands {
					done = w.TakeCommands(key, h, 4*size)
					got = w.AppendCommands(got, key)
				} else {
					done = w.TakeRDB(h, size)
					got = w.AppendRDB(got, nil)
				}
			}
			if !bytes.Equal(got, want) {
				t.Fatalf("%d bytes in pieces, others than the %d of the whole", len(got), len(want))
			}
		})
		if err := s.Check(); err != nil {
			t.Fatal(err)
		}
		for !streamlog.FreeSome(h, ref, 3) {
		}
		if n := h.Used(); n != 0 {
			t.Fatalf("%d bytes were not freed", n)
		}
	})
}

func TestProducersExpire(t *testing.T) {
	h := heaptest.New(t)
	_, ref := recentSample(h, 0, 100) // has the records 100 to 399
	defer streamlog.Free(h, ref)
	withObject(h, ref, func(o value.Object) {
		for _, c := range []struct{ now, producers, records uint64 }{
			{1099, 100, 300}, {1100, 100, 299}, {1349, 50, 50}, {1399, 0, 0},
		} {
			calls := 1
			for ; !expireProducers(o, clock.UnixMilli(c.now), 10); calls++ {
			}
			if sum := Of(o).Producers().Summary(); sum.Producers != c.producers || sum.Tracked != c.records {
				t.Errorf("at %d: Summary = %+v, want %d producers, %d records", c.now, sum, c.producers, c.records)
			}
			if calls < 5 {
				t.Errorf("at %d: expiry took %d calls, want at least 5", c.now, calls)
			}
		}
	})
}

// TestIdleOrderIsOnlyBuiltOnDemand also wants entries that are gone from the stream to leave the index.
func TestIdleOrderIsOnlyBuiltOnDemand(t *testing.T) {
	h := heaptest.New(t)
	s, ref := sample(h, 3000)
	defer streamlog.Free(h, ref)
	g, _ := s.AddGroup([]byte("g"), streamlog.MaxID, streamlog.Unknown)
	c, _ := g.AddConsumer([]byte("c"), 1)
	for it := s.Range(streamlog.ID{}, streamlog.MaxID, false); it.Next(); {
		g.AddPending(it.ID(), c, 5, 1)
	}
	grown := func(change func()) int {
		before := s.Bytes()
		change()
		return s.Bytes() - before
	}
	list := func() {
		for range g.Idle().All() {
		}
	}
	if n := grown(func() { g.Released().Add(s.FirstID(), 0) }); n > 200 {
		t.Errorf("releasing one entry takes %d bytes, want at most 200", n)
	}
	index := grown(list)
	s.Trim(streamlog.Trim{MaxLen: 0})
	if freed := -grown(list); index < 3000*32 || freed != index {
		t.Errorf("the index takes %d bytes, %d freed; want at least 96000, all freed", index, freed)
	}
}

// TestProducersAtEachEdgeOfTheBuffer loads a file in parallel, from a source that ends a read at each byte in turn.
func TestProducersAtEachEdgeOfTheBuffer(t *testing.T) {
	h := heaptest.New(t)
	s, ref := streamlog.New(h)
	addRecord(s, 1, 1)
	body := bodyOf(h, ref)
	streamlog.Free(h, ref)
	file := rdb.AppendAux([]byte("VALKEY080"), "padding", "which takes the loader beyond its first short read")
	file = rdb.AppendKey(file, rdb.NoMeta, rdb.TypeStream3, []byte("k"), nil)
	file = append(append(file, body...), "\xff"+strings.Repeat("\x00", 8)...)
	for i := range file {
		sink := &measuring{}
		src := io.MultiReader(bytes.NewReader(file[:i]), bytes.NewReader(file[i:]))
		_, err := rdb.Load(src, rdb.LoadOptions{Helpers: []rdb.SharedSink{sink}}, sink)
		if err != nil || sink.size != int64(len(body)) {
			t.Fatalf("a read ends at %d: the value has %d of %d bytes: %v", i, sink.size, len(body), err)
		}
	}
}

// measuring is a sink for one key, which notes the size of its value.
type measuring struct {
	rdb.Discard
	size int64
}

func (m *measuring) KeyAhead([]byte) {}

func (m *measuring) TryKey(key []byte, meta rdb.Meta, typ byte, r *rdb.Reader) error {
	return m.Key(key, meta, typ, r)
}

func (m *measuring) Key(_ []byte, _ rdb.Meta, typ byte, r *rdb.Reader) error {
	from := r.Offset()
	err := rdb.Skip(r, typ)
	m.size = r.Offset() - from
	return err
}
