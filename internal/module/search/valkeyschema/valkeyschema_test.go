package valkeyschema

import (
	"encoding/binary"
	"fmt"
	"math"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"

	"sigrun/internal/module/search/schema"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/testkit"
	"sigrun/internal/testkit/moduletest"
)

var encode = moduletest.Protobuf

const wireBytes = byte(protowire.BytesType)

func attribute(path, name string, typ int, options string) string {
	return encode(1, name, 2, path, 3, encode(typ, options))
}

// full has every option, and a field from the future. The numbers are those of valkey-search's index_schema.proto.
var full = encode(
	1, "all", 2, "a:", 2, "b:", 3, 2, 4, 1, 5, float32(0.5), 7, encode(1, 99), 8, 3,
	6, attribute("$.t", "t", 4, encode(1, 1, 2, 1, 3, 1.0)),
	6, attribute("$.w", "weight", 2, ""),
	6, attribute("$.g", "g", 3, encode(1, ";", 2, 1)),
	6, attribute("$.v", "v", 1, encode(1, 4, 2, 1, 3, 3, 4, 1, 5, 10240, 6, encode(1, 5, 2, 60, 3, 7))),
	6, attribute("$.f", "f", 1, encode(1, 2, 3, 2, 4, 1, 7, encode(1, 1024))),
	9, ".", 11, "of", 12, 6, 13, 1, 14, "$.rank", 99, "unknown",
)

const fullWords = `ON JSON PREFIX 2 a: b: SCORE 0.5 SCORE_FIELD $.rank SKIPINITIALSCAN PUNCTUATION . NOOFFSETS
	STOPWORDS 1 of MINSTEMSIZE 6 SCHEMA $.t AS t TEXT NOSTEM WITHSUFFIXTRIE $.w AS weight NUMERIC
	$.g AS g TAG SEPARATOR ; CASESENSITIVE
	$.v AS v VECTOR HNSW 12 TYPE FLOAT32 DIM 4 DISTANCE_METRIC COSINE M 5 EF_CONSTRUCTION 60 EF_RUNTIME 7
	$.f AS f VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC IP`

// old is what version 1.0 writes, which has no options for text.
var old = encode(1, "old", 2, "", 3, 1, 6, attribute("n", "n", 2, ""))

var usual = old + encode(9, defaultPunctuation, 10, 1, 12, 4)

func wantSchema(t *testing.T, ix Index, line string) {
	t.Helper()
	testkit.NoError(t, ix.Err)
	var argv [][]byte
	for word := range strings.FieldsSeq(line) {
		argv = append(argv, []byte(word))
	}
	want, err := schema.Parse(ix.Name, argv)
	testkit.NoError(t, err)
	got := ix.Schema
	if fmt.Sprint(got.Flags, got.Words()) != fmt.Sprint(want.Flags, want.Words()) {
		t.Errorf(" got %q\nwant %q", got.Words(), want.Words())
	}
}

// record has a section for each definition, each with two supplements, and then the metadata of a cluster.
func record(definitions ...string) []byte {
	w := rdb.BeginModule(nil, rdb.NewModuleID("Vk-Search", RecordVersion), nil)
	w.Uint(0x010200)
	w.Uint(uint64(len(definitions) + 1))
	for _, definition := range definitions {
		w.String([]byte(encode(1, 1, 2, 2, 3, definition)))
		for _, part := range []string{encode(1, 1), encode(1, "chunk"), encode(1, ""), "", encode(1, 3), ""} {
			w.String([]byte(part))
		}
	}
	w.String([]byte(encode(1, 2, 4, encode(1, encode(2, 7)))))
	return w.End()
}

func read(record []byte) ([]Index, error) {
	r := rdb.ReadModule(rdb.NewBytesReader(record))
	indexes := ReadRecord(r)
	return indexes, r.End()
}

func TestRecord(t *testing.T) {
	indexes, err := read(record(full, old, usual))
	testkit.NoError(t, err)
	if len(indexes) != 3 || indexes[0].Name != "all" || indexes[0].DB != 3 || indexes[1].DB != 0 {
		t.Fatalf("got %+v, want 3 indexes: first all in database 3, then one in database 0", indexes)
	}
	wantSchema(t, indexes[0], fullWords)
	wantSchema(t, indexes[1], "SCHEMA n NUMERIC")
	wantSchema(t, indexes[2], "NOSTOPWORDS SCHEMA n NUMERIC")
}

func TestUnusableDefinitionLeavesTheOthers(t *testing.T) {
	for name, bad := range map[string]string{
		"cut off":              full[:len(full)-1],
		"a huge length":        old + string(binary.AppendUvarint([]byte{9<<3 | wireBytes}, math.MaxUint64)),
		"a group":              old + "\x0b",
		"no fields":            encode(1, "i", 3, 1),
		"a field twice":        old + old,
		"an unknown key type":  old + encode(3, 9),
		"an unknown language":  old + encode(4, 9),
		"an unknown type":      old + encode(6, attribute("x", "x", 9, "")),
		"an unknown algorithm": old + encode(6, attribute("x", "x", 1, encode(1, 2, 3, 1, 4, 1, 9, ""))),
		"a huge dimension":     old + encode(6, attribute("x", "x", 1, encode(1, math.MaxInt32, 3, 1, 4, 1, 7, ""))),
	} {
		indexes, err := read(record(bad, old))
		if err != nil || len(indexes) != 2 || indexes[0].Err == nil || indexes[1].Schema == nil {
			t.Errorf("%s: got %+v, error %v, want one unusable and one valid index", name, indexes, err)
		}
	}
}

func TestUpdate(t *testing.T) {
	wantSchema(t, ReadUpdate([]byte("{3}all"), []byte(encode(1, 1, 4, encode(1, "type", 2, full)))), fullWords)
	for id, want := range map[string]Index{
		"i": {Name: "i"}, "{12}i": {Name: "i", DB: 12}, "{tag}i": {Name: "{tag}i"}, "{-1}i": {Name: "{-1}i"},
	} {
		if got := ReadUpdate([]byte(id), []byte(encode(1, 2))); got != want {
			t.Errorf("dropping %s: got %+v, want %+v", id, got, want)
		}
	}
	if got := ReadUpdate([]byte("i"), []byte("\x22\x05a")); got.Err == nil {
		t.Errorf("a damaged entry drops the index")
	}
}

func FuzzRecord(f *testing.F) {
	f.Add(record(full, usual))
	f.Fuzz(func(t *testing.T, record []byte) {
		indexes, _ := read(record)
		for _, ix := range indexes {
			if (ix.Err == nil) == (ix.Schema == nil) {
				t.Fatalf("got %+v, want either a schema or an error", ix)
			}
			if ix.Schema == nil {
				continue
			}
			version := ix.Schema.Version()
			w := rdb.BeginModule(nil, rdb.NewModuleID("ft_index0", version), nil)
			ix.Schema.Write(&w, version)
			r := rdb.ReadModule(rdb.NewBytesReader(w.End()))
			if _, err := schema.Read(r); err != nil || r.End() != nil {
				t.Fatalf("%q does not load again: %v, %v", ix.Schema.Words(), err, r.Err())
			}
		}
	})
}
