package tier

import (
	"encoding/hex"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

func TestStartSaysWhatToDo(t *testing.T) {
	t.Parallel()
	running := start(t)
	testkit.NoError(t, os.WriteFile(filepath.Join(running.dir, "file"), nil, 0o600))
	quoted := func(name string) string { return testkit.Quote(filepath.Join(running.dir, name)) }
	for setting, want := range map[string]string{
		"maxmemory 0":                    "tier-dir needs maxmemory: set maxmemory",
		"tier-max-size 10mb":             "at least 64mb",
		"tier-dir " + quoted("tier"):     "give this one its own tier-dir",
		"tier-dir " + quoted("file/dir"): "choose another tier-dir",
	} {
		n := newNode(t, setting)
		if err := n.run(); err == nil || !strings.Contains(n.logged(), want) {
			t.Errorf("%s: the start returned %v, want a failure that logs %q", setting, err, want)
		}
	}
	running.fillCold(0, 1)
	running.verify(0, 1)
}

const (
	withSnapshot = "save 3600 1000000"
	withAOF      = "appendonly yes"
	resumed      = "that have stayed in the tier"
)

// fillMixed stores cold values of all types in two databases, and some that stay in memory.
func (n *node) fillMixed() {
	n.do("CONFIG SET tier-min-value-size 1")
	for _, db := range []string{"3", "0"} {
		n.do("SELECT " + db)
		for name, create := range coldTypes {
			n.MustDo(slices.Insert(strings.Fields(create), 1, name)...)
		}
		n.fill(0, 100)
		n.do("EXPIRE key:0 100000")
	}
	n.do("DEBUG TIER COLD")
	n.do("XADD stream 1-1 f v")
	n.fill(100, 110)
	n.MustDo("FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('f', function() return 7 end)")
}

func TestPlannedRestart(t *testing.T) {
	t.Parallel()
	for name, settings := range map[string][]string{
		"snapshot": {withSnapshot}, "aof": {withAOF}, "both": {withSnapshot, withAOF},
	} {
		t.Run(name, func(t *testing.T) {
			n := start(t, settings...)
			n.fillMixed()
			want, cold := n.digest(), n.Info("tier_values")
			n.restart()
			n.expectInfo("tier_values", cold, "tier_written_bytes", 0)
			n.expect("FCALL f 0", "7")
			if n.digest() != want || n.do("TTL key:0").Int() < 90000 {
				t.Fatal("the data differs")
			}

			// The tier and the AOF go on from there.
			n.do("APPEND key:1 x")
			n.fill(200, 200+keysFor(2*maxMemory))
			want = n.digest()
			n.restart()
			if n.digest() != want || strings.Count(n.logged(), resumed) != 2 {
				t.Fatal("the data differs after the second restart")
			}
			n.stop()
			testkit.NoError(t, n.run())
			if n.digest() != want || strings.Count(n.logged(), resumed) != 2 {
				t.Error("the data differs after a full load")
			}
		})
	}
}

func TestPlannedRestartDropsExpiredKeys(t *testing.T) {
	t.Parallel()
	n := start(t, withSnapshot)
	n.fillCold(0, 2)
	n.do("DEBUG SET-ACTIVE-EXPIRE 0")
	n.do("PEXPIRE key:0 1")
	testkit.Eventually(t, "the key to expire", func() bool { return len(n.do("KEYS *").Elems) == 1 })
	n.restart()
	n.expectInfo("tier_values", 1, "rdb_last_load_keys_loaded", 1)
}

func TestReplicaContinuesAfterAPlannedRestart(t *testing.T) {
	t.Parallel()
	for _, setting := range []string{withSnapshot, withAOF} {
		primary, replica := start(t), start(t, setting)
		primary.fill(0, 10)
		replica.follow(primary)
		replica.await("aof_rewrite_in_progress", "0")
		primary.fill(10, 20)
		replica.catchUp(primary)
		replica.do("DEBUG TIER COLD")
		replica.shutDown()
		primary.do("APPEND key:0 x")
		testkit.NoError(t, replica.run("replicaof "+strings.Replace(primary.addr, ":", " ", 1)))
		replica.catchUp(primary)
		primary.expectInfo("sync_full", 1, "sync_partial_ok", 1)
		if replica.digest() != primary.digest() || !strings.Contains(replica.logged(), resumed) {
			t.Errorf("with %s, the replica differs or has loaded everything", setting)
		}
	}
}

// edit changes a file of a node that is not running. It keeps the file's time, as a bad disk would.
func (n *node) edit(name string, change func(content []byte) []byte) {
	path := filepath.Join(n.dir, name)
	info, err := os.Stat(path)
	testkit.NoError(n.t, err)
	testkit.NoError(n.t, os.WriteFile(path, change([]byte(n.file(name))), 0o600))
	testkit.NoError(n.t, os.Chtimes(path, info.ModTime(), info.ModTime()))
}

func emptied([]byte) []byte { return nil }

func flipAt(percent int) func([]byte) []byte {
	return func(content []byte) []byte {
		content[len(content)*percent/100] ^= 1
		return content
	}
}

// After any change of the files, the server must load the snapshot or the AOF, and show their data.
func TestRestartAfterTheFilesHaveChanged(t *testing.T) {
	t.Parallel()
	runWithout := func(n *node) {
		testkit.NoError(n.t, n.run(`tier-dir ""`, "maxmemory 0"))
		n.do("SET key:1 changed")
		n.shutDown()
	}
	for name, c := range map[string]struct {
		setting string
		change  func(n *node)
	}{
		"newer snapshot":      {withSnapshot, runWithout},
		"longer AOF":          {withAOF, runWithout},
		"empty tier":          {withSnapshot, func(n *node) { n.edit("tier/sigrun.tier", emptied) }},
		"damaged keys":        {withSnapshot, func(n *node) { n.edit("tier/sigrun.restart.data", flipAt(10)) }},
		"damaged hot values":  {withAOF, func(n *node) { n.edit("tier/sigrun.restart.data", flipAt(70)) }},
		"damaged note":        {withSnapshot, func(n *node) { n.edit("tier/sigrun.restart", flipAt(0)) }},
		"snapshot is deleted": {withSnapshot, func(n *node) { _ = os.Remove(filepath.Join(n.dir, "dump.rdb")) }},
	} {
		t.Run(name, func(t *testing.T) {
			n := start(t, c.setting)
			n.fillMixed()
			n.shutDown()
			c.change(n)
			testkit.NoError(t, n.run())
			got := n.digest()
			n.fillCold(-10, 0)
			n.verify(-10, 0)
			mustEach(t, n.Client, -10, 0, func(i int) []string { return []string{"DEL", key(i)} })
			n.stop()
			testkit.NoError(t, n.run(`tier-dir ""`, "maxmemory 0"))
			if got != n.digest() || !strings.Contains(n.logged(), "Not using the tier of the last run") {
				t.Error("the server has used the old tier")
			}
		})
	}
}

// Without a snapshot or an AOF, a restart empties the server as always. No value may stay behind on the disk.
func TestShutdownWithoutPersistenceRemovesTheTier(t *testing.T) {
	t.Parallel()
	n := start(t)
	n.fillCold(0, 10)
	n.shutDown()
	if left, err := os.ReadDir(filepath.Join(n.dir, "tier")); len(left) > 0 {
		t.Errorf("the tier's folder has %v (error %v), want no files", left, err)
	}
}

// TestRestartFormat pins what the files of a planned restart hold as it is in memory. After a change, raise
// restartFormat in internal/persist. The flat forms of collections are pinned beside their types.
func TestRestartFormat(t *testing.T) {
	t.Parallel()
	kinds := []dict.Kind{
		dict.KindBlob, value.KindListPack, value.KindList, value.KindHashPack, value.KindHash, value.KindSetInts,
		value.KindSetPack, value.KindSet, value.KindZSetPack, value.KindZSet, value.KindJSON,
	}
	if want := []dict.Kind{9, 15, 16, 17, 18, 19, 20, 21, 22, 23, 25}; !slices.Equal(kinds, want) {
		t.Errorf("the kinds are %v, want %v", kinds, want)
	}
	n := start(t, withSnapshot, "tier-min-value-size 1", "maxmemory-policy allkeys-lfu")
	n.do(`JSON.SET k $ {"a":[1,2.5,null,true],"b":"text"}`)
	n.do("PEXPIREAT k 4000000000000")
	n.do("DEBUG TIER COLD")
	n.shutDown()
	pinned := map[string]string{
		"tier/sigrun.tier":         "0100000018000000911504016190090483018800002040808201620474657874",
		"tier/sigrun.restart.data": "00409452a303000019016b010000001800000000000008000000020100",
	}
	for name, want := range pinned {
		content := n.file(name)
		if got := hex.EncodeToString([]byte(content[:min(len(content), 200)])); !strings.Contains(got, want) {
			t.Errorf("%s begins with %s, want it to contain %s", name, got, want)
		}
	}
}

func TestRestartRepairsADamagedTier(t *testing.T) {
	t.Parallel()
	n := start(t, "appendonly yes")
	n.fill(0, 10)
	n.fail(vfs.Fault{Lie: true}, vfs.OpWrite)
	n.do("DEBUG TIER COLD")
	n.heal()
	n.expect("GET key:0", "IOERR")
	n.do("CONFIG RESETSTAT")
	n.expectInfo("tier_errors", 0)
	n.restart()
	n.verify(0, 10)
}
