package definitions

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"sigrun/internal/net/client"
	"sigrun/internal/testkit"
	"sigrun/internal/tools/shared/remote"
	"sigrun/test/harness"
)

// likeRedis has no command that exports its definitions.
var likeRedis = harness.Sigrun.With(`rename-command FT._DEFINITIONS ""`, "repl-diskless-sync-delay 0")

func start(t *testing.T, kind harness.Kind, commands ...string) (*harness.Node, *Reader) {
	n := kind.Start(t)
	for _, command := range commands {
		n.Run("%s", command)
	}
	conn := &remote.Conn{Endpoint: client.Endpoint{Addr: n.Addr}, Timeout: time.Minute}
	t.Cleanup(conn.Close)
	return n, &Reader{Conn: conn}
}

var everything = []string{
	"FT.CREATE people PREFIX 1 p: LANGUAGE german STOPWORDS 1 und NOHL SCHEMA name AS n TEXT WEIGHT 2 SORTABLE " +
		"tags TAG SEPARATOR | area GEOSHAPE FLAT v VECTOR HNSW 8 TYPE FLOAT32 DIM 4 DISTANCE_METRIC L2 M 8",
	"FT.ALTER people SCHEMA ADD weight NUMERIC",
	"FT.CREATE docs ON JSON SCORE 0 SCHEMA $.t AS t TAG",
	"FT.SYNUPDATE people cars auto wagen",
	"FT.ALIASADD folks people",
	"FT.DICTADD slang yo sup",
}

func compare(t *testing.T, source, target *Reader, want map[string]string) *Comparison {
	t.Helper()
	c, err := Compare(t.Context(), source, target, func(name string) bool { return name == "index:ignored" })
	testkit.NoError(t, err)
	if !maps.Equal(c.Differences, want) {
		t.Fatalf("the differences are %q, want %q; the gaps are %q", c.Differences, want, c.Gaps)
	}
	return c
}

func copyAll(t *testing.T, c *Comparison, target *Reader, want int) {
	t.Helper()
	if changed, err := c.Copy(t.Context(), target.Conn); err != nil || changed != want {
		t.Fatalf("it changed %d objects, want %d: %v; the gaps are %q", changed, want, err, c.Gaps)
	}
}

func TestCopyRemovesEachDifference(t *testing.T) {
	from, source := start(t, harness.Sigrun, everything...)
	from.Run("SELECT 3")
	from.Run("FT.CREATE third SCHEMA a TEXT")
	to, target := start(t, harness.Sigrun,
		"FT.CREATE docs SCHEMA a TEXT", "FT.ALIASADD folks docs", "FT.CREATE stale SCHEMA a TEXT",
		"FT.CREATE ignored SCHEMA a TEXT", "FT.DICTADD slang old")

	c := compare(t, source, target, map[string]string{
		"index:people":     "missing on the target",
		"index:3/third":    "missing on the target",
		"index:stale":      "only on the target",
		"index:docs":       "the aliases and options or fields differ",
		"dictionary:slang": "the words differ",
	})
	copyAll(t, c, target, 5)
	compare(t, source, target, nil)

	to.Run("HSET p:1 name auto")
	to.AwaitReply("FT.SEARCH folks wagen", "p:1")
	words := to.Run("FT.DICTDUMP slang").Texts()
	slices.Sort(words)
	if strings.Join(words, " ") != "sup yo" {
		t.Errorf("the dictionary has %q, want sup and yo", words)
	}
}

func TestRefusedObjectBecomesAGap(t *testing.T) {
	_, source := start(t, harness.Sigrun, "FT.CREATE i SCHEMA a TEXT")
	to, target := start(t, harness.Sigrun, "ACL SETUSER default -ft.create")
	c := compare(t, source, target, map[string]string{"index:i": "missing on the target"})
	copyAll(t, c, target, 0)
	if !strings.Contains(c.Gaps["index:i"], "NOPERM") {
		t.Errorf("Gaps = %q, want NOPERM for index:i", c.Gaps)
	}

	to.Run("ACL SETUSER default -ft._definitions -ft._list")
	if c := compare(t, source, target, nil); c.Gaps[All] == "" {
		t.Errorf("Gaps = %q, want an entry for %q", c.Gaps, All)
	}
}

func TestOutlineAndSnapshot(t *testing.T) {
	from, source := start(t, likeRedis, everything...)
	_, target := start(t, harness.Sigrun)

	// FT.INFO shows the indexes, but neither the alias nor the dictionary.
	c := compare(t, source, target, map[string]string{
		"index:people": "missing on the target",
		"index:docs":   "missing on the target",
	})
	if len(c.Gaps) != 1 || c.Gaps[Details] == "" {
		t.Fatalf("Gaps = %q, want only %q", c.Gaps, Details)
	}
	copyAll(t, c, target, 2)

	snapshots := 0
	source.BeforeSnapshot = func() { snapshots++ }
	c = compare(t, source, target, map[string]string{
		"index:people":     "the aliases differ",
		"dictionary:slang": "missing on the target",
	})
	copyAll(t, c, target, 2)
	compare(t, source, target, nil)
	if snapshots != 1 {
		t.Errorf("took %d snapshots of unchanged definitions, want 1", snapshots)
	}

	from.Run("FT.DICTADD slang late")
	compare(t, source, target, map[string]string{"dictionary:slang": "the words differ"})
}
