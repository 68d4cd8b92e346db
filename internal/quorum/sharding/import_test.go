package sharding_test

import (
	"testing"

	"sigrun/internal/exec"
	"sigrun/internal/exec/exectest"
	"sigrun/internal/exec/session"
	"sigrun/internal/quorum/shards"
	"sigrun/internal/testkit"
)

// beginImport makes g the target of theMove, and returns the connection on which the test plays the source.
func (g *group) beginImport() (source *testkit.Client) {
	g.LeadWith(recordOf(targetID, mapDuringMove(absentGroup(g.t), g)))
	conn, err := g.Member.OpenLink(g.t.Context(), g.addr, "")
	testkit.NoError(g.t, err)
	source = testkit.NewClient(g.t, conn)
	source.MustDo("QUORUM", "IMPORT", "BEGIN", string(theMove.Encode()))
	source.Send("SET", "moves", "1")
	source.MustDo("QUORUM", "IMPORT", "SYNC")
	return source
}

func TestImportKeepsAHiddenCopy(t *testing.T) {
	g := startGroup(t)
	g.fill("{moves}leftover")
	source := g.beginImport()
	exectest.Equal(t, "keys in the slot", g.stored("moves"), 1)
	g.expect("DBSIZE", ":0")
	g.expect("GET moves", "MOVED")

	source.MustDo("QUORUM", "IMPORT", "END")
	exectest.Equal(t, "the phase", g.Current().Step.Phase, shards.Ready)
	var refusal error
	g.Background.StopTheWorld(func(w *exec.World) { refusal = g.BeforeFlush(w, new(session.Session)) })
	exectest.Contains(t, "a flush after the end", refusal, "TRYAGAIN")
	exectest.Contains(t, "a write after the end", source.Do("DEL", "moves").Text, "not part of the open move")
	exectest.Equal(t, "keys in the slot after the end", g.stored("moves"), 1)
}

func TestBrokenImportIsDeleted(t *testing.T) {
	for name, breakImport := range map[string]func(source *testkit.Client){
		"hang-up":        (*testkit.Client).Close,
		"another slot":   func(source *testkit.Client) { source.Send("SET", "stays", "1") },
		"failed command": func(source *testkit.Client) { source.Send("LPUSH", "moves", "1") },
	} {
		t.Run(name, func(t *testing.T) {
			g := startGroup(t)
			breakImport(g.beginImport())
			g.awaitPhase(shards.Dropped)
			testkit.Eventually(t, "the deletion of the copy", func() bool { return g.stored("moves") == 0 })
			exectest.Equal(t, "keys outside of the move", g.stored("stays"), 0)
		})
	}
}
