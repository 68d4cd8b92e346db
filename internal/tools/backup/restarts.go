package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/shared/report"
)

// A server may restart empty, or from an old file. The archiver faithfully goes on with that server, so the latest
// point lacks the lost keys, although the store still has them.

// historyBreak is the end of an archived history, after which the shard's server has begun another one.
type historyBreak struct {
	ended archive.Period
	later []archive.Period // the shard's later bases without their segments, the oldest first; at least one
}

// breaks returns the breaks of the shard with a number, the oldest first.
func (h history) breaks(shard int) (breaks []historyBreak) {
	var bases []archive.Period
	for _, b := range h.backups {
		for _, base := range b.Alone() {
			if base.ShardNumber() == shard && b.Problem == nil {
				bases = append(bases, base)
			}
		}
	}
	for i := 1; i < len(bases); i++ {
		earlier, next := h.extend(bases[i-1]), h.extend(bases[i])
		isContinued := earlier.End.ID == next.Start.ID || earlier.Stream == next.Stream
		if earlier.Stream != nil && !isContinued {
			breaks = append(breaks, historyBreak{earlier, bases[i:]})
		}
	}
	return breaks
}

// next returns the first backup after the break.
func (b historyBreak) next() *archive.Backup { return b.later[0].Base }

// fullestBase returns the base after the break that has the most keys.
func (b historyBreak) fullestBase() archive.Period {
	keys := func(p archive.Period) int64 { return p.Base.Shards[p.Shard].Keys }
	return slices.MaxFunc(b.later, func(p, q archive.Period) int { return cmp.Compare(keys(p), keys(q)) })
}

// allBreaks returns the points at which a shard started a new replication history, as after a restart without its data.
// It includes the shards that have left their cluster.
func (h history) allBreaks() (breaks []historyBreak) {
	for _, shard := range h.shards() {
		breaks = append(breaks, h.breaks(shard)...)
	}
	return breaks
}

// optionsBefore returns the options that restore each shard to the end of the history that it had before a break.
// Shards that were added later are named too, because they may have got slots from one that had no break.
func (h history) optionsBefore(b historyBreak) string {
	byShard := h.recentPeriods()
	h.backups = h.backups[:slices.Index(h.backups, b.next())]
	maps.Copy(byShard, h.recentPeriods())
	return endsOf(slices.Collect(maps.Values(byShard))).options()
}

// hasLostKeys reports whether more than a tenth of the keys are gone. The number of keys varies in normal use, and any
// failover outside of a quorum group may lose the last few writes.
func hasLostKeys(had, has int64) bool { return had-has > had/10 }

// checkRestarts fails at the first break that has lost keys for good, and warns of the breaks before that one. keys has
// the number of keys in each part.
func (s Selection) checkRestarts(ctx context.Context, p *plan, keys []int64) error {
	breaks := p.history.allBreaks()
	slices.SortStableFunc(breaks, func(a, b historyBreak) int { return a.next().Time.Compare(b.next().Time) })
	for _, b := range breaks {
		had, since, err := s.countAround(ctx, b, p, keys)
		subject, end := p.history.subject(b.ended.ShardNumber()), report.Time(b.ended.Reach())
		switch {
		case err != nil:
			return fmt.Errorf("cannot tell whether data was lost at %s: %w; pass --until latest to go on", end, err)
		case hasLostKeys(had, since):
			return fmt.Errorf("%s had %s at %s, then started over, and has had only %s since; restore with %s for "+
				"the old data, or pass --until latest for the new",
				subject, report.Keys(had), end, report.Keys(since), p.history.optionsBefore(b))
		case had > 0:
			s.Out.Warn("%s started over after %s, and may have lost writes; the %s from then come back with %s",
				subject, end, report.Keys(had), p.history.optionsBefore(b))
		}
	}
	return nil
}

// countAround counts the keys in the requested slots that a shard served at a break. had is their number at that time.
// since is their number at the plan's point, wherever the slots are by then, or in a later base if that shows no loss.
func (s Selection) countAround(
	ctx context.Context, b historyBreak, p *plan, keys []int64,
) (had, since int64, err error) {
	before, err := s.lastReadableState(ctx, b.ended)
	if err != nil {
		return 0, 0, err
	}
	slots := before.Slots.Intersect(cmp.Or(p.Slots, hashslot.All()))
	had, err = s.countKeys(ctx, before.Period, slots)
	if err != nil {
		return 0, 0, err
	}
	since, err = s.countPlannedKeys(ctx, p, keys, slots)
	if err != nil || !hasLostKeys(had, since) {
		return had, since, err
	}
	inBase, err := s.countKeys(ctx, b.fullestBase(), slots)
	return had, max(since, inBase), err
}

// lastReadableState returns the state at the end of a period, or at its base if a segment is damaged. Damage to an old
// history should not prevent the restore of a newer one.
func (s Selection) lastReadableState(ctx context.Context, p archive.Period) (*archive.ShardState, error) {
	state, err := p.ReadState(ctx)
	if !errors.Is(err, archive.ErrDamaged) {
		return state, err
	}
	s.Out.Warn("%v", err)
	p.Segments = nil
	return p.ReadState(ctx)
}

// countPlannedKeys returns the number of keys in some slots at the plan's point. keys has the number in each whole
// part, so only the parts that also have other slots are replayed again.
func (s Selection) countPlannedKeys(
	ctx context.Context, p *plan, keys []int64, slots *hashslot.SlotSet,
) (total int64, err error) {
	for i, part := range p.parts {
		common := part.Slots.Intersect(slots)
		if *common == part.Slots {
			total += keys[i]
			continue
		}
		count, err := s.countKeys(ctx, part.Period, common)
		if err != nil {
			return 0, err
		}
		total += count
	}
	return total, nil
}

// countKeys returns the number of keys in some slots at the end of a period.
func (s Selection) countKeys(ctx context.Context, p archive.Period, slots *hashslot.SlotSet) (int64, error) {
	if slots.Empty() {
		return 0, nil
	}
	loader := s.Loader()
	loader.Out.Out = io.Discard
	return loader.Verify(ctx, &archive.Part{Period: p, Slots: *slots})
}
