package badinput

import (
	"bytes"
	"encoding/binary"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/cespare/xxhash/v2"

	"sigrun/internal/storage/rdb"
	"sigrun/internal/testkit"
)

func (r *rig) readFile(name string) []byte {
	content, err := os.ReadFile(filepath.Join(r.server.Process.Dir, name))
	testkit.NoError(r.t, err)
	return content
}

func (r *rig) writeFile(name string, content []byte) {
	testkit.NoError(r.t, os.WriteFile(filepath.Join(r.server.Process.Dir, name), content, 0o600))
}

// recordID returns the bytes with which a module's record begins.
func recordID(name string, version int) string {
	return string(rdb.AppendLen(nil, uint64(rdb.NewModuleID(name, version))))
}

func TestUnusableDefinitionsAreLeftOut(t *testing.T) {
	r := start(t, "rdbchecksum no", "rdbcompression no")
	r.run("FT.CREATE first SCHEMA t TEXT; FT.CREATE second FILTER abs(1) SCHEMA n NUMERIC")
	r.run("FT.CREATE third SCHEMA t TEXT; HSET a t word; SAVE")
	whole := r.readFile("dump.rdb")
	const numeric = "\x02n\x00\x02\x00\x02\x02" // the field's name, no path, and its type
	for name, edit := range map[string]struct {
		old, new string
		left     int
	}{
		"an unknown function":      {"abs(1)", "new(1)", 2},
		"an unknown type of field": {numeric, "\x02n\x00\x02\x00\x02\x3f", 1},
		"a part of another kind":   {numeric, "\x02n\x00\x02\x00\x05\x00", 1},
		"a newer format":           {recordID("ft_index0", 23), recordID("ft_index0", 99), 0},
		"Valkey's format":          {recordID("ft_index0", 23), recordID("Vk-Search", 1), 0},
	} {
		r.writeFile("dump.rdb", bytes.Replace(whole, []byte(edit.old), []byte(edit.new), 1))
		r.restart()
		r.want("HGET a t", "word")
		r.server.ExpectNumber("sigrun_index_definitions_left_out", 1)
		if got := r.run("FT._LIST").Texts(); len(got) != edit.left {
			t.Errorf("%s leaves the indexes %q, want %d indexes", name, got, edit.left)
		}
	}
	r.server.Process.WaitLog(`Skipping the search index "second": "Unknown function name 'new'"`)
}

// unusableCommands are what a server with a newer search module might propagate.
var unusableCommands = lines(`FT._CREATEIFNX i NEWOPTION SCHEMA t TEXT; FT._ALTERIFNX i SCHEMA ADD u TEXT;
	FT._ALIASADDIFNX alias i; HSET a t word; FT.SYNUPDATE i group word; FT._CREATEIFNX j SCHEMA t TEXT`)

func (r *rig) wantUnusableCommandsLeftOut() {
	r.want("FT.SEARCH j word NOCONTENT", ":1\r\n$1\r\na")
	r.server.ExpectNumber("sigrun_index_definitions_left_out", 4)
}

func TestUnusableDefinitionsInAnAOF(t *testing.T) {
	r := start(t)
	var aof []byte
	for _, words := range slices.Concat(unusableCommands[:2], atOnce(unusableCommands[2:]...)) {
		aof = testkit.AppendCommand(aof, words...)
	}
	r.writeFile("appendonly.aof", aof)
	r.restart("appendonly yes")
	r.wantUnusableCommandsLeftOut()
	r.want("FT._CREATEIFNX i NEWOPTION SCHEMA t TEXT", "-") // a client is still told
}

func TestUnusableDefinitionsFromAPrimary(t *testing.T) {
	r, primary := start(t), start(t, "repl-diskless-sync-delay 0")
	r.server.ReplicaOf(primary.server.Port)
	primary.run("SET synced 1")
	testkit.Eventually(t, "the first sync", func() bool { return r.Do("GET", "synced").Text == "1" })
	for _, words := range unusableCommands {
		primary.MustDo(append([]string{"DEBUG", "REPLICATE"}, words...)...)
	}
	testkit.Eventually(t, "the last command", func() bool { return !r.Do("FT.INFO", "j").IsError() })
	r.wantUnusableCommandsLeftOut()
}

func TestStartWithoutIndexing(t *testing.T) {
	for _, appendOnly := range []string{"no", "yes"} {
		r := start(t, "appendonly "+appendOnly)
		r.run("FT.CREATE bad SCHEMA t TEXT; FT.CREATE brief TEMPORARY 1000 SCHEMA t TEXT; FT.CREATE good SCHEMA t TEXT")
		r.run("HSET a t word; SAVE")
		r.restart("search-indexing no")
		r.run("HSET b t word; FT.ALTER good SCHEMA ADD g TAG")
		for _, line := range []string{
			"FT.SEARCH good word", "FT.SPELLCHECK good ward", "FT.INFO good", "FT.DROPINDEX bad DD",
		} {
			r.want(line, "search-indexing no")
		}
		r.want("FT.INFO good", "num_docs\r\n:0")
		r.run("FT.DROPINDEX bad; FT.DROPINDEX brief; SAVE")
		r.restart()
		r.want("FT._LIST", "*1\r\n+good")
		r.want("FT.SEARCH good word LIMIT 0 0", ":2")
	}
}

// The checksum of each file is right. A forged word or number may show in results, but no more.
func forgedContentDoesNotStopAStart(t *testing.T) {
	r := startPanicking(t)
	r.run(`FT.CREATE i SCHEMA t TEXT g TAG n NUMERIC v VECTOR HNSW 8 TYPE UINT8 DIM 2 DISTANCE_METRIC L2 M 2;
		HSET a t one,two g x n 1 v aa; HSET b t two g y n 2 v bb; SAVE`)
	whole := r.readFile("dump.rdb.search")
	for at := range len(whole) - 8 {
		forged := bytes.Clone(whole[:len(whole)-8])
		forged[at] ^= []byte{0x01, 0x80, 0xff}[r.gen.below(3)]
		r.writeFile("dump.rdb.search", binary.LittleEndian.AppendUint64(forged, xxhash.Sum64(forged)))
		r.run("DEBUG RELOAD NOSAVE")
		r.Pipeline(lines("FT.SEARCH i two|@n:[0,9]; FT.SEARCH i *=>[KNN,2,@v,$v] PARAMS 2 v ab DIALECT 2")...)
		r.want("DEL a b", ":2")
	}
}
