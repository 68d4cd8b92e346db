package stream

import (
	"bytes"
	"strings"
	"testing"

	"sigrun/internal/datatype/stream/streamlog"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/testkit/heaptest"
)

// group returns the RDB bytes of a stream with one group, up to the end of its consumers. Both entries are pending, and
// 1-0 has no owner yet.
func group(t testing.TB) []byte {
	h := heaptest.New(t)
	s, ref := streamlog.New(h)
	defer streamlog.Free(h, ref)
	for i := range 2 {
		s.Append(streamlog.ID{Ms: uint64(i + 1)}, [][]byte{[]byte("f"), []byte("v")},
			streamlog.Limits{Bytes: 4096, Entries: 10})
	}
	body := rdb.AppendLen(nil, s.Nodes())
	s.EachNode(func(key streamlog.ID, lp []byte) { body = appendNode(body, key, lp, nil) })
	body = appendHead(body, 2, streamlog.ID{Ms: 2}, streamlog.ID{Ms: 1}, streamlog.ID{}, 2, 1)
	body = appendGroupHead(body, []byte("g"), streamlog.ID{Ms: 2}, 2, 2, nil)
	body = appendNack(appendNack(body, streamlog.ID{Ms: 1}, 1000, 1), streamlog.ID{Ms: 2}, 2000, 3)
	body = appendConsumerHead(rdb.AppendLen(body, 1), []byte("c"), 5000, 4000, 1, nil)
	return appendRawID(body, streamlog.ID{Ms: 2})
}

// producers is the end of a stream of Redis 8.6: p has sent i, which became 1-0.
const producers = "\x40\x64\x0a\x01\x01p\x01\x01i\x01\x00\x01\x00"

// TestRedis loads streams as Redis 8.6 and 8.8 save them.
func TestRedis(t *testing.T) {
	h := heaptest.New(t)
	head := group(t)
	released := appendRawID(rdb.AppendLen(bytes.Clone(head), 1), streamlog.ID{Ms: 1})
	b := &built{h: h}
	if err := b.load(rdb.TypeRedisStream5, append(bytes.Clone(released), producers...)); err != nil {
		t.Fatal(err)
	}
	s := streamlog.Open(h, b.ref)
	if err := s.Check(); err != nil {
		t.Fatal(err)
	}
	if g := s.Group(0); g.Pending() != 2 || g.Released().Len() != 1 || g.Consumers() != 1 {
		t.Errorf("%d pending, %d released, %d consumers; want 2, 1, 1", g.Pending(), g.Released().Len(), g.Consumers())
	}
	id, _ := s.Producers().Find([]byte("p"), []byte("i"))
	if sum := s.Producers().Summary(); id.Ms != 1 || sum.Records != 10 || sum.Added != 1 {
		t.Errorf("Find = %v, Summary = %+v; want 1-0, Records 10, Added 1", id, sum)
	}
	streamlog.Free(h, b.ref)

	for name, c := range map[string]struct {
		typ  byte
		body string
	}{
		"8.6, an entry of nobody": {rdb.TypeRedisStream4, string(head) + producers},
		"8.8, an entry of nobody": {rdb.TypeRedisStream5, string(head) + "\x00" + producers},
		"8.8, released and owned": {
			rdb.TypeRedisStream5,
			string(appendRawID(rdb.AppendLen(bytes.Clone(head), 1), streamlog.ID{Ms: 2})) + producers,
		},
		"8.8, released and not pending": {
			rdb.TypeRedisStream5,
			string(appendRawID(rdb.AppendLen(bytes.Clone(head), 1), streamlog.ID{Ms: 3})) + producers,
		},
		"8.8, no duration":  {rdb.TypeRedisStream5, string(released) + "\x00" + producers[2:]},
		"8.8, an empty IID": {rdb.TypeRedisStream5, string(released) + strings.Replace(producers, "\x01i", "\x00", 1)},
		"8.8, no end":       {rdb.TypeRedisStream5, string(released)},
		"8.8, cut":          {rdb.TypeRedisStream5, string(released) + producers[:9]},
	} {
		if err := b.load(c.typ, []byte(c.body)); err == nil {
			t.Errorf("%s: loaded, want an error", name)
			streamlog.Free(h, b.ref)
		}
	}
	if n := h.Used(); n != 0 {
		t.Errorf("%d bytes were not freed", n)
	}
}
