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
	"sigrun/internal/tools/backup/report"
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

// optionsBefore returns the options that restore each shard to the end of the history that it had before a break.
func (h history) optionsBefore(b historyBreak) string {
	h.backups = h.backups[:slices.Index(h.backups, b.next())]
	return endsOf(slices.Collect(maps.Values(h.recentPeriods()))).options()
}

// loss is a break after which a part has never got its keys back.
type loss struct {
	historyBreak
	had, has int64 // keys
}

// hasLostKeys reports whether more than a tenth of the keys are gone. The number of keys varies in normal use, and any
// failover outside of a quorum group may lose the last few writes.
func hasLostKeys(had, has int64) bool { return had-has > had/10 }

// checkRestarts fails if a part has had a loss, and otherwise warns of each break. keys has the number of keys in each
// part.
func (s Selection) checkRestarts(ctx context.Context, p *plan, keys []int64) error {
	var first *loss
	for i, part := range p.parts {
		l, err := s.largestLoss(ctx, p.history, part, keys[i])
		if err != nil {
			return fmt.Errorf("cannot tell whether a restart has lost data: %w; pass --until latest to go on", err)
		}
		if l != nil && (first == nil || l.next().Time.Before(first.next().Time)) {
			first = l
		}
	}
	if first == nil {
		return nil
	}
	return fmt.Errorf("%s had %s at %s, then started over, and ends with only %s; restore with %s for the old data, "+
		"or pass --until latest for the new", p.history.subject(first.ended.ShardNumber()), report.Keys(first.had),
		report.Time(first.ended.Reach()), report.Keys(first.has), p.history.optionsBefore(first.historyBreak))
}

// largestLoss returns nil if a part, which has so many keys now, has had no loss.
func (s Selection) largestLoss(ctx context.Context, h history, part *archive.Part, keys int64) (*loss, error) {
	var largest *loss
	for _, b := range h.breaks(part.ShardNumber()) {
		had, err := s.countKeys(ctx, b.ended, &part.Slots)
		mostSince := keys
		if err == nil && hasLostKeys(had, keys) {
			mostSince, err = s.countKeys(ctx, b.fullestBase(), &part.Slots)
		}
		switch {
		case err != nil:
			return nil, err
		case !hasLostKeys(had, mostSince):
			s.Out.Warn("%s started over after %s, and may have lost writes; the %s from then come back with %s",
				h.subject(part.ShardNumber()), report.Time(b.ended.Reach()), report.Keys(had), h.optionsBefore(b))
		case largest == nil || had >= largest.had:
			largest = &loss{b, had, keys}
		}
	}
	return largest, nil
}

// countKeys returns the number of keys in some slots at the end of a period. If a segment is damaged, it counts those
// of the base, because a file that the restore does not need should not prevent it.
func (s Selection) countKeys(ctx context.Context, p archive.Period, slots *hashslot.SlotSet) (int64, error) {
	loader := s.Loader()
	loader.Out.Out = io.Discard
	keys, err := loader.Verify(ctx, &archive.Part{Period: p, Slots: *slots})
	if errors.Is(err, archive.ErrDamaged) && len(p.Segments) > 0 {
		s.Out.Warn("%v", err)
		p.Segments = nil
		return s.countKeys(ctx, p, slots)
	}
	return keys, err
}
