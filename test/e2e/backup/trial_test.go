package backup

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// refusedRestore checks that a restore with --replace fails, says all these things, and changes nothing.
func (t *tool) refusedRestore(targets []*harness.Node, parts ...string) {
	t.Helper()
	state := func() (all string) {
		for _, n := range targets {
			all += n.Digest() + string(n.Ask("FUNCTION LIST").Raw) + string(n.Ask("FT._LIST").Raw)
		}
		return all
	}
	before := state()
	out := t.restore("--target", targets[0].Addr, "--replace").ends(1, "Nothing has changed")
	for _, part := range parts {
		if !strings.Contains(out, part) {
			t.Errorf("%q is missing in:\n%s", part, out)
		}
	}
	if state() != before {
		t.Error("the target has changed")
	}
	if strings.Contains(out, "empty the target") {
		t.Errorf("it advises to delete the data, although the restore would fail:\n%s", out)
	}
}

func needModules(t *tool) {
	if !testkit.HasCommand("JSON.SET") || !testkit.HasCommand("FT.CREATE") {
		t.Skip("this build lacks JSON or search")
	}
}

func TestTargetThatLacksTypes(t *testing.T) {
	t.Parallel()
	for name, limit := range map[string]string{"with room": "0", "above maxmemory": "1"} {
		t.Run(name, func(test *testing.T) {
			t := newTool(test)
			needModules(t)
			target := fill(harness.Valkey.Start(t), classicData, []string{"SET {a}json old"})
			t.backup(fill(harness.Sigrun.Start(t), classicData, []string{
				"JSON.SET {a}json $ [1]", "FT.CREATE books TEMPORARY 99999 SCHEMA title TEXT",
				"SELECT 3", "ARSET sparse 5 x",
			}).Addr).ends(0, "")

			const unsupported = "ReJSON-RL,array,search"
			target.Run("CONFIG SET maxmemory %s", limit)
			t.refusedRestore([]*harness.Node{target}, `"{a}json"`, `"sparse"`, "index:books",
				"--skip-types "+unsupported)
			target.Run("CONFIG SET maxmemory 0")
			t.restore("--target", target.Addr, "--replace", "--skip-types", unsupported).ends(0,
				"Left out 2 keys because")
			t.wantEqual(fill(harness.Sigrun.Start(t), classicData), target)
		})
	}
}

func TestLibraryThatTheTargetCannotRun(test *testing.T) {
	t := newTool(test)
	target, source := fill(harness.Redis70.Start(t), classicData), harness.Sigrun.Start(t)
	source.Do("FUNCTION", "LOAD", "#!lua name=modern\nserver.register_function('f', function() end)")
	source.Run("SET k v")
	t.backup(source.Addr).ends(0, "")
	t.refusedRestore([]*harness.Node{target}, `"modern"`, "--skip-types functions")
	t.restore("--target", target.Addr, "--replace", "--skip-types", "functions").ends(0, "Restored 1 key")
}

func TestOnePrimaryThatRefuses(test *testing.T) {
	t := newTool(test)
	needModules(t)
	source := fill(harness.Sigrun.Start(t), classicData, sigrunData, []string{"DEBUG POPULATE 100"})
	t.backup(source.Addr).ends(0, "")
	primaries := harness.StartCluster(t, 2, harness.Sigrun, harness.Sigrun).Primaries()
	first, last := primaries[0], primaries[1]
	first.Run("SET b live")
	last.Run("SET a live")
	for _, rule := range []string{"-flushall", "-function|load", "-ft.create", "-ft.aliasadd", "resetkeys ~key:*"} {
		last.Run("ACL SETUSER default %s", rule)
		t.refusedRestore([]*harness.Node{first, last}, "NOPERM")
		last.Run("ACL SETUSER default +@all allkeys")
	}
	t.restore("--target", first.Addr, "--replace").ends(0, "Restored")
}

// Small values need a dictionary, and the server refuses writes while it is busy making room.
func TestRestoreWaitsForCompression(test *testing.T) {
	testkit.Slow(test)
	t := newTool(test)
	source := harness.Sigrun.Start(t)
	source.Do("EVAL", `for i = 1, 130000 do
		local bio = string.rep('lorem ipsum dolor sit amet ', 15)
		redis.call('SET', 'user:' .. i, cjson.encode({id = i, name = 'user' .. i, bio = bio, r = math.random()}))
	end`, "0")
	t.backup(source.Addr).ends(0, "")
	target := harness.Sigrun.Start(t, "maxmemory 16mb")
	t.restore("--target", target.Addr, "--replace").ends(0, "Restored 130,000 keys")
}

func TestBackupThatFitsOnlyCompressed(test *testing.T) {
	t := newTool(test)
	n := harness.Sigrun.Start(t, "maxmemory 12mb")
	for i := range 1500 { // 24 MB
		n.Do("SET", fmt.Sprint("page:", i), strings.Repeat(fmt.Sprintf("<p>Line %07d</p>", i), 850))
	}
	digest := n.Digest()
	t.backup(n.Addr).ends(0, "")
	t.restore("--target", n.Addr, "--replace").ends(0, "Restored 1,500 keys")
	if n.Digest() != digest {
		t.Error("the data differs")
	}

	plain := harness.Sigrun.Start(t, "maxmemory 12mb", "value-compression no")
	plain.Run("SET live v")
	t.refusedRestore([]*harness.Node{plain}, "maxmemory allows")
}

func TestDataBeyondMemory(test *testing.T) {
	t := newTool(test)
	tiered := harness.Sigrun.With("maxmemory 12mb", "tier-dir tier", "rdbcompression no")
	n := tiered.Start(t)
	addNoise(n, 40)
	digest := n.Digest()
	t.backup(n.Addr).ends(0, "")

	scratch := t.TempDir()
	t.run("backup", "verify", t.store, "--tier-dir", scratch).ends(0, "loads 160 keys")
	t.restore("--target", n.Addr, "--replace", "--tier-dir", scratch).ends(0, "Restored 160 keys")
	if left, _ := os.ReadDir(scratch); n.Digest() != digest || len(left) > 0 {
		t.Errorf("the data differs, or %v is left", left)
	}
	t.restore("--target", n.Addr, "--replace", "--tier-dir", os.DevNull).ends(1, "cannot write to --tier-dir")

	small := tiered.Start(t, "tier-max-size 64mb")
	small.Run("SET live v")
	t.refusedRestore([]*harness.Node{small}, "its tier holds another")
}
