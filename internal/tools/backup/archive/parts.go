package archive

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/command"
	"sigrun/internal/quorum/shards"
)

// The shards of a cluster of groups have a stream each, and no common order. If slots were moving, the ends that a
// restore picks in these streams may give a slot to two shards, or to none. So the restore follows each shard's record,
// and ends a part earlier where it is ahead of another.

// Part is what a restore takes from one shard: the keys of some slots at the end of a period.
type Part struct {
	Period
	Slots       hashslot.SlotSet
	IsShortened bool // the period had to end before a step of a move

	states []ownership // from the base on
}

// ownership is what a shard has from a position on.
type ownership struct {
	from    Position
	version uint64 // of the cluster's map; it orders the gains and losses of a slot
	served  hashslot.SlotSet
	step    shards.Step
}

// SlotsIn returns the slots that a shard's record serves.
func SlotsIn(record []byte) (*hashslot.SlotSet, error) {
	r, err := shards.DecodeRecord(record)
	if err != nil {
		return nil, err
	}
	return r.Served(), nil
}

// Record returns the new record of the shard, or nil if the entry is another command.
func (e *Entry) Record() []byte {
	if len(e.Args) == 3 && command.Is(e.Args[0], "quorum") && command.Is(e.Args[1], "record") {
		return e.Args[2]
	}
	return nil
}

// NewPart returns the part with the slots that a shard serves at the end of a period. It reads all segments, and so
// finds any that is damaged.
func NewPart(ctx context.Context, period Period) (*Part, error) {
	p := &Part{Period: period}
	p.states = []ownership{{from: p.Start, served: *p.Base.Shards[p.Shard].SlotSet()}}
	err := ReadEach(ctx, p.Segments, func(s *Segment, content []byte, err error) error {
		if err != nil || !bytes.Contains(content, []byte("\r\nRECORD\r\n")) {
			return err
		}
		_, err = s.Scan(content, p.noteRecord)
		return err
	})
	p.Slots = p.last().served
	return p, err
}

func (p *Part) noteRecord(e *Entry) error {
	at := e.Position.Offset
	if e.Record() == nil || at < p.last().from.Offset || at >= p.End.Offset {
		return nil
	}
	r, err := shards.DecodeRecord(e.Record())
	if err != nil {
		return err
	}
	next := ownership{from: e.Position, served: *r.Served(), step: r.Step}
	if r.Map != nil {
		next.version = r.Map.Version
	}
	if last := p.last(); next.served != last.served || next.step != last.step {
		p.states = append(p.states, next)
	}
	return nil
}

func (p *Part) last() *ownership { return &p.states[len(p.states)-1] }

// change returns the index of the state in which the part has last gained or lost a slot. That is 0 if it has not.
func (p *Part) change(slot int) int {
	for i := len(p.states) - 1; i > 0; i-- {
		if p.states[i].served.Has(slot) != p.states[i-1].served.Has(slot) {
			return i
		}
	}
	return 0
}

// lastToChange returns the part that has last gained or lost a slot, and the index of that state. The part is nil if
// none has.
func lastToChange(parts []*Part, slot int) (latest *Part, state int) {
	for _, p := range parts {
		i := p.change(slot)
		if i > 0 && (latest == nil || p.states[i].version > latest.states[state].version) {
			latest, state = p, i
		}
	}
	return latest, state
}

// endBefore makes the part end before one of its states.
func (p *Part) endBefore(state int) {
	p.Period, _ = p.Before(p.states[state].from) // the period holds that position
	p.states, p.IsShortened = p.states[:state], true
}

// Divide returns the parts that have each slot exactly once, as it was at the end of a period or a little earlier.
// There is at most one period for each shard. It fails if a slot is with a shard that has none.
func Divide(ctx context.Context, periods []Period) ([]*Part, error) {
	var parts []*Part
	for _, period := range periods {
		p, err := NewPart(ctx, period)
		if err != nil {
			return nil, err
		}
		parts = append(parts, p)
	}
	for {
		switch settled, err := assignSlots(parts); {
		case err != nil:
			return nil, err
		case settled:
			return slices.DeleteFunc(parts, func(p *Part) bool { return p.Slots.Empty() }), nil
		}
	}
}

// assignSlots gives each slot to one part, or else shortens a part and returns false.
func assignSlots(parts []*Part) (settled bool, err error) {
	for _, p := range parts {
		p.Slots = p.last().served
	}
	served := new(hashslot.SlotSet)
	for _, p := range parts {
		slot, isServedTwice := p.Slots.Intersect(served).First()
		if isServedTwice {
			return false, shortenNewOwner(parts, slot)
		}
		served = served.Union(&p.Slots)
	}
	for slot := range hashslot.All().Without(served).All() {
		if settled, err := assignReleased(parts, slot); !settled {
			return false, err
		}
	}
	return true, nil
}

// assignReleased takes a slot that is between two shards from the target. If that has not got all keys yet, it shortens
// the source and returns false.
func assignReleased(parts []*Part, slot int) (settled bool, err error) {
	source, state := lastToChange(parts, slot)
	if source == nil {
		return false, missingSlot(slot)
	}
	move := source.states[state].step.Move
	i := slices.IndexFunc(parts, func(p *Part) bool { return p.ShardNumber() == int(move.Target) })
	if i < 0 || !move.Slots.Has(slot) {
		return false, missingSlot(slot)
	}
	if target := parts[i]; target.last().step == (shards.Step{Move: move, Phase: shards.Ready}) {
		target.Slots.Add(slot)
		return true, nil
	}
	source.endBefore(state)
	return false, nil
}

// shortenNewOwner ends the part that has got a slot which another part has yet to release.
func shortenNewOwner(parts []*Part, slot int) error {
	owners := slices.DeleteFunc(slices.Clone(parts), func(p *Part) bool { return !p.Slots.Has(slot) })
	newest, state := lastToChange(owners, slot)
	if newest == nil {
		return fmt.Errorf("the slot %d was moving to another shard while a backup began; choose a later time", slot)
	}
	newest.endBefore(state)
	return nil
}

func missingSlot(slot int) error {
	return fmt.Errorf("the archive has a gap there for the shard with slot %d", slot)
}
