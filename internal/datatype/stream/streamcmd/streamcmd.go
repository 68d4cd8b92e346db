// Package streamcmd implements the stream commands.
//
// There is a file for each command or small group: its parsed form, its parser
// and its handler. Replies go straight from the blocks of a stream to the reply
// buffer.
//
// What a command puts into the feed are its effects: IDs that were chosen, limits
// that a trimming reached, one XCLAIM for each entry that a consumer got.
//
// Consumer groups are part of the value: a change to them breaks a WATCH and
// invalidates tracked copies. The time at which a consumer was last seen does not
// count, so polling an idle stream disturbs nobody.
package streamcmd

import (
	"sync"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/datatype/stream"
	"sigrun/internal/datatype/stream/streamlog"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
)

// read looks k up for a reading command: ok is false if it is absent, and err
// set if it holds no stream.
func read(c *command.Ctx, k keyspace.Key) (s streamlog.Stream, ok bool, err error) {
	o, ok, err := c.Read(k, stream.Is)
	if ok {
		s = stream.Of(o)
	}
	return s, ok, err
}

// mutate looks k up for a command that may change it.
func mutate(c *command.Ctx, k keyspace.Key) (m keyspace.Mutable, s streamlog.Stream, ok bool, err error) {
	if ok, err = c.Mutate(&m, k, stream.Is); ok {
		s = stream.Of(m.Object)
	}
	return m, s, ok, err
}

// readToChange looks k up for a command that may change it, but looks it up as if
// it only read.
func readToChange(c *command.Ctx, k keyspace.Key) (m keyspace.Mutable, s streamlog.Stream, ok bool, err error) {
	m, s, ok, err = mutate(c, k)
	lookedUp(c, k, ok || err != nil)
	return m, s, ok, err
}

// lookedUp counts the look-up of a key, and tells if it is absent, as the real
// server does that looks it up a second time.
func lookedUp(c *command.Ctx, k keyspace.Key, ok bool) {
	if ok {
		c.Tx.Stats.Hits++
		return
	}
	c.Tx.Stats.Misses++
	c.Event(command.EventKeyMiss, "keymiss", k.B)
}

// store makes k, which is absent, hold a new stream.
func store(c *command.Ctx, k keyspace.Key) streamlog.Stream {
	s, ref := streamlog.New(c.Tx.Heap(k))
	c.Tx.Store(k, value.KindStream, uint64(ref), keyspace.NoExpiry)
	c.Event(command.EventNew, "new", k.B)
	return s
}

// replyID answers with an ID.
func replyID(w *resp.Writer, id streamlog.ID) {
	w.BulkHeader(id.TextLen())
	w.Buf = id.AppendText(w.Buf)
	w.BulkEnd()
}

// replyEntry answers with the entry where it stands.
func replyEntry(w *resp.Writer, it *streamlog.Iter) {
	w.Array(2)
	replyID(w, it.ID())
	w.Array(2 * it.Pairs())
	lp, fields, body := it.Packed()
	if fields == listpack.End {
		w.Listpack(lp, body, 2*it.Pairs())
		return
	}
	for range it.Pairs() {
		fields, _ = w.Listpack(lp, fields, 1)
		body, _ = w.Listpack(lp, body, 1)
	}
}

// replyRange answers with up to count entries of it, 0 meaning all.
func replyRange(w *resp.Writer, it streamlog.Iter, count int64) {
	mark, n := w.Mark(), 0
	for it.Next() {
		replyEntry(w, &it)
		n++
		if int64(n) == count {
			break
		}
	}
	w.PatchArray(mark, n)
}

// line is an effect under construction.
type line struct {
	words [][]byte
	text  []byte
}

var lines = sync.Pool{New: func() any { return &line{text: make([]byte, 0, 8*streamlog.MaxIDLen)} }}

// newLine begins a line with words, which live until the line is propagated.
func newLine(words ...[]byte) *line {
	l := lines.Get().(*line)
	l.words, l.text = append(l.words[:0], words...), l.text[:0]
	return l
}

// word adds words.
func (l *line) word(words ...[]byte) { l.words = append(l.words, words...) }

// int, uint and id add numbers.
func (l *line) int(n int64) {
	start := len(l.text)
	l.text = num.AppendInt(l.text, n)
	l.word(l.since(start))
}

func (l *line) uint(n uint64) {
	start := len(l.text)
	l.text = num.AppendUint(l.text, n)
	l.word(l.since(start))
}

func (l *line) id(id streamlog.ID) { l.word(l.idText(id)) }

func (l *line) idText(id streamlog.ID) []byte {
	start := len(l.text)
	l.text = id.AppendText(l.text)
	return l.since(start)
}

// since is the text that was added; it stays as it is when more is.
func (l *line) since(start int) []byte { return l.text[start:len(l.text):len(l.text)] }

// propagate records the line as an effect.
func (l *line) propagate(c *command.Ctx) {
	c.Effect(l.words...)
	clear(l.words)
	lines.Put(l)
}
