package stream

import (
	"encoding/binary"
	"math"

	"sigrun/internal/base/num"
	"sigrun/internal/datatype/stream/streamlog"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
)

// appendRDB appends the form of TypeStream3, see rdb.
func appendRDB(dst []byte, o value.Object, p *rdb.Compressor) []byte {
	s := Of(o)
	dst = rdb.AppendLen(dst, s.Nodes())
	s.EachNode(func(key streamlog.ID, lp []byte) { dst = appendNode(dst, key, lp, p) })
	dst = appendHead(dst, s.Len(), s.LastID(), s.FirstID(), s.MaxDeletedID(), s.Added(), s.Groups())
	for i := range s.Groups() {
		dst = appendGroup(dst, s.Group(i), p)
	}
	if sum := s.Producers().Summary(); sum.InUse {
		dst = appendProducersHead(dst, sum)
		for producer := range s.Producers().All() {
			dst = appendProducer(dst, producer)
		}
		dst = appendTotals(dst, sum)
	}
	return dst
}

func appendNode(dst []byte, key streamlog.ID, lp []byte, p *rdb.Compressor) []byte {
	return rdb.AppendString(appendKey(dst, key), lp, p)
}

// appendKey appends what comes before a block of entries.
func appendKey(dst []byte, key streamlog.ID) []byte {
	return appendRawID(rdb.AppendLen(dst, idBytes), key)
}

// appendHead appends what is between the blocks and the groups.
func appendHead(dst []byte, length uint64, last, first, deleted streamlog.ID, added uint64, groups int) []byte {
	dst = rdb.AppendLen(dst, length)
	for _, id := range [...]streamlog.ID{last, first, deleted} {
		dst = appendID(dst, id)
	}
	return rdb.AppendLen(rdb.AppendLen(dst, added), uint64(groups))
}

func appendGroupHead(dst, name []byte, last streamlog.ID, read int64, pending uint64, p *rdb.Compressor) []byte {
	dst = appendID(rdb.AppendString(dst, name, p), last)
	return rdb.AppendLen(rdb.AppendLen(dst, uint64(read)), pending)
}

func appendNack(dst []byte, id streamlog.ID, ms int64, count uint64) []byte {
	dst = rdb.AppendMillis(appendRawID(dst, id), ms)
	return rdb.AppendLen(dst, count)
}

func appendConsumerHead(dst, name []byte, seen, active int64, pending uint64, p *rdb.Compressor) []byte {
	dst = rdb.AppendMillis(rdb.AppendString(dst, name, p), seen)
	return rdb.AppendLen(rdb.AppendMillis(dst, active), pending)
}

// appendConsumersHead appends the number of a group's consumers. Entries released by XNACK are saved under a
// placeholder consumer: if there are any, it also appends that consumer's header, and the caller appends their IDs.
// taken reports whether a consumer name is in use.
func appendConsumersHead(dst []byte, consumers int, released uint64, taken func(name []byte) bool) []byte {
	if released == 0 {
		return rdb.AppendLen(dst, uint64(consumers))
	}
	name := []byte(rdb.ReleasedConsumer)
	for taken(name) {
		name = append(name, '-')
	}
	dst = rdb.AppendLen(dst, uint64(consumers)+1)
	return appendConsumerHead(dst, name, 0, streamlog.Never, released, nil)
}

func appendGroup(dst []byte, g streamlog.Group, pack *rdb.Compressor) []byte {
	dst = appendGroupHead(dst, g.Name(), g.LastID(), g.EntriesRead(), g.Pending(), pack)
	for p := g.PendingFrom(streamlog.ID{}); p.Ok(); p.Next() {
		dst = appendNack(dst, p.ID(), int64(p.Nack().Time()), p.Nack().Count())
	}
	dst = appendConsumersHead(dst, g.Consumers(), g.Released().Len(), func(name []byte) bool {
		_, ok := g.FindConsumer(name)
		return ok
	})
	for n := range g.Released().All() {
		dst = appendRawID(dst, n.ID())
	}
	for i := range g.Consumers() {
		o := g.Consumer(i)
		dst = appendConsumerHead(dst, o.Name(), int64(o.Seen()), int64(o.Active()), o.Pending(), pack)
		for p := g.PendingOf(o, streamlog.ID{}); p.Ok(); p.Next() {
			dst = appendRawID(dst, p.ID())
		}
	}
	return dst
}

// idBytes is the size of a raw, fixed-width ID in an RDB file.
const idBytes = 16

func appendRawID(dst []byte, id streamlog.ID) []byte {
	dst = binary.BigEndian.AppendUint64(dst, id.Ms)
	return binary.BigEndian.AppendUint64(dst, id.Seq)
}

func appendID(dst []byte, id streamlog.ID) []byte {
	return rdb.AppendLen(rdb.AppendLen(dst, id.Ms), id.Seq)
}

// line builds command lines and appends them to dst, reusing its buffers.
type line struct {
	dst   []byte
	words [][]byte
	texts []byte
}

func (l *line) begin(words ...string) {
	l.words, l.texts = l.words[:0], l.texts[:0]
	l.keywords(words...)
}

func (l *line) keywords(words ...string) {
	for _, w := range words {
		l.words = append(l.words, []byte(w))
	}
}

func (l *line) word(b []byte) { l.words = append(l.words, b) }

func (l *line) text(add func(dst []byte) []byte) {
	start := len(l.texts)
	l.texts = add(l.texts)
	l.word(l.texts[start:len(l.texts):len(l.texts)])
}

func (l *line) id(id streamlog.ID) { l.text(id.AppendText) }
func (l *line) int(n int64)        { l.text(func(b []byte) []byte { return num.AppendInt(b, n) }) }
func (l *line) uint(n uint64)      { l.text(func(b []byte) []byte { return num.AppendUint(b, n) }) }
func (l *line) entry(e listpack.Entry) {
	l.text(func(b []byte) []byte { return listpack.AppendText(b, e) })
}
func (l *line) end() { l.dst = resp.AppendCommand(l.dst, l.words...) }

// appendCommands appends an XADD for each entry, then what they don't bring
// about: counters, groups, consumers, pending entries, producers.
func appendCommands(dst, key []byte, o value.Object) []byte {
	s := Of(o)
	l := &line{dst: dst}
	it := s.Range(streamlog.ID{}, streamlog.MaxID, false)
	l.entries(key, &it)
	l.numbers(key, s.Len(), s.LastID(), s.Added(), s.MaxDeletedID())
	for i := range s.Groups() {
		l.group(key, s.Group(i))
	}
	l.retention(key, s.Producers().Summary())
	for producer := range s.Producers().All() {
		l.records(key, producer)
	}
	return l.dst
}

// entries appends an XADD for each entry of the iterator.
func (l *line) entries(key []byte, it *streamlog.Iter) {
	for it.Next() {
		l.begin("XADD")
		l.word(key)
		l.id(it.ID())
		for range it.Pairs() {
			field, value := it.Pair()
			l.entry(field)
			l.entry(value)
		}
		l.end()
	}
}

// numbers appends the XSETID that restores a stream's metadata. If length is 0, it first creates the empty stream.
func (l *line) numbers(key []byte, length uint64, last streamlog.ID, added uint64, deleted streamlog.ID) {
	if length == 0 { // XADD with MAXLEN 0 creates an empty stream
		l.begin("XADD")
		l.word(key)
		l.keywords("MAXLEN", "0", "0-1", "x", "y")
		l.end()
	}
	l.begin("XSETID")
	l.word(key)
	l.id(last)
	l.word([]byte("ENTRIESADDED"))
	l.uint(added)
	l.word([]byte("MAXDELETEDID"))
	l.id(deleted)
	l.end()
}

func (l *line) group(key []byte, g streamlog.Group) {
	l.create(key, g.Name(), g.LastID(), g.EntriesRead())
	for i := range g.Consumers() {
		c := g.Consumer(i)
		l.createConsumer(key, g.Name(), c.Name())
		for p := g.PendingOf(c, streamlog.ID{}); p.Ok(); p.Next() {
			l.claim(key, g.Name(), c.Name(), p.ID(), int64(p.Nack().Time()), p.Nack().Count())
		}
	}
	for n := range g.Released().All() {
		l.release(key, g.Name(), n.ID(), n.Count())
	}
}

func (l *line) create(key, group []byte, last streamlog.ID, read int64) {
	l.begin("XGROUP", "CREATE")
	l.word(key)
	l.word(group)
	l.id(last)
	l.word([]byte("ENTRIESREAD"))
	l.int(read)
	l.end()
}

func (l *line) createConsumer(key, group, name []byte) {
	l.begin("XGROUP", "CREATECONSUMER")
	l.word(key)
	l.word(group)
	l.word(name)
	l.end()
}

func (l *line) claim(key, group, name []byte, id streamlog.ID, ms int64, count uint64) {
	l.begin("XCLAIM")
	l.word(key)
	l.word(group)
	l.word(name)
	l.word([]byte("0"))
	l.id(id)
	l.word([]byte("TIME"))
	l.int(ms)
	l.word([]byte("RETRYCOUNT"))
	l.uint(count)
	l.word([]byte("JUSTID"))
	l.word([]byte("FORCE"))
	l.end()
}

func (l *line) release(key, group []byte, id streamlog.ID, count uint64) {
	l.begin("XNACK")
	l.word(key)
	l.word(group)
	l.keywords("FAIL", "IDS", "1")
	l.id(id)
	l.keywords("RETRYCOUNT")
	l.uint(min(count, math.MaxInt64))
	l.keywords("FORCE")
	l.end()
}
