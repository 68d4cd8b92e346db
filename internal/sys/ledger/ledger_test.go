package ledger_test

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"

	"sigrun/internal/sys/ledger"
	"sigrun/internal/testkit"
)

const mb = 1 << 20

// findInPage returns all matches of pattern in the operators' page on memory, at least one.
func findInPage(t *testing.T, pattern string) [][]string {
	t.Helper()
	page, err := os.ReadFile(filepath.Join(testkit.Root(t), "docs", "operating", "memory.md"))
	testkit.NoError(t, err)
	found := regexp.MustCompile(pattern).FindAllStringSubmatch(string(page), -1)
	if found == nil {
		t.Fatalf("memory.md has nothing that matches %s", pattern)
	}
	return found
}

func TestLimitsAddUpToTheFormula(t *testing.T) {
	formula := findInPage(t, "\\*\\*([0-9.]+) × `maxmemory` \\+ ([0-9]+) MB")[0]
	factor, err := strconv.ParseFloat(formula[1], 64)
	testkit.NoError(t, err)
	fixed, err := strconv.ParseFloat(formula[2], 64)
	testkit.NoError(t, err)
	for maxMemory := int64(mb); maxMemory <= 1<<40; maxMemory *= 2 {
		sum := 0.0
		for _, account := range ledger.Table {
			sum += float64(account.Limit(ledger.Settings{MaxMemory: maxMemory}))
		}
		if promised := factor*float64(maxMemory) + fixed*mb; sum > promised || sum < 0.9*promised {
			t.Errorf("maxmemory %d MB: the sum is %.0f MB, the page says %.0f", maxMemory/mb, sum/mb, promised/mb)
		}
	}
}

func TestPageShowsTheTable(t *testing.T) {
	example := ledger.Settings{MaxMemory: 1024 * mb, ReplicaOutput: 256 * mb, Backlog: 10 * mb, Lua: 256 * mb}
	rows := findInPage(t, "(?m)^\\| `(\\w+)` \\|.*\\|.*\\| (.*) \\| (.*) \\|$")
	if len(rows) != len(ledger.Table) {
		t.Fatalf("the page has %d accounts, the table %d", len(rows), len(ledger.Table))
	}
	for i, account := range ledger.Table {
		want := [3]string{account.Name, "None", account.AtLimit}
		if limit := account.Limit(example); limit > 0 {
			want[1] = fmt.Sprint(limit/mb, " MB")
		}
		if got := [3]string(rows[i][1:]); got != want {
			t.Errorf("the page has %q, the table %q", got, want)
		}
	}
}

func TestLimitsAtTheEdges(t *testing.T) {
	for name, c := range map[string]struct{ got, want int64 }{
		"gaps in a half-full server":  {ledger.FragmentationLimit(160*mb, 80*mb), 90 * mb},
		"gaps far above maxmemory":    {ledger.FragmentationLimit(160*mb, 1600*mb), 100 * mb},
		"the largest maxmemory":       {ledger.FragmentationLimit(math.MaxInt64, 0), ledger.FragmentationLimit(0, 0)},
		"spill in a small container":  {ledger.Spill(256 * mb), 64 * mb},
		"spill on an unknown machine": {ledger.Spill(0), 1024 * mb},
	} {
		if c.got != c.want {
			t.Errorf("%s: %d, want %d", name, c.got, c.want)
		}
	}
}
