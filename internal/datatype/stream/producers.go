package stream

import (
	"bytes"

	"sigrun/internal/datatype/stream/streamlog"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
)

// This file saves and loads a stream's producers. Package rdb describes their bytes.

// Retention returns how long and how many idempotent IDs a new stream remembers under these settings.
func Retention(l *value.Limits) streamlog.Retention {
	if r := (streamlog.Retention{Seconds: l.IDMPSeconds, Records: l.IDMPRecords}); r.Valid() {
		return r
	}
	return streamlog.DefaultRetention
}

func appendProducersHead(dst []byte, sum streamlog.Summary) []byte {
	return appendNumbers(dst, uint64(sum.Seconds), uint64(sum.Records), sum.Producers)
}

func appendTotals(dst []byte, sum streamlog.Summary) []byte {
	return appendNumbers(dst, sum.Added, sum.Duplicates)
}

func appendNumbers(dst []byte, numbers ...uint64) []byte {
	var part []byte
	for _, n := range numbers {
		part = rdb.AppendLen(part, n)
	}
	return rdb.AppendProducersPart(dst, part)
}

func appendProducer(dst []byte, p streamlog.Producer) []byte {
	part := rdb.AppendLen(rdb.AppendString(nil, p.Name, nil), uint64(len(p.Records)))
	for _, rec := range p.Records {
		part = appendID(rdb.AppendString(part, rec.IID, nil), rec.ID)
	}
	return rdb.AppendProducersPart(dst, part)
}

// retention adds the command that sets the retention of a stream that uses producers.
func (l *line) retention(key []byte, sum streamlog.Summary) {
	if !sum.InUse {
		return
	}
	l.begin("XCFGSET")
	l.word(key)
	l.keywords("IDMP-DURATION")
	l.int(int64(sum.Seconds))
	l.keywords("IDMP-MAXSIZE")
	l.int(int64(sum.Records))
	l.end()
}

func (l *line) records(key []byte, p streamlog.Producer) {
	for _, rec := range p.Records {
		l.begin("XIDMPRECORD")
		l.word(key)
		l.word(p.Name)
		l.word(rec.IID)
		l.id(rec.ID)
		l.end()
	}
}

// producers reads what follows the groups, if anything does.
func (l *loading) producers() {
	hasParts := l.version <= 3 && rdb.ProducerParts{Reader: l.r}.More()
	if !hasParts && l.version < 4 {
		return
	}
	var r streamlog.Retention
	var n, added, duplicates uint64
	l.part(func() {
		r.Seconds = int(min(l.len(), streamlog.MaxSeconds+1))
		r.Records = int(min(l.len(), streamlog.MaxRecords+1))
		n = l.len()
	})
	if !r.Valid() {
		l.fail("Stream IDMP duration or max entries out of range")
		return
	}
	p := l.s.Producers()
	isOwn := r != streamlog.DefaultRetention && r != p.Summary().Retention
	p.SetRetention(r)
	for ; n > 0 && l.err == nil; n-- {
		l.part(l.producer)
	}
	l.part(func() { added, duplicates = l.len(), l.len() })
	// Redis writes all this for each stream, so only the figures tell whether it uses producers.
	if hasParts || isOwn || added > 0 || duplicates > 0 {
		p.SetTotals(added, duplicates)
	}
}

// part calls read to read the next part of the producers.
func (l *loading) part(read func()) {
	if l.version > 3 || l.err != nil {
		read()
		return
	}
	outer := l.r
	var part []byte
	part, l.err = rdb.ProducerParts{Reader: outer}.Next()
	if l.err != nil {
		return
	}
	l.r = rdb.NewBytesReader(part)
	read()
	l.r = outer
	if l.err != nil { // the error's offset is relative to the part, so replace it
		l.err = outer.Corruptf("Stream IDMP entries loading failed.")
	}
}

func (l *loading) producer() {
	name := bytes.Clone(l.text())
	for n := l.len(); n > 0 && l.err == nil; n-- {
		rec := streamlog.Record{IID: l.text(), ID: l.id()}
		if len(name) == 0 || len(rec.IID) == 0 {
			l.fail("Stream IDMP entry without a name")
		}
		if l.err == nil {
			l.s.Producers().Add(name, rec)
		}
	}
}
