package archive

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"strings"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/command"
	"sigrun/internal/quorum/shards"
	"sigrun/internal/tools/shared/replstream"
)

// The shards of a cluster of groups have a stream each, and no common order. If slots were moving, the ends that a
// restore picks in these streams may give a slot to two shards, or to none. So the restore follows each shard's record,
// and chooses one complete copy of each slot.

// Part is what a restore takes from one shard: the keys of some slots at the end of a period.
type Part struct {
	Period
	Slots hashslot.SlotSet
	// Time is the last time at which the slots are known to have had this data, in milliseconds since the epoch.
	Time int64
	// Owner is the number of the shard whose archive vouches for Time. For slots in transit, it is the target of their
	// move.
	Owner int
}

// ShardState is a shard at the end of a period. Its Part has the slots that the shard serves there.
type ShardState struct {
	Part
	// OpenRestore is the last message on RestoreChannel in the period.
	OpenRestore string

	record   *shards.Record // nil if neither the base nor a segment has one
	releases []release
}

// release is the step with which a source has given up the slots of a move.
type release struct {
	move shards.Move
	// before ends just before the step. The source has all keys of the slots there.
	before Period
	time   int64 // the last timestamp in the period before
}

// RestoreChannel is where a restore into running servers publishes its options before it writes, and an empty message
// once it has succeeded. A message changes no data, but is archived. So the archive tells if its end is half a restore.
const RestoreChannel = "__sigrun__:restore"

// arePointOptions reports whether text consists only of --before, --id and --until options. It is strict, because any
// client may have published the text, and users paste it into a shell.
func arePointOptions(text string) bool {
	const valueCharacters = "0123456789abcdefTZ:.-" // as used in positions, IDs and times
	for text != "" {
		var name, value string
		name, text, _ = strings.Cut(text, " ")
		value, text, _ = strings.Cut(text, " ")
		isOption := name == "--before" || name == "--id" || name == "--until"
		if !isOption || value == "" || strings.Trim(value, valueCharacters) != "" {
			return false
		}
	}
	return true
}

func isRestoreMessage(e *replstream.Entry) bool {
	isMessage := len(e.Args) == 3 && command.Is(e.Args[0], "publish")
	return isMessage && string(e.Args[1]) == RestoreChannel && arePointOptions(string(e.Args[2]))
}

// mayChangeState is a quick test that saves parsing most segments.
func mayChangeState(content []byte) bool {
	return bytes.Contains(content, []byte("RECORD")) || bytes.Contains(content, []byte(RestoreChannel))
}

// ReadState follows the shard's records through the period. It reads all segments, and so finds any that is damaged.
func (p Period) ReadState(ctx context.Context) (*ShardState, error) {
	base := p.Snapshot()
	s := &ShardState{Part: Part{Period: p, Slots: *base.SlotSet(), Time: p.BaseTime(), Owner: p.ShardNumber()}}
	if base.Record != "" {
		if err := s.apply([]byte(base.Record)); err != nil {
			return nil, err
		}
	}
	reached := p.Start.Offset // the segments of two archivers may overlap
	err := ReadEach(ctx, p.Segments, func(segment *Segment, content []byte, err error) error {
		from := reached
		reached = segment.End.Offset
		if err != nil || !mayChangeState(content) {
			return err
		}
		s.Time = max(s.Time, segment.First)
		_, err = segment.Scan(content, func(e *replstream.Entry) error {
			if at := e.Position.Offset; at < from || at >= p.End.Offset {
				return nil
			}
			return s.visit(e)
		})
		return err
	})
	if err != nil {
		return nil, err
	}
	last, err := p.LastTimestamp(ctx)
	s.Time = max(last, p.BaseTime())
	return s, err
}

func (s *ShardState) visit(e *replstream.Entry) error {
	s.Time = max(s.Time, e.Time)
	if isRestoreMessage(e) {
		s.OpenRestore = string(e.Args[2])
	}
	if e.Record() == nil {
		return nil
	}
	servedBefore := s.Slots
	if err := s.apply(e.Record()); err != nil {
		return err
	}
	if step := &s.record.Step; step.Phase == shards.Released && servedBefore.Overlaps(&step.Slots) {
		before, _ := s.Before(e.Position) // the period holds that position
		s.releases = append(s.releases, release{step.Move, before, s.Time})
	}
	return nil
}

func (s *ShardState) apply(encoded []byte) error {
	record, err := shards.DecodeRecord(encoded)
	if err == nil {
		s.record, s.Slots = record, *record.Served()
	}
	return err
}

// LastKnown returns the last time at which the states had all of some slots that they have since released, in
// milliseconds since the epoch. It is 0 if they have never had one of these slots.
func LastKnown(states []*ShardState, slots *hashslot.SlotSet) int64 {
	var releases []release
	for _, s := range states {
		releases = append(releases, s.releases...)
	}
	slices.SortFunc(releases, func(a, b release) int { return cmp.Compare(b.time, a.time) })
	for _, r := range releases {
		slots = slots.Without(&r.move.Slots)
		if slots.Empty() {
			return r.time
		}
	}
	return 0
}

// Divide chooses a copy of each wanted slot. The parts do not overlap, and missing has the slots that none of them has.
// There is at most one state for each shard. If two shards serve a slot, the first in states is preferred.
func Divide(states []*ShardState, wanted *hashslot.SlotSet) (parts []*Part, missing *hashslot.SlotSet) {
	var copies []Part
	for _, s := range states {
		copies = append(copies, s.Part)
	}
	copies = append(copies, inTransit(states)...)

	missing = wanted
	for _, part := range copies {
		part.Slots = *part.Slots.Intersect(missing)
		if !part.Slots.Empty() {
			parts = append(parts, &part)
			missing = missing.Without(&part.Slots)
		}
	}
	slices.SortStableFunc(parts, func(a, b *Part) int { return a.ShardNumber() - b.ShardNumber() })
	return parts, missing
}

// inTransit returns copies of the slots that a source has released, and that their target does not serve yet. Nobody
// can have written to these slots between the release and the end of the target's period.
func inTransit(states []*ShardState) (copies []Part) {
	for _, source := range states {
		for _, r := range source.releases {
			if target := stateOf(states, r.move.Target); target != nil && target.awaits(&r.move, source) {
				copies = append(copies, Part{r.before, r.move.Slots, max(r.time, target.Time), target.Owner})
			}
		}
		// A release that precedes the source's base has left the keys only in the target's archive.
		if source.record == nil || source.record.Step.Phase != shards.Released {
			continue
		}
		ready := shards.Step{Move: source.record.Step.Move, Phase: shards.Ready}
		target := stateOf(states, ready.Target)
		if target != nil && target.record != nil && target.record.Step == ready {
			copies = append(copies, Part{target.Period, ready.Slots, target.Time, target.Owner})
		}
	}
	return copies
}

func stateOf(states []*ShardState, shard shards.ID) *ShardState {
	i := slices.IndexFunc(states, func(s *ShardState) bool { return s.ShardNumber() == int(shard) })
	if i < 0 {
		return nil
	}
	return states[i]
}

// awaits reports whether the target of a move has yet to serve its slots.
func (s *ShardState) awaits(move *shards.Move, source *ShardState) bool {
	if s.record == nil || s.record.Map == nil { // a backup of all shards is taken between two moves
		return s.Base == source.Base
	}
	isClosed := s.record.Map.Version >= move.Number && s.record.Map.Move.Number != move.Number
	hasOwned := s.record.Step == shards.Step{Move: *move, Phase: shards.Owned}
	return !isClosed && !hasOwned
}
