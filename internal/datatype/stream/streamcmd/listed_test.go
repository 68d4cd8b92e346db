package streamcmd_test

import (
	"testing"

	"sigrun/internal/datatype/cmdtest"
	"sigrun/internal/storage/keyspace"
)

// maintain runs a round of the periodic work at the rig's time, and reports whether a listed stream is left.
func maintain(r *cmdtest.Rig) (listed bool) {
	workerLock := r.Keyspace().NewWorkerLock()
	defer r.Keyspace().DropWorkerLock(workerLock)
	workerLock.Lock()
	defer workerLock.Unlock()
	tx := r.Keyspace().NewTxn(workerLock, nil)
	tx.SetNow(r.Now())
	for m := new(keyspace.Maintainer); !m.Step(tx); {
	}
	tx.LockAll()
	defer tx.Unlock()
	return tx.Global().AnyListed()
}

// TestProducersExpireWhereverTheStreamGoes also checks that the keyspace's list of such streams frees its memory.
func TestProducersExpireWhereverTheStreamGoes(t *testing.T) {
	for name, move := range map[string]func(r *cmdtest.Rig){
		"in place": func(r *cmdtest.Rig) { run(t, r, "XADD t IDMP p i * f v") },
		"RENAME":   func(r *cmdtest.Rig) { run(t, r, "RENAME s t") },
		"COPY":     func(r *cmdtest.Rig) { run(t, r, "COPY s t") },
		"RESTORE":  func(r *cmdtest.Rig) { r.Do("RESTORE", "t", "0", run(t, r, "DUMP s").Text) },
		"MOVE":     func(r *cmdtest.Rig) { run(t, r, "RENAME s t; MOVE t 3"); r.Select(3) },
	} {
		r := newRig(t)
		run(t, r, "XADD s IDMP p i * f v")
		move(r)
		for _, step := range []struct{ wait, producers int64 }{{99_999, 1}, {1, 0}} {
			r.Advance(step.wait)
			listed := maintain(r)
			got, _ := run(t, r, "XINFO STREAM t").Get("pids-tracked")
			if got.Int() != step.producers || listed != (step.producers > 0) {
				t.Errorf("%s, %d ms later: %s producers, listed: %v; want %d, listed if any",
					name, step.wait, got, listed, step.producers)
			}
		}
		before := r.Keyspace().Used()
		maintain(r)
		if r.Keyspace().Used() >= before {
			t.Errorf("%s: the list has not shrunk", name)
		}
	}
}

func TestListedStreamsAreThoseThatOldFormatsCannotHold(t *testing.T) {
	r := newRig(t)
	for _, c := range []struct {
		lines  string
		listed bool
	}{
		{"XADD s 1 f v; XGROUP CREATE s g 0; XREADGROUP GROUP g c CLAIM 0 STREAMS s >", false},
		{"XNACK s g FAIL IDS 1 1", true},
		{"XACK s g 1", false},
		{"XCFGSET s IDMP-MAXSIZE 5", true},
		{"XCFGSET s IDMP-MAXSIZE 100", false},
		{"XADD s IDMP p i * f v", true},
		{"SET s text", false},
	} {
		run(t, r, c.lines)
		if maintain(r) != c.listed {
			t.Errorf("after %s: want %v", c.lines, c.listed)
		}
	}
}
