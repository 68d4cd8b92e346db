package arraycmd_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/datatype/array/arraycmd"
	"sigrun/internal/datatype/cmdtest"
	"sigrun/internal/datatype/keycmd"
	"sigrun/internal/datatype/stringcmd"
	"sigrun/internal/memory/budget"
	"sigrun/internal/storage/rdb"
)

func newRig(t testing.TB) *cmdtest.Rig {
	return cmdtest.New(t, arraycmd.Handlers(), stringcmd.Handlers(), keycmd.Handlers())
}

func TestScripts(t *testing.T) { cmdtest.Scripts(t, "testdata", newRig) }

func TestAllocs(t *testing.T) {
	cmdtest.Allocs(t, newRig(t),
		"arset k 0 a 1 b", "armset k 900 c 5 d", "arget k 900", "armget k 1 2 3", "argetrange k 9 0", "arscan k 0 999",
		"ardel k 7", "arinsert log a", "arring ring 3 a b", "arlastitems ring 2", "arlen k", "arcount k", "arnext k",
	)
}

func TestGrepHasABudget(t *testing.T) {
	r := newRig(t)
	r.Ctx.Settings.MaxSteps = 1e6
	for i := range 100 {
		r.Do("ARSET", "k", strconv.Itoa(i), strings.Repeat("a", 5000))
	}
	refused := "-" + budget.ErrWork.Error() + "\r\n"
	for _, c := range []struct {
		predicates []string
		want       string
	}{
		// A pass over the data is free.
		{[]string{"RE", "b[0-9]+$", "MATCH", "c", "GLOB", "*d?"}, "*0\r\n"},
		// After 200 bytes, the automaton has learned all that it needs.
		{[]string{"RE", "(a?){200}b"}, "*0\r\n"},
		{[]string{"RE", "(a{250}){4}b"}, refused},
		{slices.Repeat([]string{"RE", "ab"}, 250), refused},
		{[]string{"GLOB", "*" + strings.Repeat("?", 2000) + "b"}, refused},
		{slices.Repeat([]string{"GLOB", "*a[b]*"}, 250), refused},
	} {
		if got := r.Do(append([]string{"ARGREP", "k", "-", "+"}, c.predicates...)...); got != c.want {
			t.Errorf("%.40q: got %.80q, want %q", c.predicates, got, c.want)
		}
	}
}

// TestGrepAllowsUsualSearches: their work is in proportion to the data, so even a small limit is enough.
func TestGrepAllowsUsualSearches(t *testing.T) {
	r := newRig(t)
	r.Ctx.Settings.MaxSteps = 200_000
	for i := range 3000 {
		r.Do("ARINSERT", "log", fmt.Sprintf("INFO worker-%d served GET /api/orders/%x in %d ms", i%7, i*i, i))
	}
	r.Do("ARINSERT", "log", "panic in request 123e4567-e89b-12d3-a456-426614174000 of ann@example.org")

	words := []string{"error", "fatal", "timeout", "refused", "denied", "corrupt", "overflow", "panic"}
	var manyWords, manyMatches, manyGlobs []string
	for i := range 200 {
		word := words[i%len(words)] + strconv.Itoa(i)
		manyWords = append(manyWords, word[i%3:])
		manyMatches = append(manyMatches, "MATCH", word)
		manyGlobs = append(manyGlobs, "GLOB", "*"+word+"*")
	}
	for _, predicates := range [][]string{
		{"RE", strings.Join(words, "|")},
		{"RE", `\b(` + strings.Join(manyWords, "|") + `|PANIC)\b`, "NOCASE"},
		{"RE", "[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}"},
		{"RE", `[a-z0-9._]{1,64}@[a-z0-9.-]{1,255}\.[a-z]{2,6}`},
		append(manyMatches, "MATCH", "panic"),
		append(manyGlobs, "GLOB", "*request ????????-????-????-????-????????????*", "NOCASE"),
	} {
		if got := r.Do(append([]string{"ARGREP", "log", "-", "+"}, predicates...)...); got != "*1\r\n:3000\r\n" {
			t.Errorf("%.40q: got %.80q, want only index 3000", predicates[:2], got)
		}
	}
}

func TestDumpFollowsTheVersion(t *testing.T) {
	r := newRig(t)
	r.Line("ARINSERT k a")
	for version, want := range map[int]string{
		rdb.Version:         "\x07\x81",
		rdb.VersionRedis88:  "\x1c\x01\x01\x00\x00\x00\x01a\x0e\x00",
		rdb.VersionRedis86:  "ERR rdb-version 13 can't hold arrays",
		rdb.VersionValkey92: "\x07\x81",
	} {
		r.Ctx.Settings.Dump.Version = version
		if got := r.Ask(t, "DUMP", "k").Text; !strings.HasPrefix(got, want) {
			t.Errorf("DUMP for version %d = %q, want the prefix %q", version, got, want)
		}
	}
}
