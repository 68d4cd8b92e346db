package cmdtest

import (
	"path/filepath"
	"strconv"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/internal/testkit/scripttest"
)

// Scripts plays each script in dir on a new Rig; package scripttest describes the notation. A Rig has one connection,
// and ignores @config: newRig must give it the same settings.
func Scripts(t *testing.T, dir string, newRig func(t testing.TB) *Rig) {
	t.Helper()
	scripttest.Suite{Rig: Player(newRig)}.Run(t, filepath.Join(dir, "*.txt"))
}

// Player returns the Rig field of a [scripttest.Suite], for scripts that need rules too.
func Player(newRig func(t testing.TB) *Rig) func(*testing.T, *scripttest.Script, int) []scripttest.Outcome {
	return func(t *testing.T, script *scripttest.Script, proto int) []scripttest.Outcome {
		r := newRig(t)
		r.writer.Proto3 = proto == 3

		outcomes := make([]scripttest.Outcome, len(script.Steps))
		for i, step := range script.Steps {
			outcomes[i] = r.play(t, step)
		}
		return outcomes
	}
}

func (r *Rig) play(t *testing.T, step *scripttest.Step) scripttest.Outcome {
	if step.Verb == scripttest.VerbWait {
		r.Advance(step.Wait.Milliseconds())
		return scripttest.Outcome{None: true}
	}
	if step.Verb != scripttest.VerbDo || step.Client != scripttest.MainClient {
		t.Fatalf("line %d: a Rig runs only plain commands of one connection", step.Line)
	}

	if text, selects := step.Selects(); selects {
		db, err := strconv.Atoi(text)
		testkit.NoError(t, err)
		r.Select(db)
		return scripttest.Outcome{Reply: testkit.Reply{Kind: testkit.Status, Text: "OK"}}
	}

	reply := r.Ask(t, step.Args...)
	return scripttest.Outcome{Reply: reply, Effects: step.EffectLines(r.logged(), r.events, int64(r.now)),
		Now: int64(r.now)}
}
