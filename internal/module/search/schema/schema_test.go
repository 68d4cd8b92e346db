package schema

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/storage/rdb"
	"sigrun/internal/testkit"
)

func fields(line string) [][]byte { return bytes.Fields([]byte(line)) }

func mustParse(t *testing.T, line string) *Schema {
	t.Helper()
	s, err := Parse("i", fields(line))
	testkit.NoError(t, err)
	return s
}

// definitions have every option between them.
var definitions = []string{
	`PREFIX 2 a b FILTER @n>0&&@__key!='x'&&@other LANGUAGE french LANGUAGE_FIELD l SCORE 0.5 SCORE_FIELD s
		PAYLOAD_FIELD p TEMPORARY 7 STOPWORDS 2 le LA NOFREQS NOHL MAXTEXTFIELDS SCHEMA
		t TEXT WEIGHT 2 PHONETIC dm:fr NOSTEM WITHSUFFIXTRIE INDEXEMPTY SORTABLE UNF u TEXT NOINDEX
		g TAG SEPARATOR ; CASESENSITIVE INDEXMISSING n NUMERIC SORTABLE o GEO f GEOSHAPE FLAT r GEOSHAPE`,
	`ON JSON NOOFFSETS NOFIELDS NOSTOPWORDS INDEXALL ENABLE SCHEMA $.g AS g TAG
		$.v[*] AS v VECTOR HNSW 12 TYPE FLOAT16 DIM 3 DISTANCE_METRIC IP M 5 EF_CONSTRUCTION 6 EF_RUNTIME 7
		$.w AS w VECTOR FLAT 10 TYPE FLOAT64 DIM 2 DISTANCE_METRIC COSINE BLOCK_SIZE 9 INITIAL_CAP 9`,
	`SCHEMA v VECTOR HNSW 8 TYPE INT8 DIM 3 DISTANCE_METRIC L2 EPSILON 0.5`,
	`PUNCTUATION .,X MINSTEMSIZE 6 NOSTEM SCHEMA t TEXT NOSUFFIXTRIE`,
	`MINSTEMSIZE 2 STOPWORDS 1 PUNCTUATION SCHEMA t TEXT`,
}

func TestDefinitionsSurviveRDB(t *testing.T) {
	for _, line := range definitions {
		s := mustParse(t, line)
		s.Aliases = []string{"alias"}
		s.AddSynonym("group", "Word")
		for _, version := range []int{s.Version(), CompleteVersion} {
			w := rdb.BeginModule(nil, rdb.NewModuleID("ft_index0", version), nil)
			s.Write(&w, version)

			r := rdb.ReadModule(rdb.NewBytesReader(w.End()))
			loaded, err := Read(r)
			testkit.NoError(t, cmp.Or(err, r.End()))
			if got, want := fmt.Sprint(loaded.Commands()), fmt.Sprint(s.Commands()); got != want {
				t.Errorf("version %d:\n got %s\nwant %s", version, got, want)
			}
		}
	}
}

func TestWords(t *testing.T) {
	want := `ON HASH PREFIX 2 a b LANGUAGE french SCORE 0.5 FILTER @n>0&&@__key!='x'&&@other
		LANGUAGE_FIELD l SCORE_FIELD s PAYLOAD_FIELD p TEMPORARY 7 STOPWORDS 2 la le NOFREQS NOHL MAXTEXTFIELDS SCHEMA
		t AS t TEXT WEIGHT 2 PHONETIC dm:en NOSTEM WITHSUFFIXTRIE INDEXEMPTY SORTABLE UNF u AS u TEXT WEIGHT 1 NOINDEX
		g AS g TAG SEPARATOR ; CASESENSITIVE INDEXMISSING n AS n NUMERIC SORTABLE UNF o AS o GEO
		f AS f GEOSHAPE FLAT r AS r GEOSHAPE SPHERICAL`
	for _, line := range []string{definitions[0], want} {
		if got := mustParse(t, line).Words(); !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("Words = %s, want %s", got, want)
		}
	}
}

func TestVamanaBecomesHNSW(t *testing.T) {
	s := mustParse(t, `SCHEMA v VECTOR SVS-VAMANA 14 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2
		GRAPH_MAX_DEGREE 40 CONSTRUCTION_WINDOW_SIZE 50 SEARCH_WINDOW_SIZE 60 COMPRESSION LVQ8`)
	if v := s.Fields[0].Vector; !v.Graph || v.M != 20 || v.EFConstruction != 50 || v.EFRuntime != 60 {
		t.Errorf("got %+v, want a graph with M 20, EFConstruction 50, EFRuntime 60", v)
	}
}

func textFields(from, to int) (line string) {
	for i := from; i < to; i++ {
		line += fmt.Sprintf(" f%d TEXT", i)
	}
	return line
}

func TestTextFieldsHaveTheirOwnBits(t *testing.T) {
	s := mustParse(t, "SCHEMA n NUMERIC"+textFields(0, maxTextFields))
	var all Mask
	for i, f := range s.Fields[1:] {
		if all.Intersects(f.Mask) || f.Mask.bit() != i {
			t.Fatalf("field %d has the mask %x, want only bit %d", i, f.Mask, i)
		}
		all = all.Or(f.Mask)
	}
	if _, err := s.Alter(fields("more TEXT")); err == nil || all != AllFields || !s.Has(Wide) {
		t.Errorf("masks %x, flags %x, error %v, want all bits, Wide, and an error", all, s.Flags, err)
	}
}

func TestAlterLeavesTheOriginalAlone(t *testing.T) {
	s := mustParse(t, "FILTER @n>0 SCHEMA"+textFields(0, maxNarrowTextFields))
	if _, err := s.Alter(fields("more TEXT")); err == nil {
		t.Error("a narrow index takes one text field too many")
	}
	altered, err := s.Alter(fields("n NUMERIC"))
	testkit.NoError(t, err)
	if s.Field("n") != nil || s.Filter.Inputs[0].Type != 0 || altered.Filter.Inputs[0] != altered.Field("n") {
		t.Error("the filters do not read the fields of their own schemas")
	}
}
