package rdbstat

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"math/bits"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/crc64"
	"sigrun/internal/base/rng"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/rdb/rdbcheck"
)

const now = 5_000 // Unix milliseconds

// key appends a key and its value in a plain RDB encoding, without listpacks.
func key(dst []byte, name string, expireMs int64, typ byte, value ...string) []byte {
	m := rdb.NoMeta
	m.ExpireMs = expireMs
	dst = rdb.AppendKey(dst, m, typ, []byte(name), nil)
	if typ != rdb.TypeString {
		n := len(value)
		if typ == rdb.TypeHash {
			n /= 2
		}
		dst = rdb.AppendLen(dst, uint64(n))
	}
	for _, word := range value {
		dst = rdb.AppendString(dst, []byte(word), nil)
	}
	return dst
}

// sample is a file with keys in databases 0 and 2.
func sample() []byte {
	b := rdb.AppendSelectDB([]byte("VALKEY080"), 0)
	b = key(b, "text", rdb.None, rdb.TypeString, strings.Repeat("x", 5000))
	b = key(b, "number", now-1, rdb.TypeString, "12345")
	b = key(b, "list", now, rdb.TypeList, "a", "bb", "ccc")
	b = key(b, "set", rdb.None, rdb.TypeSet, "1", "2", "22")
	b = key(b, "hash", rdb.None, rdb.TypeHash, "f", "v", "field", "value")
	b = append(rdb.AppendLen(rdb.AppendKey(b, rdb.NoMeta, rdb.TypeZset, []byte("zset"), nil), 1), "\x01m\x031.5"...)
	b = rdb.AppendSelectDB(b, 2)
	b = key(b, "text", rdb.None, rdb.TypeString, "")
	b = append(b, rdb.OpEOF)
	return binary.LittleEndian.AppendUint64(b, crc64.Checksum(b))
}

// checkFile checks a file and returns what was found.
func checkFile(t *testing.T, file []byte, biggest int) (*Stats, rdbcheck.Result, string) {
	t.Helper()
	clk := clock.NewManual(now * 1000)
	s := NewStats(now, biggest)
	v, err := New(clk, s)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := v.Close(); err != nil {
			t.Error(err)
		}
	}()
	var report strings.Builder
	found := rdbcheck.Check(bytes.NewReader(file), &report, rdbcheck.Options{Name: "x", Clock: clk, Values: v})
	return s, found, report.String()
}

func TestFigures(t *testing.T) {
	s, found, report := checkFile(t, sample(), 2)
	if !found.OK || found.Keys != 7 || found.Expires != 2 || found.Expired != 1 {
		t.Errorf("result = %+v, want OK with 7 keys, 2 expires, 1 expired\n%s", found, report)
	}
	if got := s.Databases(); !slices.Equal(got, []uint64{0, 2}) {
		t.Errorf("Databases = %d, want [0 2]", got)
	}
	for _, c := range []struct {
		db   uint64
		typ  string
		want groupFigures
	}{
		// Columns: keys, keys with an expiry, expired keys, key bytes, value bytes, file bytes, elements, most elements
		// in a key, largest element.
		{0, "string", groupFigures{2, 1, 1, 10, 5005, 5005, 2, 1, 5000}},
		{0, "list", groupFigures{1, 1, 0, 4, 6, 10, 3, 3, 3}},
		{0, "set", groupFigures{1, 0, 0, 3, 4, 7, 3, 3, 2}},
		{0, "hash", groupFigures{1, 0, 0, 4, 12, 17, 2, 2, 10}},
		{0, "zset", groupFigures{1, 0, 0, 4, 4, 7, 1, 1, 4}},
		{0, "stream", groupFigures{}},
		{1, "string", groupFigures{}},
		{2, "string", groupFigures{1, 0, 0, 4, 0, 1, 1, 1, 0}},
	} {
		g := s.Group(c.db, c.typ)
		if got := g.figures(); got != c.want {
			t.Errorf("Group(%d, %s) = %+v, want %+v", c.db, c.typ, got, c.want)
		}
	}
	want := []Big{{0, "text", "string", 5002, 1}, {0, "hash", "hash", 17, 2}}
	if got := s.Biggest(); !slices.Equal(got, want) {
		t.Errorf("Biggest = %+v, want %+v", got, want)
	}
}

func TestPrint(t *testing.T) {
	s, found, _ := checkFile(t, sample(), 1)
	for f, want := range map[Format][]string{
		Table: {"db.0.type.name                \tstring\tlist \tset  \tzset \thash \tmodule\tstream\n",
			"db.0.elements.size.p99        \t5003.00\t3.00 \t2.00 \t4.00 \t10.00\t0.00 \t0.00 \n",
			"db.1.keys.total               \t0    \t0    \t0    \t0    \t0    \t0    \t0    \n",
			"biggest.1                     \t0\tstring\t5002\t1\t\"text\"\n"},
		CSV: {"db.2.keys.total,1,0,0,0,0,0,0\n", "biggest.1,0,string,5002,1,\"text\",,\n"},
		Info: {"[info] db.0.type.set.elements.size.avg:1.33\n",
			"[info] biggest.1:db=0,type=string,bytes=5002,elements=1,key=\"text\"\n"},
	} {
		var out strings.Builder
		if err := s.Print(&out, f); err != nil {
			t.Fatal(err)
		}
		for _, line := range want {
			if !strings.Contains(out.String(), line) {
				t.Errorf("format %d: no %q in\n%s", f, line, out.String())
			}
		}
	}
	var out bytes.Buffer
	var doc document
	if err := s.PrintJSON(&out, "x", found); err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(out.Bytes(), &doc); err != nil {
		t.Fatal(err)
	}
	sound := doc.OK && doc.Error == nil && doc.Size == int64(len(sample()))
	counted := doc.Databases[1].Types["string"].Keys == 1 && len(doc.Databases[0].Types) == 5
	if !sound || !counted || len(doc.Biggest) != 1 {
		t.Errorf("report = %+v, want OK, full size, 5 types in DB 0, 1 string in DB 2, 1 big key", doc)
	}
}

// TestDamage checks that what a server would refuse is reported, with its key and offset.
func TestDamage(t *testing.T) {
	b := key(rdb.AppendSelectDB([]byte("VALKEY080"), 1), "k", rdb.None, rdb.TypeHash, "f", "1", "f", "2")
	s, found, report := checkFile(t, b, 0)
	f := found.Finding
	if found.OK || f == nil {
		t.Fatalf("the check accepted a hash with duplicate fields\n%s", report)
	}
	if string(f.Key) != "k" || !strings.Contains(f.Text, "Duplicate hash fields detected") || f.Offset == 0 {
		t.Errorf("finding = %+v, want duplicate fields in key k, with an offset\n%s", found.Finding, report)
	}
	var out bytes.Buffer
	if err := s.PrintJSON(&out, "x", found); err != nil || !strings.Contains(out.String(), `"key": "k"`) {
		t.Errorf("PrintJSON = %v, want nil and key k in the output:\n%s", err, out.String())
	}
	file := sample()
	for n := range file {
		if _, found, _ := checkFile(t, file[:n], 0); found.OK {
			t.Fatalf("the check accepted a file truncated to %d of %d bytes", n, len(file))
		}
	}
}

// TestHistogram compares with a sorted list. A bucket spans the values that share their highest eleven bits.
func TestHistogram(t *testing.T) {
	r := rng.New(1)
	for n := range 200 {
		h := histogram{limit: mostBytes}
		var all []int64
		for range n {
			v := min(int64(r.Uint64n(1<<r.Uint64n(22))), mostBytes)
			h.add(v)
			all = append(all, v)
		}
		slices.Sort(all)
		for _, p := range []float64{50, 90, 99} {
			want := int64(0)
			if n > 0 {
				want = all[max(int(p/100*float64(n)+0.5), 1)-1]
				want |= 1<<max(bits.Len64(uint64(want))-11, 0) - 1
			}
			if got := h.percentile(p); got != want {
				t.Fatalf("%g %% of %d: %d, want %d", p, n, got, want)
			}
		}
	}
	h := histogram{limit: 10}
	h.add(11)
	if h.percentile(99) != 0 {
		t.Error("counted a value beyond its range")
	}
}

// FuzzValues checks that a damaged file gets a finding, and causes no panic.
func FuzzValues(f *testing.F) {
	f.Add(sample())
	f.Fuzz(func(t *testing.T, file []byte) {
		s, found, _ := checkFile(t, file, 3)
		var out bytes.Buffer
		s.Print(&out, Table)
		if found.OK != (found.Finding == nil) {
			t.Fatalf("result = %+v, want either OK or a Finding", found)
		}
	})
}
