package pathhashcmd_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/datatype/cmdtest"
	"sigrun/internal/datatype/keycmd"
	"sigrun/internal/datatype/pathhash/pathhashcmd"
	"sigrun/internal/datatype/stringcmd"
	"sigrun/internal/memory/budget"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
)

func newRig(t testing.TB) *cmdtest.Rig {
	r := cmdtest.New(t, pathhashcmd.Handlers(), stringcmd.Handlers(), keycmd.Handlers())
	r.Ctx.Settings.Limits = &value.Limits{HashEntries: 128, HashValue: 64}
	return r
}

func TestScripts(t *testing.T) { cmdtest.Scripts(t, "testdata", newRig) }

func TestAllocs(t *testing.T) {
	cmdtest.Allocs(t, newRig(t),
		"phset k a fields 1 f v", "phmset k ab fields 1 f v b fields 1 f v", "phget k a f g", "phgetall k a",
		"phmget k a fields 1 f", "phprefixes k abc withvalues", "phpathcount k prefix a", "phpathexists k a",
	)
}

func TestScanOfManyFields(t *testing.T) {
	r := newRig(t)
	want := map[string]string{}
	for i := range 300 {
		field := fmt.Sprint("field", i)
		r.Do("PHMSET", "k", "p", "FIELDS", "1", field, fmt.Sprint(i), "pq", "FIELDS", "1", field, "other")
		if i%10 == 7 {
			want[field] = fmt.Sprint(i)
		}
	}
	got, pages := map[string]string{}, 0
	for cursor := "0"; pages == 0 || cursor != "0"; pages++ {
		page := r.Ask(t, "PHSCAN", "k", "p", cursor, "MATCH", "*7", "COUNT", "20")
		cursor = page.Elems[0].Text
		for pair := range slices.Chunk(page.Elems[1].Texts(), 2) {
			got[pair[0]] = pair[1]
		}
	}
	if pages < 2 || !maps.Equal(got, want) {
		t.Errorf("got %v in %d pages, want %v in at least 2", got, pages, want)
	}
}

func TestPrefixesHasABudget(t *testing.T) {
	const n = 500
	r := newRig(t)
	r.Ctx.Settings.MaxSteps = 1e5
	query := strings.Repeat("a", n)
	for i := range n {
		r.Do("PHSET", "k", query[:i], "FIELDS", "1", "f", "v")
	}
	words := append([]string{"PHPREFIXES", "k", query, "FIELDS", fmt.Sprint(n)}, slices.Repeat([]string{"g"}, n)...)
	if got := r.Ask(t, words...).Text; got != budget.ErrWork.Error() {
		t.Errorf("PHPREFIXES = %q, want ErrWork", got)
	}
}

func TestDumpFollowsTheVersion(t *testing.T) {
	r := newRig(t)
	r.Line("PHSET k p FIELDS 1 f v")
	for version, want := range map[int]string{
		rdb.Version:         "\x07\x81",
		rdb.VersionValkey92: "\x17\x01\x01p\x01\x01f\x01v\x51\x00",
		rdb.VersionRedis88:  "ERR rdb-version 14 can't hold path hashes",
	} {
		r.Ctx.Settings.Dump.Version = version
		if got := r.Ask(t, "DUMP", "k").Text; !strings.HasPrefix(got, want) {
			t.Errorf("DUMP for version %d = %q, want the prefix %q", version, got, want)
		}
	}
}
