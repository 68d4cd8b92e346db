// Package streamcmd implements the stream commands.
//
// There is a file for each command or small group: its parsed form, its parser
// and its handler. Replies go straight from the blocks of a stream to the reply
// buffer.
//
// What a command puts into the feed are its effects: IDs that were chosen, limits
// that a trimming reached, one XCLAIM for each entry that a consumer got. They are
// commands that Valkey 9.1 knows, wherever those can say it; recent.go has the rest.
//
// Consumer groups are part of the value: a change to them breaks a WATCH and
// invalidates tracked copies. The time at which a consumer was last seen does not
// count, so polling an idle stream disturbs nobody.
package streamcmd

import (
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

// existing looks up the command's stream for writing, and returns ErrNoKey if it is missing.
func existing(c *command.Ctx) (m keyspace.Mutable, s streamlog.Stream, err error) {
	m, s, ok, err := mutate(c, c.Keys[0])
	if err == nil && !ok {
		err = command.ErrNoKey
	}
	return m, s, err
}

// readToChange looks up k for writing, but counts a keyspace hit or miss as a read does.
func readToChange(c *command.Ctx, k keyspace.Key) (m keyspace.Mutable, s streamlog.Stream, ok bool, err error) {
	m, s, ok, err = mutate(c, k)
	lookedUp(c, k, ok || err != nil)
	return m, s, ok, err
}

// lookedUp counts a keyspace hit, or a miss with its keymiss event, to match a read lookup that Valkey makes at this
// point.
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
	s.Producers().SetRetention(stream.Retention(c.Settings.Limits))
	c.Tx.Store(k, value.KindStream, uint64(ref), keyspace.NoExpiry)
	c.Event(command.EventNew, "new", k.B)
	return s
}

// fromPrimary reports whether the command comes from a primary or an AOF. It then states what has happened there.
func fromPrimary(c *command.Ctx) bool { return c.Origin == command.FromReplay }

// replyID answers with an ID.
func replyID(w *resp.Writer, id streamlog.ID) {
	w.BulkHeader(id.TextLen())
	w.Buf = id.AppendText(w.Buf)
	w.BulkEnd()
}

// replyEntry writes the iterator's current entry.
func replyEntry(w *resp.Writer, it *streamlog.Iter) {
	w.Array(2)
	replyIDAndFields(w, it)
}

func replyIDAndFields(w *resp.Writer, it *streamlog.Iter) {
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

// replyRange writes up to count entries from the iterator, or all if count is 0.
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

// Handlers returns the handlers of this package by the names of their rows.
func Handlers() map[string]command.Handler {
	return map[string]command.Handler{
		"xack":                  runXAck,
		"xackdel":               runXAckDel,
		"xadd":                  runXAdd,
		"xautoclaim":            runXAutoClaim,
		"xcfgset":               runXCfgSet,
		"xclaim":                runXClaim,
		"xdel":                  runXDel,
		"xdelex":                runXDelEx,
		"xgroup|create":         runGroupCreate,
		"xgroup|createconsumer": runGroupCreateConsumer,
		"xgroup|delconsumer":    runGroupDelConsumer,
		"xgroup|destroy":        runGroupDestroy,
		"xgroup|help":           runGroupHelp,
		"xgroup|setid":          runGroupSetID,
		"xidmprecord":           runXIDMPRecord,
		"xinfo|consumers":       runInfoConsumers,
		"xinfo|groups":          runInfoGroups,
		"xinfo|help":            runInfoHelp,
		"xinfo|stream":          runInfoStream,
		"xlen":                  runXLen,
		"xnack":                 runXNack,
		"xpending":              runXPending,
		"xrange":                runXRange,
		"xread":                 runXRead,
		"xreadgroup":            runXReadGroup,
		"xrevrange":             runXRevRange,
		"xsetid":                runXSetID,
		"xtrim":                 runXTrim,
	}
}
