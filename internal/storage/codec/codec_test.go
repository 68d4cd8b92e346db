package codec

import (
	"bytes"
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/klauspost/compress/zstd"

	"sigrun/internal/testkit"
)

func documents(from, size int) (all [][]byte) {
	for n := from; size > 0; n++ {
		all = append(all, []byte(testkit.Document(n)))
		size -= len(all[len(all)-1])
	}
	return all
}

// store compresses a value and retains its frame.
func store(t testing.TB, c *Codec, plain []byte) Frame {
	t.Helper()
	e := c.Encoder()
	defer c.Return(e)
	f, ok := e.Encode(0, plain)
	if !ok {
		t.Fatalf("%d bytes do not shrink", len(plain))
	}
	f.Body = bytes.Clone(f.Body)
	c.Retain(f)
	return f
}

func train(t testing.TB, c *Codec, samples [][]byte) {
	t.Helper()
	if !c.Train(0, samples) {
		t.Fatal("the dictionary was not adopted")
	}
}

// FuzzRoundTrip repeats its input to lengths on both sides of zstd's block and window.
func FuzzRoundTrip(f *testing.F) {
	var blank, trained Codec
	train(f, &trained, documents(0, LeastSamples))
	for _, length := range []uint32{0, 127, 128, 129, 900, 1025, 65_792, 128 << 10, window, MaxLength - MinLength} {
		f.Add([]byte(testkit.Document(int(length))), length)
		f.Add([]byte{0}, length)
	}
	f.Fuzz(func(t *testing.T, piece []byte, extra uint32) {
		piece = append(piece, 0)
		length := MinLength + int(extra%(MaxLength-MinLength+1))
		plain := bytes.Repeat(piece, length/len(piece)+1)[:length]
		for _, c := range []*Codec{&blank, &trained} {
			e := c.Encoder()
			frame, ok := e.Encode(0, plain)
			if ok && string(c.Decode([]byte("head"), frame)) != "head"+string(plain) {
				t.Errorf("%d bytes come back changed", length)
			}
			if !ok && length > 8*len(piece) {
				t.Errorf("%d bytes do not shrink", length)
			}
			c.Return(e)
		}
	})
}

func TestNoiseIsRefused(t *testing.T) {
	var c Codec
	if _, ok := c.Encoder().Encode(0, []byte(testkit.Noise(1, 5000))); ok {
		t.Error("Encode accepted incompressible data")
	}
}

func TestDamageIsNoticed(t *testing.T) {
	var c Codec
	f := store(t, &c, []byte(testkit.Document(1)))
	f.Length++
	defer func() {
		if text, _ := recover().(string); !strings.HasPrefix(text, "BUG: ") {
			t.Errorf("decoding a corrupt frame: recovered %q, want a BUG panic", text)
		}
	}()
	c.Decode(nil, f)
}

func TestOnlyBetterDictionariesAreAdopted(t *testing.T) {
	var c Codec
	for name, sample := range map[string]func(n int) string{
		"noise": func(n int) string { return testkit.Noise(n, 1000) },
		"zeros": func(int) string { return string(make([]byte, 1000)) },
	} {
		var samples [][]byte
		for n := range LeastSamples / 1000 {
			samples = append(samples, []byte(sample(n)))
		}
		if c.Train(0, samples) {
			t.Errorf("a dictionary for %s was adopted", name)
		}
	}
	unseen := []byte(testkit.Document(-1))
	before := store(t, &c, unseen)
	train(t, &c, documents(0, LeastSamples))
	if after := store(t, &c, unseen); 3*len(after.Body) > len(before.Body) {
		t.Errorf("size with a dictionary = %d, want at most a third of %d", len(after.Body), len(before.Body))
	}
	if c.Train(0, documents(0, LeastSamples)) {
		t.Error("the same dictionary was adopted again")
	}
}

func TestDictionariesLiveAsLongAsTheirFrames(t *testing.T) {
	var c Codec
	expect := func(when string, want int64) {
		t.Helper()
		c.ReleaseIdle()
		if got := c.Stats.Dictionaries.Load(); got != want {
			t.Fatalf("%d dictionaries %s, want %d", got, when, want)
		}
	}
	samples := documents(0, LeastSamples)
	train(t, &c, samples)
	old, encoder := store(t, &c, samples[0]), c.Encoder()
	encoder.Encode(0, samples[0])
	if c.Outdated(old, 0) || c.HasOld() {
		t.Error("the current dictionary counts as old")
	}
	for i := range samples {
		samples[i] = bytes.ToUpper(samples[i])
	}
	train(t, &c, samples)
	fresh := store(t, &c, samples[0])
	expect("while a frame needs the old one", 2)
	if !c.Outdated(old, 0) || !c.HasOld() || string(c.Decode(nil, old)) != testkit.Document(0) {
		t.Error("the frame of the old dictionary is not outdated, or not readable")
	}
	c.Release(old)
	expect("while an encoder has the old one", 2)
	c.Return(encoder)
	expect("when nothing needs the old one", 1)
	c.Release(fresh)
	expect("without frames", 0)
	if saved := c.Stats.Saved(); saved != 0 {
		t.Errorf("an empty codec saves %d bytes, want 0", saved)
	}
}

// TestBinaryFramesNeedNoOwnTable encodes a byte that no sample had.
func TestBinaryFramesNeedNoOwnTable(t *testing.T) {
	record := func(n int, length byte) []byte { return append([]byte{0, length}, testkit.Document(n)...) }
	var c Codec
	var samples [][]byte
	for n := range 1000 {
		samples = append(samples, record(n, byte(n%8)))
	}
	if !c.Train(0, samples) {
		t.Fatal("no dictionary was adopted")
	}
	e := c.Encoder()
	defer c.Return(e)
	f, _ := e.Encode(0, record(2000, 0xf3))
	const blockHeader, treeless = 3, 3 // RFC 8878, section 3.1.1.3.1.1
	if literals := f.Body[blockHeader] & 3; literals != treeless {
		t.Errorf("the literals have the type %d, want %d, which uses the dictionary's table", literals, treeless)
	}
}

func TestEachOfManyDictionariesKeepsOneWriter(t *testing.T) {
	var c Codec
	samples := documents(0, LeastSamples)
	audiences := Audience(min(runtime.GOMAXPROCS(0)+2, MaxDictionaries-1))
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(int(audiences) - 2))
	var first []*zstd.Encoder
	for a := range audiences {
		if !c.Train(a, samples) {
			t.Fatal("the dictionary was not adopted")
		}
		first = append(first, c.currentOf(a).writers.idle...)
	}
	var running sync.WaitGroup
	for range 8 {
		running.Go(func() {
			for i, sample := range samples {
				c.EncodeOne(Audience(i)%audiences, sample, func(Frame) {})
			}
		})
	}
	running.Wait()
	for a := range audiences {
		if idle := c.currentOf(a).writers.idle; len(idle) != 1 || idle[0] != first[a] {
			t.Errorf("audience %d has %d writers of a megabyte, want only the first", a, len(idle))
		}
	}
}
