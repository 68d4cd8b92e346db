package stream

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/datatype/stream/streamlog"
	"sigrun/internal/ds/dict"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
	"sigrun/internal/testkit"
	"sigrun/internal/testkit/heaptest"
)

// built is a value.Builder that keeps a stream.
type built struct {
	h   *offheap.Heap
	ref offheap.Ref
}

func (b *built) String([]byte)                  {}
func (b *built) Int(int64)                      {}
func (b *built) Value(_ dict.Kind, word uint64) { b.ref = offheap.Ref(word) }
func (b *built) Heap() *offheap.Heap            { return b.h }
func (b *built) Limits() *value.Limits          { return &value.Limits{} }
func (b *built) Deadline() clock.UnixMilli      { return 0 }
func (b *built) load(typ byte, body []byte) error {
	_, err := value.Load(typ, rdb.NewBytesReader(body), b)
	return err
}

// withObject calls f with a record that holds the stream with root ref.
func withObject(h *offheap.Heap, ref offheap.Ref, f func(o value.Object)) {
	r, v := dict.NewRecord(h, offheap.Records, dict.Shape{Kind: value.KindStream, Expiry: -1}, []byte("key"))
	dict.PutWord(v, uint64(ref))
	f(value.Object{Heap: h, Rec: dict.At(h, r)})
	h.Free(r, offheap.Records)
}

func bodyOf(h *offheap.Heap, ref offheap.Ref) (body []byte) {
	withObject(h, ref, func(o value.Object) { body = appendRDB(nil, o, new(rdb.Compressor)) })
	return body
}

// sample is a stream with a little of everything.
func sample(h *offheap.Heap, entries int) (streamlog.Stream, offheap.Ref) {
	s, ref := streamlog.New(h)
	for i := range entries {
		pairs := [][]byte{[]byte("field"), fmt.Appendf(nil, "value %d", i%7)}
		if i%5 == 0 {
			pairs = append(pairs, []byte("more"), []byte("12345"))
		}
		s.Append(streamlog.ID{Ms: uint64(1000 + i/3), Seq: uint64(i % 3)}, pairs,
			streamlog.Limits{Bytes: 4096, Entries: 10})
	}
	s.Delete(streamlog.ID{Ms: 1001, Seq: 1})
	for _, name := range []string{"one", "two", ""} {
		g, _ := s.AddGroup([]byte(name), streamlog.ID{Ms: 1001, Seq: 1}, streamlog.Unknown)
		for i := range 3 {
			c, _ := g.AddConsumer(fmt.Appendf(nil, "consumer %d", i), 1_700_000_000_000)
			for j := range i * 4 {
				g.AddPending(streamlog.ID{Ms: 1000 + uint64(i), Seq: uint64(j)}, c, 1_700_000_000_001, uint64(j))
			}
			if i > 0 {
				c.SetActive(1_700_000_000_002)
			}
		}
	}
	return s, ref
}

// TestRDB saves streams and loads them again.
func TestRDB(t *testing.T) {
	h := heaptest.New(t)
	for _, entries := range []int{0, 1, 5, 300} {
		_, ref := sample(h, entries)
		body := bodyOf(h, ref)
		streamlog.Free(h, ref)
		b := &built{h: h}
		if err := b.load(rdb.TypeStream3, body); err != nil {
			t.Fatal(err)
		}
		if err := streamlog.Open(h, b.ref).Check(); err != nil {
			t.Fatal(err)
		}
		if again := bodyOf(h, b.ref); !bytes.Equal(again, body) {
			t.Errorf("%d entries: saved again:\n%x\nbefore:\n%x", entries, again, body)
		}
		if err := rdb.Skip(rdb.NewBytesReader(body), rdb.TypeStream3); err != nil {
			t.Error(err)
		}
		streamlog.Free(h, b.ref)
	}
	if n := h.Used(); n != 0 {
		t.Errorf("%d bytes were not freed", n)
	}
}

// Valkey saves a block whose entries are all deleted. It is kept only as the first one, where Valkey has it.
func TestEmptyBlocksLoad(t *testing.T) {
	h := heaptest.New(t)
	s, ref := streamlog.New(h)
	defer streamlog.Free(h, ref)
	// The counts 0 and 1, the field f, and a deleted entry with the value v.
	const block = "\x1d\x00\x00\x00\x0a\x00" + "\x00\x01\x01\x01\x01\x01\x81f\x02\x00\x01" +
		"\x03\x01\x00\x01\x00\x01\x81v\x02\x04\x01\xff"
	for ms := range uint64(3) {
		testkit.NoError(t, s.AddNode(streamlog.ID{Ms: 1 + ms}, []byte(block)))
	}
	testkit.NoError(t, s.Check())
	if s.Nodes() != 1 || s.LastID().Ms != 3 {
		t.Errorf("%d blocks up to %v, want 1 up to 3-0", s.Nodes(), s.LastID())
	}
}

// TestCopy checks that a copy equals its original and shares no blocks with it.
func TestCopy(t *testing.T) {
	h := heaptest.New(t)
	s, ref := sample(h, 300)
	before := bodyOf(h, ref)
	c := s.Copy(h)
	s.Trim(streamlog.Trim{MaxLen: 3})
	s.RemoveGroup([]byte("one"))
	streamlog.Free(h, ref)
	if err := streamlog.Open(h, c).Check(); err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(bodyOf(h, c), before) {
		t.Error("the copy differs")
	}
	if int64(streamlog.Open(h, c).Bytes()) != h.Used() {
		t.Errorf("Bytes = %d, want %d", streamlog.Open(h, c).Bytes(), h.Used())
	}
	streamlog.Free(h, c)
}

// TestDamage truncates and corrupts a payload at each byte. Loading must give a valid stream, or fail without leaks.
func TestDamage(t *testing.T) {
	h := heaptest.New(t)
	_, ref := sample(h, 12)
	body := bodyOf(h, ref)
	streamlog.Free(h, ref)
	try := func(body []byte) {
		t.Helper()
		tryLoad(t, h, rdb.TypeStream3, body)
	}
	for i := range body {
		try(body[:i])
		for _, x := range []byte{1, 0x80, 0xff} {
			changed := bytes.Clone(body)
			changed[i] ^= x
			try(changed)
		}
	}
}

func tryLoad(t *testing.T, h *offheap.Heap, typ byte, body []byte) {
	t.Helper()
	b := &built{h: h}
	if b.load(typ, body) == nil {
		s := streamlog.Open(h, b.ref)
		if err := s.Check(); err != nil {
			t.Fatalf("%x: %v", body, err)
		}
		bodyOf(h, b.ref)
		withObject(h, b.ref, func(o value.Object) {
			appendCommands(nil, []byte("key"), o)
			digest(nothing{}, o)
		})
		streamlog.Free(h, s.Copy(h))
		for i := range s.Groups() {
			for range s.Group(i).Idle().All() {
			}
		}
		if err := s.Check(); err != nil {
			t.Fatalf("%x, ordered by idle time: %v", body, err)
		}
		for s.Groups() > 0 {
			s.RemoveGroup(s.Group(0).Name())
		}
		streamlog.Free(h, b.ref)
	}
	if n := h.Used(); n != 0 {
		t.Fatalf("%x: %d bytes were not freed", body, n)
	}
}

// nothing is a value.Digester that discards its input.
type nothing struct{}

func (nothing) Part([]byte)         {}
func (nothing) Unordered(...[]byte) {}

// FuzzLoad loads arbitrary bytes as a stream.
func FuzzLoad(f *testing.F) {
	h := heaptest.New(f)
	for _, n := range []int{0, 1, 12, 30} {
		_, ref := sample(h, n)
		body := bodyOf(h, ref)
		streamlog.Free(h, ref)
		for typ := range byte(3) {
			f.Add(typ, body)
		}
	}
	f.Add(byte(4), append(append(group(f), 0), producers...))
	_, ref := recentSample(h, 12, 2)
	f.Add(byte(2), bodyOf(h, ref))
	_, converted := inVersion(f, bodyOf(h, ref), rdb.VersionRedis88)
	f.Add(byte(4), converted)
	streamlog.Free(h, ref)
	types := []byte{rdb.TypeStream, rdb.TypeStream2, rdb.TypeStream3, rdb.TypeRedisStream4, rdb.TypeRedisStream5}
	f.Fuzz(func(t *testing.T, typ byte, body []byte) {
		tryLoad(t, h, types[int(typ)%len(types)], body)
	})
}

// TestCommands counts the commands that make a stream again.
func TestCommands(t *testing.T) {
	h := heaptest.New(t)
	for _, entries := range []int{0, 300} {
		s, ref := sample(h, entries)
		var text []byte
		withObject(h, ref, func(o value.Object) { text = appendCommands(nil, []byte("key"), o) })
		counts := map[string]int{}
		var p resp.Parser
		for len(text) > 0 {
			args, n, err := p.Next(text, nil, resp.Limits{MaxBulk: 1 << 20})
			if err != nil || n == 0 {
				t.Fatalf("got %.100q, want a RESP command", text)
			}
			counts[string(args[0])]++
			text = text[n:]
		}
		want := map[string]int{"XADD": max(int(s.Len()), 1), "XSETID": 1, "XGROUP": 3 + 9, "XCLAIM": 3 * 12}
		for name, n := range want {
			if counts[name] != n {
				t.Errorf("%d entries: %d times %s, want %d", entries, counts[name], name, n)
			}
		}
		streamlog.Free(h, ref)
	}
}

// redis7 is the payload of a stream that Redis 7.0 dumped, without what follows
// the value: entries 1-1 and 3-1, entry 1-2 deleted, group g with consumers c, to
// whom 1-1 is pending, and d, and group h that has read all.
const redis7 = "" +
	"13011000000000000000010000000000000001c3343b073b00000018000201400007816102000102010020010201010420034007" +
	"00024016200405620281780208200e4020201e0101ff0203010101010203020167010181ffffffffffffffff0100000000000000010000" +
	"0000000000012be4df08a2010000010201632be4df08a2010000010000000000000001000000000000000101642be4df08a20100000001" +
	"68030181ffffffffffffffff0000"

// TestOldForms loads what older servers wrote.
func TestOldForms(t *testing.T) {
	h := heaptest.New(t)
	v2, err := hex.DecodeString(redis7)
	if err != nil {
		t.Fatal(err)
	}
	// Version 1 lacks the first ID, the max deleted ID, and the entries-added and entries-read counters.
	unread := append([]byte{0x81}, bytes.Repeat([]byte{0xff}, 8)...)
	i := bytes.Index(v2, []byte{2, 3, 1, 1, 1, 1, 2, 3}) // length, last, first, deleted, added
	v1 := append(bytes.Clone(v2[:i+3]), v2[i+8:]...)
	v1 = bytes.ReplaceAll(v1, unread, nil)
	for typ, body := range map[byte][]byte{rdb.TypeStream2: v2[1:], rdb.TypeStream: v1[1:]} {
		b := &built{h: h}
		if err := b.load(typ, body); err != nil {
			t.Fatalf("type %d: %v", typ, err)
		}
		s := streamlog.Open(h, b.ref)
		if err := s.Check(); err != nil {
			t.Fatal(err)
		}
		g, ok := s.FindGroup([]byte("g"))
		if !ok || g.Pending() != 1 || g.Consumers() != 2 || s.Len() != 2 || s.Groups() != 2 {
			t.Errorf("type %d: %d entries, %d groups, %d pending; want 2, 2, 1, and 2 consumers",
				typ, s.Len(), s.Groups(), g.Pending())
		}
		added, deleted := uint64(3), streamlog.ID{Ms: 1, Seq: 2}
		if typ == rdb.TypeStream {
			added, deleted = 2, streamlog.ID{}
		}
		c, _ := g.FindConsumer([]byte("c"))
		if s.Added() != added || s.MaxDeletedID() != deleted || c.Active() != c.Seen() ||
			(s.FirstID() != streamlog.ID{Ms: 1, Seq: 1}) {
			t.Errorf("type %d: added %d, deleted %v, active %d, first %v; want %d, %v, %d, 1-1",
				typ, s.Added(), s.MaxDeletedID(), c.Active(), s.FirstID(), added, deleted, c.Seen())
		}
		streamlog.Free(h, b.ref)
	}
}
