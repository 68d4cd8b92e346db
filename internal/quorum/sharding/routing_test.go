package sharding_test

import (
	"errors"
	"testing"

	"sigrun/internal/exec"
	"sigrun/internal/exec/exectest"
	"sigrun/internal/quorum/shards"
	"sigrun/internal/testkit"
)

func TestRecordDecidesWhatIsHiddenAndWhatIsGarbage(t *testing.T) {
	g := startGroup(t)
	g.fill("moves stays")
	open := mapDuringMove(g, absentGroup(t))
	closed := withoutMove(*open, theMove.Number+1)
	released := shards.Step{Move: theMove, Phase: shards.Released}
	arriving := shards.Step{Move: shards.Move{Slots: slotsOf("new")}, Phase: shards.Importing}
	one, both := slotsOf("stays"), slotsOf("moves stays")
	for _, c := range []struct {
		name            string
		record          shards.Record
		hidden, garbage string
	}{
		{"foreign slots without keys", shards.Record{Map: open, Slots: both}, "", ""},
		{"released", shards.Record{Map: open, Slots: one, Step: released}, "moves", ""},
		{"released and closed", shards.Record{Map: closed, Slots: one, Step: released}, "moves", "moves"},
		{"importing", shards.Record{Map: open, Slots: both, Step: arriving}, "new", ""},
		{"recovered", shards.Record{Map: open, Slots: both, Recovered: true}, "moves stays", ""},
		{"restored from a backup", shards.Record{}, "moves stays", ""},
		{"removed", shards.Record{Map: closed}, "moves stays", "moves stays"},
	} {
		for from, apply := range map[string]func(*exec.World, []byte) error{"log": g.ApplyRecord,
			"snapshot": g.Loaded} {
			var hidden, garbage shards.SlotSet
			var err error
			g.Background.StopTheWorld(func(w *exec.World) {
				g.StepDown(w)
				err = apply(w, c.record.Encode())
				garbage = g.Garbage(w)
				if set, _ := w.Tx.HashSlots().HiddenSet(); set != nil {
					hidden = *set
				}
				err = errors.Join(err, g.Loaded(w, nil)) // serve all slots again, before the sweeper can run
			})
			testkit.NoError(t, err)
			name := c.name + ", from the " + from
			exectest.Equal(t, name+": hidden slots", hidden.Text(), new(slotsOf(c.hidden)).Text())
			exectest.Equal(t, name+": garbage", garbage.Text(), new(slotsOf(c.garbage)).Text())
		}
	}
}

func TestLeaderRedirectsForeignSlotsAndSweepsThem(t *testing.T) {
	g := startGroup(t)
	g.fill("stays foreign {foreign}2")
	m := withoutMove(*mapDuringMove(g, absentGroup(t)), 1)
	g.LeadWith(recordOf(sourceID, m))
	g.expect("GET foreign", m.Shard(shards.Coordinator).Members[0].Client())
	g.expect("DBSIZE", ":1")
	testkit.Eventually(t, "the end of the sweep", func() bool { return g.Info().HiddenSlots == 0 })
	exectest.Equal(t, "foreign keys", g.stored("foreign"), 0)
	g.expect("EXISTS stays", ":1")
}
