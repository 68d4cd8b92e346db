package stream

import (
	"bytes"
	"encoding/binary"

	"sigrun/internal/base/clock"
	"sigrun/internal/datatype/stream/streamlog"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
)

// loader returns a decoder for version 1 to 5 of the RDB stream format; 4 and 5 exist only in Redis. It validates
// blocks, order and counts entry by entry.
func loader(version int) value.Loader {
	return func(r *rdb.Reader, b value.Builder) error {
		s, ref := streamlog.New(b.Heap())
		s.Producers().SetRetention(Retention(b.Limits()))
		l := loading{r: r, s: s, version: version}
		l.growing = func() { value.Growing(b, value.KindStream, uint64(ref), s.PlainBytes()) }
		if err := l.stream(); err != nil {
			streamlog.Free(b.Heap(), ref)
			return err
		}
		b.Value(value.KindStream, uint64(ref))
		return nil
	}
}

// loading is a stream being read. The first error stays.
type loading struct {
	r       *rdb.Reader
	s       streamlog.Stream
	version int
	err     error
	name    []byte
	growing func() // calls value.Growing
}

func (l *loading) len() (n uint64) {
	if l.err == nil {
		n, l.err = l.r.Len()
	}
	return n
}

func (l *loading) millis() (ms int64) {
	if l.err == nil {
		ms, l.err = l.r.Millis()
	}
	return ms
}

func (l *loading) id() streamlog.ID { return streamlog.ID{Ms: l.len(), Seq: l.len()} }

func (l *loading) rawID() (id streamlog.ID) {
	if l.err != nil {
		return id
	}
	b, err := l.r.Bytes(idBytes)
	if err != nil {
		l.err = err
		return id
	}
	return parseID(b)
}

func parseID(b []byte) streamlog.ID {
	return streamlog.ID{Ms: binary.BigEndian.Uint64(b), Seq: binary.BigEndian.Uint64(b[8:])}
}

// text reads a string, which is valid until the next call.
func (l *loading) text() []byte {
	if l.err == nil {
		l.name, l.err = l.r.AppendString(l.name[:0])
	}
	return l.name
}

// fail records damage that the reader did not report.
func (l *loading) fail(format string, args ...any) {
	if l.err == nil {
		l.err = l.r.Corruptf(format, args...)
	}
}

func (l *loading) stream() error {
	for n := l.len(); n > 0 && l.err == nil; n-- {
		l.growing()
		l.node()
	}
	l.head()
	for n := l.len(); n > 0 && l.err == nil; n-- {
		l.group()
	}
	l.sorted(streamlog.SortGroups(l.s), "Duplicated consumer group name loaded from RDB")
	if l.err == nil {
		l.producers()
	}
	return l.err
}

// node reads a block of entries.
func (l *loading) node() {
	var key streamlog.ID
	b, err := l.r.String()
	switch {
	case err != nil:
		l.err = err
		return
	case len(b) != idBytes:
		l.fail("Stream node key entry is not the size of a stream ID")
		return
	}
	key = parseID(bytes.Clone(b))
	b, l.err = l.r.Listpack()
	if l.err != nil {
		return
	}
	if l.s.AddNode(key, b) != nil {
		l.fail("Stream listpack integrity check failed.")
	}
}

// head reads the metadata between the blocks and the groups. It skips the first ID, which the blocks have already
// given.
func (l *loading) head() {
	top := l.s.LastID()
	miscounted := l.len() != l.s.Len()
	switch {
	case miscounted && l.s.Nodes() == 0 && !l.r.InFile(): // Valkey's RESTORE refuses it
		l.fail("Stream length inconsistent with rax entries")
	case miscounted:
		l.r.Note(rdb.NoteStreamLength)
	}
	last := l.id()
	if last.Less(top) {
		l.fail("Stream last ID is lower than that of its last entry")
	}
	l.s.SetLastID(last)
	l.s.SetAdded(l.s.Len())
	if l.version >= 2 {
		l.id()
		l.s.SetMaxDeletedID(l.id())
		l.s.SetAdded(l.len())
	}
	if miscounted { // Redis 7.0 began this counter with the wrong length
		l.s.SetAdded(max(l.s.Added(), l.s.Len()))
	}
}

func (l *loading) group() {
	name := bytes.Clone(l.text())
	last := l.id()
	read := l.s.EntriesUpTo(last)
	if l.version >= 2 {
		read = int64(l.len())
	}
	if l.err != nil {
		return
	}
	g := streamlog.AppendGroup(l.s, name, last, read)
	for n := l.len(); n > 0 && l.err == nil; n-- {
		id, ms, count := l.rawID(), l.millis(), l.len()
		if l.err == nil && !g.AddLoose(id, clock.UnixMilli(ms), count) {
			l.fail("Duplicated global PEL entry loading stream consumer group")
		}
	}
	for n := l.len(); n > 0 && l.err == nil; n-- {
		l.consumer(g)
	}
	l.sorted(streamlog.SortConsumers(g), "Duplicate stream consumer detected")
	if l.version >= 5 {
		l.released(g)
	}
	if l.err == nil && !g.AllTaken() {
		l.fail("NACK entry without consumer loading stream consumer group")
	}
}

// sorted takes the result of sorting the groups or consumers. Servers write them in order,
// but other programs need not.
func (l *loading) sorted(o streamlog.Order, duplicate string) {
	switch o {
	case streamlog.Unordered:
		l.r.Note(rdb.NoteStreamOrder)
	case streamlog.Duplicate:
		l.fail("%s", duplicate)
	}
}

func (l *loading) consumer(g streamlog.Group) {
	name := l.text()
	seen := l.millis()
	active := seen
	if l.version >= 3 {
		active = l.millis()
	}
	if l.err != nil {
		return
	}
	if rdb.IsPlaceholder(name, seen) {
		l.released(g)
		return
	}
	c := streamlog.AppendConsumer(g, name, clock.UnixMilli(seen))
	c.SetActive(clock.UnixMilli(active))
	for n := l.len(); n > 0 && l.err == nil; n-- {
		id := l.rawID()
		if l.err == nil && !g.Take(id, c) {
			l.fail("Consumer entry not found in group global PEL")
		}
	}
}

// released reads which pending entries no consumer owns.
func (l *loading) released(g streamlog.Group) {
	for n := l.len(); n > 0 && l.err == nil; n-- {
		id := l.rawID()
		if l.err == nil && !g.Released().Take(id) {
			l.fail("Stream NACK zone entry not found in group global PEL")
		}
	}
}
