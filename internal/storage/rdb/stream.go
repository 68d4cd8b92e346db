package rdb

import (
	"bytes"

	"sigrun/internal/ds/listpack"
)

// The streams of Redis 8.6 and 8.8 have two things that TypeStream3 has no place for. Sigrun adds them in ways that
// older servers accept, in files and in payloads alike.
//
// Entries released by XNACK belong to a placeholder: the first consumer of their group, which lists them in queue
// order. Older servers treat it as an ordinary consumer, so XAUTOCLAIM finds the entries there.
//
// The idempotent producers follow the value. Redis's types store them at the end of the value:
//
//	seconds, records for each producer, count
//	for each producer: name, count, (IID, ms, seq)…
//	records added, duplicates
//
// Sigrun stores each of these lines, called a part, in its own AUX record. Older servers skip unknown AUX records in
// files, and whatever follows the value in a DUMP payload.

// ReleasedConsumer is the name prefix of the placeholder consumer that holds the entries released by XNACK.
const ReleasedConsumer = "xnack"

// IsPlaceholder reports whether a consumer only exists to hold the entries released by XNACK. Its last-seen time is 0,
// unlike that of any real consumer.
func IsPlaceholder(name []byte, seen int64) bool {
	return seen == 0 && bytes.HasPrefix(name, []byte(ReleasedConsumer))
}

// producersAux starts each AUX record of a stream's producers: OpAux and the length-prefixed record name.
const producersAux = "\xfa\x10sigrun-producers"

// noProducers is Redis's encoding for a stream that has never had an idempotent producer: 100 seconds, 100 records, and
// three zeros.
const noProducers = "\x40\x64\x40\x64\x00\x00\x00"

// AppendProducersPart appends an AUX record with one part of a stream's idempotent producer state.
func AppendProducersPart(dst, part []byte) []byte {
	return AppendString(append(dst, producersAux...), part, nil)
}

// ProducerParts reads the AUX records that follow a stream and hold its idempotent producers.
type ProducerParts struct{ Reader *Reader }

// More reports whether another producer record comes next. It reads ahead only as far as the bytes match, so it never
// waits for bytes beyond the end of a file.
func (p ProducerParts) More() bool {
	for i := range len(producersAux) {
		if p.Reader.fill(i+1) != nil || p.Reader.buffered()[i] != producersAux[i] {
			return false
		}
	}
	return true
}

// Next returns the content of the next producer record, which must exist. The slice is valid until the next read.
func (p ProducerParts) Next() ([]byte, error) {
	if !p.More() {
		return nil, p.Reader.Corruptf("Stream IDMP entries loading failed.")
	}
	p.Reader.pos += len(producersAux)
	return p.Reader.String()
}

func (p ProducerParts) skip() (err error) {
	for err == nil && p.More() {
		_, err = p.Next()
	}
	return err
}

// skipProducers skips the idempotent producers at the end of a stream from Redis 8.6 or later.
func skipProducers(r *Reader) error {
	records := func(r *Reader) error { return r.counted(skipString, skipLen, skipLen) }
	producers := func(r *Reader) error { return r.counted(skipString, records) }
	return r.times(1, skipLen, skipLen, producers, skipLen, skipLen)
}

// The sizes of an ID and a time in a stream's groups, in bytes.
const streamIDLen, streamTimeLen = 16, 8

// streamType is the type byte of streams in a version.
func streamType(version int) byte {
	switch {
	case version >= Version:
		return TypeStream3
	case version >= VersionRedis88:
		return TypeRedisStream5 - firstRedisType + FirstOwnType
	case version >= VersionRedis86:
		return TypeRedisStream4 - firstRedisType + FirstOwnType
	case version >= VersionRedis72:
		return TypeStream3
	case version >= VersionRedis70:
		return TypeStream2
	}
	return TypeStream
}

// stream converts a stream, and leaves out the counters and times that the target version lacks. skipStream
// shows the layout.
func (d *downgrader) stream(byte) {
	counters := d.version >= VersionRedis70
	d.begin(streamType(d.version))
	d.blocks()
	d.lens(3, true)
	d.lens(5, counters)
	d.each(func() {
		d.string()
		d.lens(2, true)
		d.lens(1, counters)
		d.each(func() { d.bytes(streamIDLen + streamTimeLen); d.len() })
		if foreign(d.version) && d.version >= VersionRedis88 {
			d.consumersAndReleased()
		} else {
			d.each(d.consumer)
		}
	})
	d.producers()
}

// blocks copies the blocks of entries. Trimming can leave the first one with only deleted entries. Redis 8.8 refuses
// such a block, so the versions that it reads do not get it.
func (d *downgrader) blocks() {
	n := d.readLen()
	if n == 0 {
		d.buf = AppendLen(d.buf, 0)
		return
	}
	d.text = append(d.text[:0], d.readString()...)
	first := d.readString()
	if !d.valid(first) {
		return
	}
	if d.version < Version && hasNoEntries(first) {
		d.buf = AppendLen(d.buf, n-1)
	} else {
		d.buf = AppendString(AppendLen(d.buf, n), d.text, nil)
		first, _ = d.inReadersForm(first)
		d.buf = AppendString(d.buf, first, d.pack)
	}
	for ; n > 1 && d.err == nil; n-- {
		d.string()
		d.listpack()
		d.spill()
	}
}

// hasNoEntries reads the first element of a block, which counts the entries that are not deleted.
func hasNoEntries(block []byte) bool {
	count := listpack.First(block)
	if count == listpack.End {
		return true
	}
	e, _ := listpack.GetNext(block, count)
	return e.IsInt && e.Int == 0
}

func (d *downgrader) consumer() {
	d.string()
	d.bytes(streamTimeLen)
	d.consumerRest()
}

// consumerRest converts what follows the time at which a consumer was seen.
func (d *downgrader) consumerRest() {
	active := d.readMillis()
	if d.version >= VersionRedis72 {
		d.buf = AppendMillis(d.buf, active)
	}
	d.each(func() { d.bytes(streamIDLen) })
}

// consumersAndReleased converts a group's consumers for Redis 8.8. It drops the placeholder consumer, and lists its
// released IDs after the real consumers.
func (d *downgrader) consumersAndReleased() {
	n := d.readLen()
	if n == 0 {
		d.buf = AppendLen(AppendLen(d.buf, 0), 0)
		return
	}
	released := copier{r: d.r}
	d.text = append(d.text[:0], d.readString()...)
	if seen := d.readMillis(); d.err == nil && IsPlaceholder(d.text, seen) {
		d.buf = AppendLen(d.buf, n-1)
		released.readMillis()
		released.each(func() { released.bytes(streamIDLen) })
		d.err = released.err
	} else {
		d.buf = AppendMillis(AppendString(AppendLen(d.buf, n), d.text, nil), seen)
		d.consumerRest()
		released.buf = AppendLen(nil, 0)
	}
	for ; n > 1 && d.err == nil; n-- {
		d.consumer()
		d.spill()
	}
	d.buf = append(d.buf, released.buf...)
}

// producers converts a stream's producer records. They are concatenated for Redis 8.6 and later. Other servers skip
// them, so they are copied for Sigrun to read, except into the DUMP payloads of older versions.
func (d *downgrader) producers() {
	parts, join := ProducerParts{d.r}, foreign(d.version) && d.version >= VersionRedis86
	if join && !parts.More() {
		d.buf = append(d.buf, noProducers...)
	}
	for d.err == nil && parts.More() {
		var part []byte
		part, d.err = parts.Next()
		switch {
		case d.err != nil:
		case join:
			d.buf = append(d.buf, part...)
		case d.exact && d.version < Version:
			d.err = &UnsupportedError{Version: d.version, What: "idempotent producers of streams", Key: d.key}
		case d.version >= Version || d.out != nil:
			d.buf = AppendProducersPart(d.buf, part)
		}
		d.spill()
	}
}
