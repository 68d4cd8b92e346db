package codec

import (
	"bytes"

	"github.com/klauspost/compress/zstd"

	"sigrun/internal/base/invariant"
)

// The default level of zstd saves 3 % more on documents, but takes three times the memory and up to twice the time.
const (
	level  = zstd.SpeedFastest
	window = 256 << 10 // bytes
)

// Encoder compresses with the dictionary that was current when Codec.Encoder returned it. One goroutine may use it.
type Encoder struct {
	dictionary *dictionary
	zstd       *zstd.Encoder // nil until it is needed
	whole      []byte        // the latest frame, with its header
	check      []byte        // the latest frame decoded again, for verification
}

// Encoder returns an encoder from the pool, which the caller gives back with Return. It returns nil in the rare case
// that there is no current dictionary and no free slot for one.
func (c *Codec) Encoder() *Encoder {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.current.Load() == nil && !c.adopt(must(newDictionary(nil))) {
		return nil
	}
	d := c.current.Load()
	d.encodersInUse++
	last := len(c.idle) - 1
	if last < 0 {
		return &Encoder{dictionary: d}
	}
	e := c.idle[last]
	c.idle = c.idle[:last]
	return e
}

// Return gives e back to the pool. Frames from e that were not retained become invalid.
func (c *Codec) Return(e *Encoder) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e.dictionary.encodersInUse--
	if e.dictionary == c.current.Load() {
		c.idle = append(c.idle, e)
	}
}

// A frame has to save leastSaving bytes, which pays for the reference to it, plus 1/savedPart of the uncompressed
// length.
const (
	leastSaving = 16
	savedPart   = 8
)

// Encode compresses a value of 1 to MaxLength bytes. ok is false if that saves too little. The frame's body is valid
// until the next call.
func (e *Encoder) Encode(plain []byte) (f Frame, ok bool) {
	f = e.encode(plain)
	if len(f.Body)+leastSaving > len(plain)-len(plain)/savedPart {
		return Frame{}, false
	}
	e.verify(f, plain)
	return f, true
}

// EncodeOne compresses one value with an encoder from the pool, and calls store with the frame, unless that saves too
// little. The frame is valid until store returns.
func (c *Codec) EncodeOne(plain []byte, store func(f Frame)) {
	e := c.Encoder()
	if e == nil {
		return
	}
	defer c.Return(e)
	var f Frame
	var ok bool
	encode := func() { f, ok = e.Encode(plain) }
	if c.Contain != nil {
		c.Contain(encode)
	} else {
		encode()
	}
	if ok {
		store(f)
		c.Stats.Direct.Add(1)
	}
}

// EncodeAnyway is like Encode, but also returns a frame that saves nothing. It is for tests.
func (e *Encoder) EncodeAnyway(plain []byte) Frame {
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
	if e.zstd == nil {
		e.zstd = must(zstd.NewWriter(nil, e.dictionary.encoderOptions()...))
	}
	e.whole = e.zstd.EncodeAll(plain, e.whole[:0])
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
