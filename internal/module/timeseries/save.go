package timeseries

import (
	"encoding/binary"
	"math"
	"slices"

	"sigrun/internal/module/timeseries/chunk"
	"sigrun/internal/module/timeseries/series"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

const (
	sampleBytes   = 16
	minChunkBytes = 48   // the smallest CHUNK_SIZE
	chunkSamples  = 1024 // in a saved chunk, so that equal series give equal bytes
	freezeSamples = 4096 // from which a series is saved in parts
	releaseBlocks = 256  // that are freed while the shard is held once
)

// encodeHead returns all that precedes the chunks, in the oldest current version that can hold it.
func encodeHead(s series.Series, key []byte, samples, chunks int, linked bool) []byte {
	version, o, encoding := withIgnore, s.Options(), int64(optionCompressed)
	if linked && slices.ContainsFunc(s.Rules(), needsNaN) {
		version = withNaN
	}
	if o.Uncompressed {
		encoding = optionUncompressed
	}
	last, _ := s.Last()
	w := rdb.BeginModule(make([]byte, 0, 256), rdb.NewModuleID(Name, version), nil)
	w.String(key)
	for _, n := range []int64{o.Retention, int64(o.ChunkSize), encoding, last.Time} {
		w.Int(n)
	}
	w.Double(last.Value)
	w.Int(int64(samples))
	w.Int(int64(o.Policy))
	source, ok := s.Source()
	writeBool(&w, ok && linked)
	if ok && linked {
		w.String(source)
	}
	w.Int(o.IgnoreTime)
	w.Double(o.IgnoreValue)
	w.Int(int64(s.Labels().Len()))
	for name, value := range s.Labels().All {
		w.String(name)
		w.String(value)
	}
	if linked {
		w.Int(int64(len(s.Rules())))
		for r, key := range s.EachRule {
			writeRule(&w, r, key, version)
		}
	} else {
		w.Int(0)
	}
	w.Int(int64(chunks))
	return w.Buf
}

// encoder writes a series chunk by chunk. The untrimmed samples get the last chunk to themselves.
// That is how a file says when the next trim is due, to RedisTimeSeries as well.
type encoder struct {
	head         []byte // nil once it is written
	view         series.View
	uncompressed bool
	from         int64 // the time at which the next chunk starts
	left         int   // samples
	untrimmed    int
	samples      []series.Sample
	data         []byte
}

// newEncoder includes the source and the rules if linked is set.
func newEncoder(o value.Object, linked bool) *encoder {
	s := Of(o)
	e := &encoder{
		view: s.View().WithHidden(), uncompressed: s.Options().Uncompressed,
		left: s.Stored(), untrimmed: s.Untrimmed(),
	}
	e.head = encodeHead(s, o.Rec.Key(), e.left, e.chunks(), linked)
	return e
}

// chunks is how many chunks are left to write. An empty series has one.
func (e *encoder) chunks() int {
	older := (e.left - e.untrimmed + chunkSamples - 1) / chunkSamples
	return max(1, older+min(e.untrimmed, 1))
}

// nextChunk is the number of samples in the next chunk.
func (e *encoder) nextChunk() int {
	if e.left > e.untrimmed {
		return min(e.left-e.untrimmed, chunkSamples)
	}
	return e.left
}

func (e *encoder) done() bool { return e.head == nil && e.left == 0 }

func (e *encoder) appendAll(dst []byte, p *rdb.Packer) []byte {
	for !e.done() {
		dst = e.appendNext(dst, p)
	}
	return dst
}

func (e *encoder) appendNext(dst []byte, p *rdb.Packer) []byte {
	w := rdb.ModuleWriter{Buf: append(dst, e.head...), Packer: p}
	e.head, e.samples = nil, e.view.Append(e.samples[:0], e.from, e.nextChunk())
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

func padded(data []byte) []byte {
	return append(data, make([]byte, max(0, minChunkBytes-len(data)))...)
}

func (e *encoder) writeUncompressed(w *rdb.ModuleWriter) {
	data := e.data[:0]
	for _, s := range e.samples {
		data = binary.LittleEndian.AppendUint64(data, uint64(s.Time))
		data = binary.LittleEndian.AppendUint64(data, math.Float64bits(s.Value))
	}
	e.data = padded(data)
	w.Uint(binary.LittleEndian.Uint64(e.data))
	w.Int(int64(len(e.samples)))
	w.Int(int64(len(e.data)))
	w.String(e.data)
}

func (e *encoder) writeCompressed(w *rdb.ModuleWriter) {
	g := chunk.EncodeGorilla(e.data, e.samples)
	e.data = padded(g.Data)
	for _, n := range []uint64{uint64(len(e.data)), g.Count, g.Bits, math.Float64bits(g.First.Value), uint64(g.First.Time),
		uint64(g.Last.Time), uint64(g.Delta), math.Float64bits(g.Last.Value), uint64(g.Leading), uint64(g.Trailing)} {
		w.Uint(n)
	}
	w.String(e.data)
}

// saving implements value.Saving. Reading a snapshot needs no lock, so the Append methods do
// all the work, and the Take methods only release the snapshot afterwards.
type saving struct {
	*encoder
	snapshot *series.Snapshot
	payload  []byte // of RESTORE
}

func freeze(o value.Object) value.Saving {
	if Of(o).Stored() < freezeSamples {
		return nil
	}
	s := &saving{encoder: newEncoder(o, true), snapshot: Of(o).Freeze(), payload: []byte{rdb.TypeModule2}}
	s.view = s.snapshot.View.WithHidden()
	return s
}

// State implements value.Saving.
func (s *saving) State() any { return s.snapshot }

// Gone implements value.Saving.
func (s *saving) Gone() bool { return false }

// Skip implements value.Saving.
func (s *saving) Skip(h *offheap.Heap, n int) bool { return s.snapshot.Release(h, n) }

// TakeRDB implements value.Saving.
func (s *saving) TakeRDB(h *offheap.Heap, _ int) bool { return s.done() && s.Skip(h, releaseBlocks) }

// TakeCommands implements value.Saving.
func (s *saving) TakeCommands(_ []byte, h *offheap.Heap, n int) bool { return s.TakeRDB(h, n) }

// AppendRDB implements value.Saving.
func (s *saving) AppendRDB(dst []byte, p *rdb.Packer) []byte {
	if s.done() {
		return dst
	}
	return s.appendNext(dst, p)
}

// AppendCommands implements value.Saving. Only RESTORE can state the open buckets of rules.
func (s *saving) AppendCommands(dst, key []byte) []byte {
	if s.done() {
		return dst
	}
	s.payload = s.appendNext(s.payload, nil)
	if !s.done() {
		return dst
	}
	return resp.AppendCommand(dst, []byte("RESTORE"), key, []byte("0"), rdb.AppendDumpFooter(s.payload, 0), []byte("REPLACE"))
}
