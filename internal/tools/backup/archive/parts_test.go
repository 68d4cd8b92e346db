package archive

import (
	"slices"
	"testing"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/quorum"
	"sigrun/internal/quorum/shards"
	"sigrun/internal/testkit"
)

const travellingSlot = 0

// journey is the streams of three shards, between which one slot moves. The home keeps all other slots.
type journey struct {
	streams [3]*recorder
	records [3]shards.Record
	cuts    [3][]Position // the base of each stream, and the end of each record
	moments [][3]int      // indexes into cuts that have held at the same time
	// complete says for each position whether the shard has all keys of the slot there.
	complete [3]map[int64]bool
}

func newJourney(t *testing.T) *journey {
	j := &journey{moments: [][3]int{{}}}
	j.records[0].Slots = *hashslot.All()
	for i := range j.streams {
		r := newRecorder(t)
		j.streams[i], j.cuts[i], j.complete[i] = r, []Position{r.at}, map[int64]bool{r.at.Offset: i == 0}
		r.base("")
		r.add(idA, "PING 1")
	}
	return j
}

func (j *journey) step(shard shards.ID, move shards.Move, phase shards.Phase) {
	i := int(shard - 1)
	record, r := &j.records[i], j.streams[i]
	record.Step = shards.Step{Move: move, Phase: phase}
	record.Map = &shards.Map{Version: move.Number, Shards: []shards.Shard{
		{ID: shards.Home, Members: []quorum.Addr{{}}, Slots: *hashslot.All(), Goal: *hashslot.All()},
	}}
	switch phase {
	case shards.Owned:
		record.Slots.Add(travellingSlot)
	case shards.Released:
		record.Slots.Remove(travellingSlot)
	}
	j.complete[i][r.at.Offset] = j.complete[i][j.cuts[i][len(j.cuts[i])-1].Offset] // a part may end before the record
	r.add(idA, "QUORUM RECORD "+string(record.Encode()))
	j.cuts[i] = append(j.cuts[i], r.at)
	j.complete[i][r.at.Offset] = phase == shards.Ready || record.Slots.Has(travellingSlot)
	now := j.moments[len(j.moments)-1]
	now[i]++
	j.moments = append(j.moments, now)
}

func (j *journey) move(number uint64, source, target shards.ID, decision, result shards.Phase) {
	move := shards.Move{Number: number, Source: source, Target: target}
	move.Slots.Add(travellingSlot)
	j.step(target, move, shards.Importing)
	j.step(target, move, shards.Ready)
	j.step(source, move, decision)
	j.step(target, move, result)
}

// whole returns the period of each shard.
func (j *journey) whole() (periods []Period) {
	for i, r := range j.streams {
		p := r.periods()[0]
		p.Base.Shards[0].Number = i + 1
		p.Base.Shards[0].SetSlots(new(hashslot.SlotSet))
		periods = append(periods, p)
	}
	periods[0].Base.Shards[0].SetSlots(hashslot.All())
	return periods
}

func TestEachSlotIsInOnePartWhereverThePeriodsEnd(t *testing.T) {
	j := newJourney(t)
	j.move(1, 1, 2, shards.Cancelled, shards.Dropped)
	j.move(2, 1, 2, shards.Released, shards.Owned)
	j.move(3, 2, 3, shards.Released, shards.Owned)
	j.move(4, 3, 1, shards.Released, shards.Owned)
	whole := j.whole()
	for n := range len(j.cuts[0]) * len(j.cuts[1]) * len(j.cuts[2]) {
		var ends [3]int
		periods := slices.Clone(whole)
		for i, cuts := range j.cuts {
			ends[i], n = n%len(cuts), n/len(cuts)
			periods[i], _ = periods[i].Before(cuts[ends[i]])
		}
		parts, err := Divide(t.Context(), periods)
		testkit.NoError(t, err)
		slots := 0
		for _, p := range parts {
			slots += p.Slots.Len()
			if p.Slots.Has(travellingSlot) && !j.complete[p.ShardNumber()-1][p.End.Offset] {
				t.Errorf("ends %v: shard %d lacks keys at %v", ends, p.ShardNumber(), p.End)
			}
			if p.IsShortened && slices.Contains(j.moments, ends) {
				t.Errorf("ends %v are of one moment, but shard %d was shortened", ends, p.ShardNumber())
			}
		}
		if slots != hashslot.Slots {
			t.Errorf("ends %v: the parts have %d slots", ends, slots)
		}
	}
}

func TestSlotOfAShardWithoutPeriodIsAGap(t *testing.T) {
	j := newJourney(t)
	j.move(1, 1, 2, shards.Released, shards.Owned)
	if _, err := Divide(t.Context(), j.whole()[:1]); err == nil {
		t.Error("the home alone was enough")
	}
}
