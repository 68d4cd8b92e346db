package backup

import (
	"path/filepath"
	"testing"

	"sigrun/test/harness"
)

// startOnRestored starts a server on a new directory, into which the newest backup has been restored.
func (t *tool) startOnRestored(kind harness.Kind, args ...string) *harness.Node {
	t.Helper()
	dir := t.TempDir()
	t.restore(append(args, "--dir", dir)...).ends(0, "Restored")
	return kind.Start(t, "dir "+dir)
}

func TestDirectoryForOtherServers(t *testing.T) {
	t.Parallel()
	const timedField = "HPEXPIREAT {a}hash 4000000000000 FIELDS 1 other"
	for name, c := range map[string]struct {
		from, to harness.Kind
		more     []string
		args     []string
	}{
		"Redis 8.8":           {from: harness.Sigrun, to: harness.Redis88},
		"Redis 8.2":           {from: harness.Valkey, to: harness.Redis82},
		"Valkey":              {from: harness.Sigrun, to: harness.Valkey},
		"Valkey, timed field": {from: harness.Sigrun, to: harness.Valkey, more: []string{timedField}},
		"Redis 7.0":           {harness.Sigrun, harness.Redis70, nil, []string{"--rdb-version", "10"}},
		"Redis 8.8, newer types": {
			harness.Sigrun, harness.Redis88, []string{timedField, "ARSET array 5 x"}, []string{"--rdb-version", "14"},
		},
		"Redis to Valkey": {harness.Redis88, harness.Valkey, []string{timedField}, []string{"--rdb-version", "80"}},
	} {
		t.Run(name, func(test *testing.T) {
			t := newTool(test)
			harness.Need(t, c.from, c.to)
			source := fill(harness.StartMember(t, c.from), classicData, c.more)
			t.backup(source.Addr).ends(0, "")
			t.wantEqual(source, t.startOnRestored(c.to, c.args...))
		})
	}
}

func TestDefaultFormatLosesNothing(t *testing.T) {
	t.Parallel()
	for name, more := range map[string][]string{
		"producers":        {"XADD {a}stream IDMP producer 1 * f v"},
		"released entries": {"XNACK {a}stream g FAIL IDS 1 1-1"},
		"modules":          sigrunData[1:3],
	} {
		t.Run(name, func(test *testing.T) {
			t := newTool(test)
			source := fill(harness.Sigrun.Start(t), classicData, more, []string{"FT.CREATE i SCHEMA title TEXT"})
			t.backup(source.Addr).ends(0, "")
			t.wantEqual(source, t.startOnRestored(harness.Sigrun))
		})
	}
}

func TestVersionThatCannotHoldTheData(test *testing.T) {
	t := newTool(test)
	t.backup(fill(harness.Sigrun.Start(t), classicData, []string{"ARSET sparse 5 x"}).Addr).ends(0, "")
	dir := t.TempDir()
	t.restore("--dir", dir, "--rdb-version", "15").ends(2, "--rdb-version takes")
	t.restore("--dir", dir, "--rdb-version", "12").ends(1, `"sparse"`)
	if left, _ := filepath.Glob(filepath.Join(dir, "*")); len(left) > 0 {
		t.Errorf("the failed restore left %q, want an empty directory", left)
	}
	t.restore("--dir", dir).ends(0, "For Redis, pass --rdb-version")
	t.startOnRestored(harness.Sigrun, "--rdb-version", "12", "--skip-types", "array").Expect(":6", "DBSIZE")
}
