package jsoncmd

import (
	"slices"
	"strings"
	"testing"

	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/datatype/cmdtest"
	"sigrun/internal/datatype/keycmd"
	"sigrun/internal/datatype/stringcmd"
	"sigrun/internal/testkit"
)

// newReplica returns a rig that replays commands as the executor does: a write that changes nothing is reconciled, and
// may then run again. dropsEmpty is what the rig believes of its primary.
func newReplica(t *testing.T, dropsEmpty bool) *cmdtest.Rig {
	unlimited := func(config.ID) int64 { return 0 }
	all := []map[string]command.Handler{handlers(unlimited), keycmd.Handlers(), stringcmd.Handlers()}
	for _, family := range all {
		for name, run := range family {
			family[name] = func(c *command.Ctx) error {
				err := run(c)
				if c.Tx.Changes() > 0 {
					return err
				}
				again, failure := reconcile(c, err)
				testkit.NoError(t, failure)
				if again {
					c.W.Buf = c.W.Buf[:0]
					return run(c)
				}
				return err
			}
		}
	}

	r := cmdtest.NewWithRows(t, rows, all...)
	r.Ctx.Origin = command.FromReplay
	r.Ctx.Settings.DropsEmptyJSON = func() bool { return dropsEmpty }
	return r
}

func TestEmptyingARootPropagatesWhatHappened(t *testing.T) {
	for _, c := range []struct {
		rig            *cmdtest.Rig
		effect, exists string
	}{
		{newRig(t, 0), "DEL k", ":0\r\n"},
		{newReplica(t, false), "JSON.CLEAR k $", ":1\r\n"},
		{newReplica(t, true), "DEL k", ":0\r\n"},
	} {
		c.rig.Line(`json.set k $ {"a":1}`)
		c.rig.Line("json.del k $.a")
		if got := c.rig.Effects(); !slices.Equal(got, []string{c.effect}) {
			t.Errorf("the effects are %q, want %q", got, c.effect)
		}
		if got := c.rig.Line("exists k"); got != c.exists {
			t.Errorf("after %s, EXISTS = %q, want %q", c.effect, got, c.exists)
		}
	}
}

// In each case the replica has guessed wrong what JSON.DEL did on its primary. The replies are those of the primary.
func TestALaterWriteCorrectsAWrongGuess(t *testing.T) {
	for _, c := range []struct {
		dropsEmpty        bool
		root, later       string
		question, primary string
	}{
		{false, `{"a":1}`, "json.set k $ 5 NX", "json.get k", "5"},
		{false, `{"a":1}`, "setnx k text", "get k", "text"},
		{false, `[1]`, "append k text", "get k", "text"},
		{false, `[1]`, "set from text; renamenx from k", "get k", "text"},
		{false, `[1]`, "set from text; copy from k DB 0", "get k", "text"},
		{true, `{"a":1}`, "json.set k $.b 2", "json.get k", `{"b":2}`},
		{true, `{"a":1}`, "json.set k $ 5 XX", "json.get k", "5"},
		{true, `[1]`, "json.arrappend k $ 2", "json.get k", "[2]"},
	} {
		r := newReplica(t, c.dropsEmpty)
		r.Line("json.set k $ " + c.root)
		r.Line("json.del k $.*")
		for line := range strings.SplitSeq(c.later, ";") {
			r.Line(line)
		}
		if got := r.Ask(t, strings.Fields(c.question)...).Text; got != c.primary {
			t.Errorf("after %s: got %q, want %q", c.later, got, c.primary)
		}
	}
}

func TestMoveCorrectsTheGuessInItsDestination(t *testing.T) {
	r := newReplica(t, false)
	r.Line("json.set k $ []")
	r.Select(1)
	r.Line("set k text")
	r.Line("move k 0")

	r.Select(0)
	if got := r.Ask(t, "get", "k").Text; got != "text" {
		t.Errorf("GET k = %q, want text", got)
	}
}

func TestOnlyEvidenceChangesAKey(t *testing.T) {
	r := newReplica(t, false)
	r.Line("json.set empty $ {}")
	r.Line("json.set full $ [1]")

	r.Line("get empty")               // not a write
	r.Line("set empty text NONSENSE") // fails on any server
	r.Line("persist empty")           // does not need the key to be gone
	r.Line("setnx full text")
	r.Line("json.set missing $.a 1") // this replica would not have dropped the key
	r.Ctx.Origin = command.FromScript
	r.Line("setnx empty text")

	wantDocument(t, r, "empty", "{}")
	wantDocument(t, r, "full", "[1]")
	if got := r.Line("exists missing"); got != ":0\r\n" {
		t.Errorf("EXISTS missing = %q, want 0", got)
	}
}
