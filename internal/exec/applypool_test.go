package exec

import (
	"bytes"
	"testing"

	"sigrun/internal/exec/exectest"
	"sigrun/internal/exec/internal/batch"
)

func TestOnlyQuickWritesOfOneKeyAreDivided(t *testing.T) {
	table := exectest.New(t).Table
	for line, want := range map[string]bool{
		"set k v": true, "hset k f v": true, "lpush k v": true, "ltrim k 0 0": false, "mset a 1 b 2": false,
	} {
		argv := bytes.Fields([]byte(line))
		cmd := batch.Command{Kind: batch.Change, Spec: table.Lookup(argv[0]), Argv: argv}
		if fitsAnyWorker(&cmd) != want {
			t.Errorf("%s: want %v", line, want)
		}
	}
}
