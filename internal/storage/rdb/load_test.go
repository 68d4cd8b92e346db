package rdb

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"reflect"
	"strings"
	"testing"
	"testing/iotest"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/crc64"
	"sigrun/internal/testkit"
)

// summed appends the checksum to a hand-written file. body includes the EOF opcode.
func summed(body string) []byte {
	return binary.LittleEndian.AppendUint64([]byte(body), crc64.Checksum([]byte(body)))
}

const v80 = "VALKEY080"

// sampleFile is a file with a bit of everything that this package writes. One
// of its strings repeats xyz as many times as long says.
func sampleFile(t testing.TB, version, long int, checksum bool) []byte {
	var p Compressor
	var out bytes.Buffer
	w, err := NewWriter(&out, Header{
		Version: version, ValkeyVer: "9.1.2", CTime: 1700000000, UsedMem: 1 << 20,
		Repl: &ReplPosition{DB: 2, ID: strings.Repeat("0123abcd", 5), Offset: 1 << 40},
	}, checksum)
	if err != nil {
		t.Fatal(err)
	}
	chunk := AppendResizeDB(AppendSelectDB(nil, 0), 2, 1)
	chunk = AppendString(AppendKey(chunk, NoMeta, TypeString, []byte("a"), &p), []byte("hello"), &p)
	chunk = AppendIntString(AppendKey(chunk, Meta{2000000000000, None, 7}, TypeString, []byte("12"), &p), -5)
	if err := w.WriteChunk(chunk); err != nil {
		t.Fatal(err)
	}
	chunk = AppendSelectDB(chunk[:0], 3)
	chunk = AppendKey(chunk, Meta{None, 100, None}, TypeString, []byte("long"), &p)
	chunk = AppendString(chunk, bytes.Repeat([]byte("xyz"), long), &p)
	if err := w.WriteChunk(chunk); err != nil {
		t.Fatal(err)
	}
	if err := w.Finish(); err != nil {
		t.Fatal(err)
	}
	if w.n != int64(out.Len()) || w.WriteChunk(nil) == nil {
		t.Fatalf("offset = %d, want %d and an error from WriteChunk after Finish", w.n, out.Len())
	}
	return out.Bytes()
}

func TestRoundTrip(t *testing.T) {
	for _, version := range []int{Version, VersionRedis72} {
		file := sampleFile(t, version, 100_000, true)
		sink := newMemorySink()
		now := clock.NewManual(1700000100_000000)
		stats, err := Load(bytes.NewReader(file), LoadOptions{Log: sink.logf, Clock: now}, sink)
		if err != nil {
			t.Fatal(err)
		}
		wantStats := LoadStats{Version: version, KeptVersion: version, Loaded: 3, Bytes: int64(len(file))}
		if stats != wantStats {
			t.Errorf("got %+v, want %+v", stats, wantStats)
		}
		want := map[int]map[string]entry{
			0: {"a": {"hello", NoMeta, 0}, "12": {"-5", Meta{2000000000000, None, 7}, 0}},
			3: {"long": {strings.Repeat("xyz", 100_000), Meta{None, 100, None}, 0}},
		}
		if !reflect.DeepEqual(sink.dbs, want) {
			t.Errorf("got %v, want %v", sink.dbs, want)
		}
		wantAux := "valkey-ver=9.1.2 redis-bits=64 ctime=1700000000 used-mem=1048576 repl-stream-db=2 " +
			"repl-id=" + strings.Repeat("0123abcd", 5) + " repl-offset=1099511627776 aof-base=0"
		if got := strings.Join(sink.aux, " "); got != wantAux {
			t.Errorf("AUX records = %q, want %q", got, wantAux)
		}
		wantLog := "Loading RDB produced by Valkey version 9.1.2\nRDB age 100 seconds\n" +
			"RDB memory usage when created 1.00 Mb\n" +
			"Done loading RDB, keys loaded: 3, keys expired: 0, all fields expired hashes: 0."
		if got := sink.logged(); got != wantLog {
			t.Errorf("logged %q, want %q", got, wantLog)
		}
		if got := strings.Join(sink.sizes, ";"); got != "0 2 1" {
			t.Errorf("sizes = %s, want 0 2 1", got)
		}
	}
}

// TestCuts loads every prefix of a file. Each must fail as a short read, at the start of the incomplete item.
func TestCuts(t *testing.T) {
	file := sampleFile(t, Version, 100_000, true)
	for n := range len(file) {
		sink := newMemorySink()
		_, err := Load(bytes.NewReader(file[:n]), LoadOptions{Log: sink.logf}, sink)
		var bad *Error
		if !errors.As(err, &bad) || bad.Kind != Short || bad.Offset > int64(n) || !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Fatalf("%d bytes of %d: Load = %v, want a short read within them", n, len(file), err)
		}
		const logged = "Short read or OOM loading DB. Unrecoverable error, aborting now.\n" +
			"Internal error in RDB reading offset "
		if !strings.Contains(sink.logged(), logged) {
			t.Fatalf("%d bytes: logged %q, want it to contain %q", n, sink.logged(), logged)
		}
	}
}

// TestBitFlips checks that every flipped bit is detected, by the checksum at the latest.
func TestBitFlips(t *testing.T) {
	testkit.SkipUnderRace(t, "it is a long test of file formats")
	file := sampleFile(t, Version, 20, true)
	for bit := range 8 * len(file) {
		damaged := bytes.Clone(file)
		damaged[bit/8] ^= 1 << (bit % 8)
		if _, err := Load(bytes.NewReader(damaged), LoadOptions{}, newMemorySink()); err == nil {
			t.Fatalf("bit %d of byte %d went unnoticed", bit%8, bit/8)
		}
	}
}

func TestReadErrors(t *testing.T) {
	file := sampleFile(t, Version, 100_000, true)
	broken := errors.New("broken disk")
	src := io.MultiReader(bytes.NewReader(file[:100]), iotest.ErrReader(broken))
	if _, err := Load(src, LoadOptions{}, newMemorySink()); !errors.Is(err, broken) {
		t.Errorf("Load = %v, want %v", err, broken)
	}
	if _, err := Load(stuck{}, LoadOptions{}, newMemorySink()); !errors.Is(err, io.ErrNoProgress) {
		t.Errorf("Load = %v, want io.ErrNoProgress", err)
	}
	sink := newMemorySink()
	sink.refuse = broken
	if _, err := Load(bytes.NewReader(file), LoadOptions{}, sink); err != broken {
		t.Errorf("Load = %v, want the sink's error %v", err, broken)
	}
}

// stuck is a reader that returns neither bytes nor an error.
type stuck struct{}

func (stuck) Read([]byte) (int, error) { return 0, nil }

// TestDisks loads through readers that return short reads, or data together with io.EOF.
func TestDisks(t *testing.T) {
	file := sampleFile(t, Version, 100_000, true)
	for name, wrap := range map[string]func(io.Reader) io.Reader{
		"one byte": iotest.OneByteReader, "half": iotest.HalfReader, "data with EOF": iotest.DataErrReader,
	} {
		sink := newMemorySink()
		stats, err := Load(wrap(bytes.NewReader(file)), LoadOptions{}, sink)
		if err != nil || stats.Loaded != 3 || stats.Bytes != int64(len(file)) {
			t.Errorf("%s: Load = %+v, %v, want 3 keys and %d bytes", name, stats, err, len(file))
		}
	}
}

// TestWhatFollows checks that Load reports where the RDB ends, which an AOF preamble needs.
func TestWhatFollows(t *testing.T) {
	file := append(sampleFile(t, Version, 10, false), "*1\r\n$4\r\nPING\r\n"...)
	sink := newMemorySink()
	stats, err := Load(bytes.NewReader(file), LoadOptions{Log: sink.logf}, sink)
	if rest := file[stats.Bytes:]; err != nil || string(rest) != "*1\r\n$4\r\nPING\r\n" {
		t.Errorf("bytes after the RDB = %q, %v, want the PING command", rest, err)
	}
	if !strings.Contains(sink.logged(), "RDB file was saved with checksum disabled: no check performed.") {
		t.Errorf("logged %q, want the notice about the disabled checksum", sink.logged())
	}
}

func TestProgress(t *testing.T) {
	file := sampleFile(t, Version, 100_000, true)
	var seen []int64
	o := LoadOptions{
		ProgressEvery: 50,
		Progress:      func(n int64) error { seen = append(seen, n); return nil },
	}
	if _, err := Load(bytes.NewReader(file), o, newMemorySink()); err != nil {
		t.Fatal(err)
	}
	if len(seen) < 3 {
		t.Errorf("progress reports = %v, want at least 3", seen)
	}
	stop := errors.New("stop")
	o.Progress = func(int64) error { return stop }
	if _, err := Load(bytes.NewReader(file), o, newMemorySink()); err != stop {
		t.Errorf("Load = %v, want %v", err, stop)
	}
}

func TestFailingWriter(t *testing.T) {
	full := errors.New("disk full")
	w, err := NewWriter(&limited{300, full}, Header{Version: Version, ValkeyVer: "9.1.2"}, true)
	if err != nil {
		t.Fatal(err)
	}
	first := w.WriteChunk(make([]byte, 500))
	if !errors.Is(first, full) || !strings.Contains(first.Error(), "offset 300") {
		t.Errorf("WriteChunk = %v, want %v at offset 300", first, full)
	}
	if err := w.Finish(); err != first {
		t.Errorf("Finish after an error = %v, want %v", err, first)
	}
}

// limited takes left bytes and then fails.
type limited struct {
	left int
	err  error
}

func (l *limited) Write(p []byte) (int, error) {
	n := min(len(p), l.left)
	l.left -= n
	if n < len(p) {
		return n, l.err
	}
	return n, nil
}
