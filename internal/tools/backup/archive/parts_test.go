package archive

import (
	"slices"
	"testing"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/quorum"
	"sigrun/internal/quorum/shards"
	"sigrun/internal/testkit"
	"sigrun/internal/tools/shared/replstream"
)

const travellingSlot = 0

// journey is the streams of three shards, between which one slot moves. The coordinator keeps all other slots.
type journey struct {
	streams [3]*recorder
	records [3]shards.Record
	cuts    [3][]replstream.Position // the base of each stream, and the end of each record
	// complete says for each position whether the shard has all keys of the slot there.
	complete [3]map[int64]bool
}

func newJourney(t *testing.T) *journey {
	j := new(journey)
	j.records[0].Slots = *hashslot.All()
	for i := range j.streams {
		r := newRecorder(t)
		j.streams[i], j.cuts[i], j.complete[i] = r, []replstream.Position{r.at}, map[int64]bool{r.at.Offset: i == 0}
		r.base("")
		r.add(idA, "PING 1")
	}
	return j
}

func (j *journey) step(shard shards.ID, move shards.Move, phase shards.Phase) {
	i := int(shard - 1)
	record, r := &j.records[i], j.streams[i]
	record.Step = shards.Step{Move: move, Phase: phase}
	record.Map = &shards.Map{Version: move.Number, Move: move}
	for id := range shards.ID(3) {
		record.Map.Shards = append(record.Map.Shards, shards.Shard{ID: id + 1, Members: []quorum.Addr{{}}})
	}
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
	base := &Backup{Manifest: Manifest{Shards: make([]Shard, len(j.streams))}}
	for i, r := range j.streams {
		p := r.periods()[0]
		p.Base, p.Shard = base, i
		base.Shards[i].SetSlots(new(hashslot.SlotSet))
		periods = append(periods, p)
	}
	base.Shards[0].SetSlots(hashslot.All())
	return periods
}

func divide(t *testing.T, periods ...Period) (parts []*Part, missing *hashslot.SlotSet) {
	var states []*ShardState
	for _, p := range periods {
		state, err := p.ReadState(t.Context())
		testkit.NoError(t, err)
		states = append(states, state)
	}
	return Divide(states, hashslot.All())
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
		parts, _ := divide(t, periods...)
		slots := 0
		for _, p := range parts {
			slots += p.Slots.Len()
			if p.Slots.Has(travellingSlot) && !j.complete[p.ShardNumber()-1][p.End.Offset] {
				t.Errorf("ends %v: shard %d lacks keys at %v", ends, p.ShardNumber(), p.End)
			}
			if p.Slots.Has(travellingSlot+1) && p.End != periods[0].End {
				t.Errorf("ends %v: the coordinator's other slots end at %v, want %v", ends, p.End, periods[0].End)
			}
		}
		if slots != hashslot.Slots {
			t.Errorf("ends %v: the parts have %d slots, want %d", ends, slots, hashslot.Slots)
		}
	}
}

func TestSlotOfAShardWithoutPeriodIsAGap(t *testing.T) {
	j := newJourney(t)
	j.move(1, 1, 2, shards.Released, shards.Owned)
	j.move(2, 2, 3, shards.Released, shards.Owned)
	for known := 1; known <= 2; known++ {
		if _, missing := divide(t, j.whole()[:known]...); !missing.Has(travellingSlot) {
			t.Errorf("%d shards were enough, want the slot of the third to be missing", known)
		}
	}
}

func TestSlotReleasedBeforeTheBaseComesFromItsTarget(t *testing.T) {
	j := newJourney(t)
	j.move(1, 1, 2, shards.Released, shards.Ready)
	periods := j.whole()
	lateBase := &Backup{Manifest: Manifest{Shards: []Shard{{Record: string(j.records[0].Encode())}}}}
	parts, missing := divide(t, lateBase.Alone()[0], periods[1])
	if !missing.Empty() || len(parts) != 2 || !parts[1].Slots.Has(travellingSlot) {
		t.Errorf("got %d parts without the slots %q, want the slot from shard 2", len(parts), missing.Text())
	}
}

func TestArePointOptions(t *testing.T) {
	for text, want := range map[string]bool{
		"": true,
		"--id " + take(t, onDisk(t.TempDir()), 1).ID:  true,
		"--until 2026-12-30T14:05:00.123Z":            true,
		"--before 9f3a61c2-52000 --before 0123abcd-7": true,
		"--before":       false,
		"--dir 1":        false,
		"--id 1;2":       false,
		"--id 1\n--id 2": false,
	} {
		if got := arePointOptions(text); got != want {
			t.Errorf("arePointOptions(%q) = %t, want %t", text, got, want)
		}
	}
}
