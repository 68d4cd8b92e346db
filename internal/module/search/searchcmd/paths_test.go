package searchcmd_test

import (
	"testing"

	"sigrun/internal/testkit"
	"sigrun/internal/testkit/moduletest"
)

// quadraticPath goes through an array of numbers once for each element, and matches nothing.
const quadraticPath = "$[?($[?(@.a==0)])]"

// TestSearchJSONPathsShareTheirWork: fields that each fit the allowance are a failure together.
func TestSearchJSONPathsShareTheirWork(t *testing.T) {
	args := searchArgs("--search-save-content", "no")
	s := testkit.StartSigrun(t, args...)
	c := s.Dial(t)
	moduletest.Converse(t, c, "FT.CREATE one ON JSON SCHEMA "+quadraticPath+" AS x NUMERIC"+
		"; FT.CREATE many ON JSON SCHEMA"+moduletest.Counting(" "+quadraticPath+" AS x%d NUMERIC", 40)+
		"; JSON.SET short $ [0]; JSON.SET long $ "+moduletest.JSONArray("0", 200))
	check := func() {
		t.Helper()
		search := dialSearch(t, s)
		search.expect("FT.SEARCH one * LIMIT 0 0", "*[:2]")
		search.expect("FT.SEARCH many * NOCONTENT", `*[:1 "short"]`)
		search.expect("FT.INFO many", `+"last indexing error key" "long"`)
	}
	check()
	c.MustDo("SAVE")
	s.Kill9()
	s.Restart(args...)
	check()
}

// TestSearchJSONPathsOutsideFields: a path that is cut short must not pass for one without a match.
func TestSearchJSONPathsOutsideFields(t *testing.T) {
	c := dialSearch(t, testkit.StartSigrun(t, searchArgs()...))
	c.run("FT.CREATE scored ON JSON SCORE_FIELD %s SCHEMA $[0] AS n NUMERIC", quadraticPath)
	c.run("FT.CREATE filtered ON JSON FILTER exists(@x) SCHEMA %s AS x NUMERIC", quadraticPath)
	c.MustDo("JSON.SET", "long", "$", moduletest.JSONArray("0", 1000))
	for _, index := range []string{"scored", "filtered"} {
		c.expect("FT.SEARCH "+index+" * LIMIT 0 0", "*[:0]")
		c.expect("FT.INFO "+index, `+"last indexing error key" "long"`)
	}
}

// TestSearchJSONPassesAreFree: ordinary paths fit however many they are, and however large the document.
func TestSearchJSONPassesAreFree(t *testing.T) {
	c := testkit.StartSigrun(t, searchArgs()...).Dial(t)
	fields := moduletest.Counting(" $..[?(@.a==%[1]d)].b AS x%[1]d NUMERIC", 20)
	moduletest.Converse(t, c, "FT.CREATE i ON JSON SCHEMA"+fields+
		"; JSON.SET k $ "+moduletest.JSONArray(`{"a":1,"b":2}`, 10_000)+"; FT.SEARCH i * LIMIT 0 0 => *[:1]")
}
