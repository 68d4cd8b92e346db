package modules

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/internal/testkit/scripttest"
	"sigrun/test/harness"
)

// TestScriptsThroughAFollower sends the commands of each module's scripts to a follower of a quorum group. After each
// write, all members must have the same data. One of them also has to restore it from its snapshot and its log.
func TestScriptsThroughAFollower(t *testing.T) {
	testkit.Long(t, "it waits for thousands of commits")
	for _, module := range []string{"bloom", "json", "search", "timeseries", "vectorset"} {
		t.Run(module, func(t *testing.T) {
			t.Parallel()
			paths, _ := filepath.Glob(filepath.Join("../../../internal/module", module, "*cmd/testdata/*.txt"))
			if len(paths) == 0 {
				t.Fatal("there are no scripts")
			}
			g := harness.StartGroup(t, harness.Sigrun, harness.Sigrun, harness.Sigrun)
			for _, path := range paths {
				script, err := scripttest.Read(path)
				testkit.NoError(t, err)
				playInGroup(t, g, script)
			}
		})
	}
}

func playInGroup(t *testing.T, g *harness.Group, script *scripttest.Script) {
	leader, relay, restarted := g.Members[0], g.Members[1], g.Members[2]
	leader.Do("FLUSHALL")
	c, offset := relay.Public.Dial(), ""
	defer c.Close()
	for i, step := range script.Steps {
		if i == len(script.Steps)/2 {
			restarted.Do("BGREWRITEAOF")
		}
		if step.Verb != scripttest.VerbDo || step.Client != "main" {
			continue
		}
		c.Do(step.Args...)
		if now := leader.Field("master_repl_offset"); now != offset {
			offset = now
			compareMembers(t, g, fmt.Sprintf("%s:%d", script.Path, step.Line))
		}
	}
	restarted.Kill()
	restarted.Restart()
	g.Settle()
	compareMembers(t, g, script.Path+", after a restart")
}

func compareMembers(t *testing.T, g *harness.Group, where string) {
	if !g.Agree() {
		t.Fatalf("%s: the digests differ", where)
	}
	want := indexes(g.Members[0])
	for _, m := range g.Members[1:] {
		if got := indexes(m); !slices.Equal(got, want) {
			t.Fatalf("%s: a follower has the indexes %q, and the leader %q", where, got, want)
		}
	}
}

// indexes returns the name of each search index, with the number of its documents. No digest covers them.
func indexes(m *harness.Member) (all []string) {
	for _, name := range m.Do("FT._LIST").Texts() {
		all = append(all, name+" "+m.Try("FT.SEARCH", name, "*", "LIMIT", "0", "0").String())
	}
	slices.Sort(all)
	return all
}
