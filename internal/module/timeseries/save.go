package timeseries

import (
	"encoding/binary"
	"math"
	"slices"

	"sigrun/internal/module/timeseries/chunk"
	"sigrun/internal/module/timeseries/series"
	"sigrun/internal/storage/rdb"
)

const (
	minChunkBytes = 48   // the smallest CHUNK_SIZE
	chunkSamples  = 1024 // samples per saved chunk; fixed, so that equal series give equal bytes
)

// SampleBytes is the size of a plain sample: the time and then the bits of the value, both little-endian.
const SampleBytes = 16

// AppendSample appends s as a plain sample.
func AppendSample(dst []byte, s series.Sample) []byte {
	dst = binary.LittleEndian.AppendUint64(dst, uint64(s.Time))
	return binary.LittleEndian.AppendUint64(dst, math.Float64bits(s.Value))
}

// SampleAt reads the plain sample that b begins with.
func SampleAt(b []byte) series.Sample {
	time, bits := binary.LittleEndian.Uint64(b), binary.LittleEndian.Uint64(b[8:])
	return series.Sample{Time: int64(time), Value: math.Float64frombits(bits)}
}

// Whether an encoding has the source and the rules, which name other keys.
const (
	withLinks    = true
	withoutLinks = false
)

// encoder writes a series chunk by chunk. The samples appended since the last retention trim go into a last chunk of
// their own. Its length tells the loader, including RedisTimeSeries, when the next trim is due.
type encoder struct {
	head         []byte // all that precedes the chunks; nil once it is written
	view         series.View
	uncompressed bool
	from         int64 // the time at which the next chunk starts
	left         int   // samples to write
	untrimmed    int

	// Buffers for one chunk.
	samples []series.Sample
	data    []byte
}

func newEncoder(s series.Series, key []byte, links bool) *encoder {
	e := &encoder{
		view:         s.View().WithHidden(),
		uncompressed: s.Options().Uncompressed,
		left:         s.Stored(),
		untrimmed:    s.Untrimmed(),
	}
	e.head = e.encodeHead(s, key, links)
	return e
}

// encodeHead returns all that precedes the chunks. It uses the newest version only if a rule needs it, so that older
// servers can load the result.
func (e *encoder) encodeHead(s series.Series, key []byte, links bool) []byte {
	version := withIgnore
	if links && slices.ContainsFunc(s.Rules(), needsNaN) {
		version = withNaN
	}
	o := s.Options()
	encoding := int64(optionCompressed)
	if o.Uncompressed {
		encoding = optionUncompressed
	}
	last, _ := s.Last()
	source, hasSource := s.Source()

	w := rdb.BeginModule(make([]byte, 0, 256), rdb.NewModuleID(Name, version), nil)
	w.String(key)
	writeInts(&w, o.Retention, int64(o.ChunkSize), encoding, last.Time)
	w.Double(last.Value)
	writeInts(&w, int64(e.left), int64(o.Policy))
	writeBool(&w, links && hasSource)
	if links && hasSource {
		w.String(source)
	}
	w.Int(o.IgnoreTime)
	w.Double(o.IgnoreValue)

	w.Int(int64(s.Labels().Len()))
	for name, value := range s.Labels().All {
		w.String(name)
		w.String(value)
	}

	if links {
		w.Int(int64(len(s.Rules())))
		for r, destination := range s.EachRule {
			writeRule(&w, r, destination, version)
		}
	} else {
		w.Int(0)
	}

	w.Int(int64(e.chunksLeft()))
	return w.Buf
}

func writeInts(w *rdb.ModuleWriter, all ...int64) {
	for _, n := range all {
		w.Int(n)
	}
}

func writeBool(w *rdb.ModuleWriter, b bool) {
	if b {
		w.Uint(1)
	} else {
		w.Uint(0)
	}
}

// chunksLeft is how many chunks are left to write. An empty series has one.
func (e *encoder) chunksLeft() int {
	older := (e.left - e.untrimmed + chunkSamples - 1) / chunkSamples
	return max(1, older+min(e.untrimmed, 1))
}

// nextChunkLen is the number of samples in the next chunk.
func (e *encoder) nextChunkLen() int {
	if e.left > e.untrimmed {
		return min(e.left-e.untrimmed, chunkSamples)
	}
	return e.left
}

func (e *encoder) done() bool { return e.head == nil && e.left == 0 }

func (e *encoder) appendAll(dst []byte, p *rdb.Compressor) []byte {
	for !e.done() {
		dst = e.appendNext(dst, p)
	}
	return dst
}

// appendNext appends one chunk: the first one after the head, and the last one with the end of the value.
func (e *encoder) appendNext(dst []byte, p *rdb.Compressor) []byte {
	w := rdb.ModuleWriter{Buf: append(dst, e.head...), Compressor: p}
	e.head = nil

	e.samples = e.view.Append(e.samples[:0], e.from, e.nextChunkLen())
	if e.uncompressed {
		e.writeUncompressed(&w)
	} else {
		e.writeCompressed(&w)
	}

	e.left -= len(e.samples)
	if e.left == 0 {
		return w.End()
	}
	e.from = e.samples[len(e.samples)-1].Time + 1
	return w.Buf
}

// padded gives data the least size of a chunk.
func padded(data []byte) []byte {
	return append(data, make([]byte, max(0, minChunkBytes-len(data)))...)
}

func (e *encoder) writeUncompressed(w *rdb.ModuleWriter) {
	data := e.data[:0]
	for _, s := range e.samples {
		data = AppendSample(data, s)
	}
	e.data = padded(data)

	firstTime := SampleAt(e.data).Time // 0 in an empty chunk
	writeInts(w, firstTime, int64(len(e.samples)), int64(len(e.data)))
	w.String(e.data)
}

func (e *encoder) writeCompressed(w *rdb.ModuleWriter) {
	g := chunk.EncodeGorilla(e.data, e.samples)
	e.data = padded(g.Data)

	writeInts(w, int64(len(e.data)), int64(g.Count), int64(g.Bits))
	w.Uint(math.Float64bits(g.First.Value))
	writeInts(w, g.First.Time, g.Last.Time, g.Delta)
	w.Uint(math.Float64bits(g.Last.Value))
	writeInts(w, int64(g.Leading), int64(g.Trailing))
	w.String(e.data)
}
