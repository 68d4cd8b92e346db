package codec

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/klauspost/compress/zstd"

	"sigrun/internal/base/invariant"
)

// The default level of zstd saves 3 % more on documents, but takes three times the memory and up to twice the time.
const (
	level  = zstd.SpeedFastest
	window = 256 << 10 // bytes
)

// Encoder compresses each value with the current dictionary of its audience. One goroutine may use it.
type Encoder struct {
	codec      *Codec
	used       []*dictionary // those that its frames may need
	dictionary *dictionary   // that of the latest frame
	whole      []byte        // the latest frame, with its header
	check      []byte        // the latest frame decoded again, for verification
}

// Encoder returns an encoder from the pool, which the caller gives back with Return.
func (c *Codec) Encoder() *Encoder {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e := pop(&c.idle); e != nil {
		return e
	}
	return &Encoder{codec: c}
}

func pop[T any](pool *[]*T) (last *T) {
	if n := len(*pool); n > 0 {
		last = (*pool)[n-1]
		*pool = slices.Delete(*pool, n-1, n)
	}
	return last
}

// Return gives e back to the pool. Frames from e that were not retained become invalid.
func (c *Codec) Return(e *Encoder) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e.dictionary = nil
	for _, d := range e.used {
		d.encodersInUse--
	}
	e.used = slices.Delete(e.used, 0, len(e.used))
	c.idle = append(c.idle, e)
}

// choose makes e compress for an audience. It fails only if imported dictionaries have taken all slots.
func (e *Encoder) choose(a Audience) bool {
	c := e.codec
	wanted := func() *dictionary { return cmp.Or(c.currentOf(a), c.currentOf(Blind)) }
	if e.dictionary != nil && e.dictionary == wanted() {
		return true
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if wanted() == nil && !c.adopt(must(newDictionary(nil))) {
		return false
	}
	d := wanted()
	e.dictionary = d
	if !slices.Contains(e.used, d) {
		e.used = append(e.used, d)
		d.encodersInUse++
	}
	return true
}

// A frame has to save leastSaving bytes, which pays for the reference to it, plus 1/savedPart of the uncompressed
// length.
const (
	leastSaving = 16
	savedPart   = 8
)

// Encode compresses a value of 1 to MaxLength bytes. ok is false if that saves too little. The frame's body is valid
// until the next call.
func (e *Encoder) Encode(a Audience, plain []byte) (f Frame, ok bool) {
	if !e.choose(a) {
		return Frame{}, false
	}
	f = e.encode(plain)
	if len(f.Body)+leastSaving > len(plain)-len(plain)/savedPart {
		return Frame{}, false
	}
	e.verify(f, plain)
	return f, true
}

// EncodeOne compresses one value with an encoder from the pool, and calls store with the frame, unless that saves too
// little. The frame is valid until store returns.
func (c *Codec) EncodeOne(a Audience, plain []byte, store func(f Frame)) {
	e := c.Encoder()
	defer c.Return(e)
	var f Frame
	var ok bool
	encode := func() { f, ok = e.Encode(a, plain) }
	if c.Contain != nil {
		c.Contain(encode)
	} else {
		encode()
	}
	// Later samples come from the sweep alone, because commands compress the same few values over and over.
	if c.Sample != nil && c.currentOf(a) == nil {
		c.Sample(a, plain, len(f.Body))
	}
	if ok {
		store(f)
		c.Stats.Direct.Add(1)
	}
}

// EncodeAnyway is like Encode, but also returns a frame that saves nothing. It is for tests.
func (e *Encoder) EncodeAnyway(a Audience, plain []byte) Frame {
	if !e.choose(a) {
		invariant.Failf("codec: no slot for a dictionary")
	}
	f := e.encode(plain)
	e.verify(f, plain)
	return f
}

// verify proves that f decodes, because it will be the only copy of the value. That adds a sixth to the time.
func (e *Encoder) verify(f Frame, plain []byte) {
	var err error
	e.check, err = e.dictionary.decode(e.check[:0], f)
	if err != nil || !bytes.Equal(e.check, plain) {
		invariant.Failf("codec: zstd does not restore a value of %d bytes (error: %v)", len(plain), err)
	}
}

func (e *Encoder) encode(plain []byte) Frame {
	var intact *zstd.Encoder
	z := e.dictionary.writers.take(e.codec.mostWriters)
	defer func() { e.dictionary.writers.put(intact) }()
	if z == nil {
		z = must(zstd.NewWriter(nil, e.dictionary.encoderOptions()...))
	}
	e.whole = z.EncodeAll(plain, e.whole[:0])
	intact = z
	var header zstd.Header
	body := must(header.DecodeAndStrip(e.whole))
	return Frame{Body: body, Length: len(plain), Dictionary: e.dictionary.slot}
}

func (d *dictionary) encoderOptions() []zstd.EOption {
	options := []zstd.EOption{
		zstd.WithEncoderLevel(level),
		zstd.WithWindowSize(window),
		zstd.WithEncoderConcurrency(1),
		zstd.WithLowerEncoderMem(true),
		zstd.WithAllLitEntropyCompression(true), // text without repetitions, such as hex digits, still shrinks
		zstd.WithSingleSegment(true),            // must match the header that appendHeader rebuilds
		zstd.WithEncoderCRC(false),
	}
	if !d.blank() {
		options = append(options, zstd.WithEncoderDict(d.encoded))
	}
	return options
}

// must is for the calls of zstd that fail only if they are used wrongly.
func must[T any](result T, err error) T {
	if err != nil {
		invariant.Failf("codec: %v", err)
	}
	return result
}
