package backup

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/shared/replstream"
	"sigrun/internal/tools/shared/report"
)

// Point is a state of the data in a store. At most one field is set. The zero value is the latest state, or the backup
// that Selection.ID names.
type Point struct {
	// Before has the first transactions to leave out, at most one for each shard. The other shards end at the last
	// timestamp that precedes all of them.
	Before []replstream.Position
	Until  time.Time // excludes all writes at or after this time
	// Latest asks for the latest state even if there is a reason to doubt that it has all of the data.
	Latest bool
}

// isPast reports whether the point is a time or a position.
func (p Point) isPast() bool { return !p.Until.IsZero() || len(p.Before) > 0 }

// String describes the point for a user.
func (p Point) String() string {
	switch {
	case !p.Until.IsZero():
		return report.Time(p.Until.UnixMilli())
	case len(p.Before) > 0:
		return strings.Trim(fmt.Sprint(p.Before), "[]")
	}
	return "the latest point"
}

// endsOf returns the point at which periods of different shards end.
func endsOf(periods []archive.Period) (p Point) {
	byShard := func(a, b archive.Period) int { return a.ShardNumber() - b.ShardNumber() }
	for _, period := range slices.SortedFunc(slices.Values(periods), byShard) {
		p.Before = append(p.Before, period.End)
	}
	return p
}

// options returns the options of "sigrun restore" for a time or for positions.
func (p Point) options() string {
	if !p.Until.IsZero() {
		return "--until " + p.String()
	}
	var words []string
	for _, position := range p.Before {
		words = append(words, "--before", position.String())
	}
	return strings.Join(words, " ")
}

// find returns the shortest replays that lead to a time or a position: one for each shard whose archive reaches there,
// but at least one. The periods for Point.Before come first.
func (h history) find(ctx context.Context, point Point) (periods []archive.Period, err error) {
	if len(point.Before) > 0 {
		return h.before(ctx, point.Before)
	}
	periods, err = h.until(ctx, point.Until.UnixMilli(), nil)
	if err == nil && len(periods) == 0 {
		err = h.unreachable(point)
	}
	return periods, err
}

func (h history) before(ctx context.Context, ends []replstream.Position) (named []archive.Period, err error) {
	earliest := int64(math.MaxInt64)
	for _, end := range ends {
		p, ok := h.periodBefore(end)
		if !ok {
			p, ok = h.baseAt(end)
		}
		switch {
		case !ok:
			return nil, h.unreachable(end)
		case hasShard(named, p.ShardNumber()):
			return nil, fmt.Errorf("two positions are of shard %d; pass only the earlier one", p.ShardNumber())
		}
		time, err := p.LastTimestamp(ctx)
		if err != nil {
			return nil, err
		}
		named, earliest = append(named, p), min(earliest, cmp.Or(time, p.BaseTime()))
	}
	return h.until(ctx, earliest, named)
}

func (h history) periodBefore(end replstream.Position) (archive.Period, bool) {
	for _, p := range slices.Backward(h.periods) {
		if part, ok := p.Before(end); ok {
			return part, true
		}
	}
	return archive.Period{}, false
}

// baseAt returns the base that lies exactly at a position. No segment may have followed that base yet.
func (h history) baseAt(at replstream.Position) (archive.Period, bool) {
	for _, b := range h.backups {
		for _, base := range b.Alone() {
			if base.End.String() == at.String() && b.Problem == nil {
				return base, true
			}
		}
	}
	return archive.Period{}, false
}

// until adds a period up to a time for each shard that has none in chosen yet, if its archive reaches there.
func (h history) until(ctx context.Context, time int64, chosen []archive.Period) ([]archive.Period, error) {
	for _, p := range slices.Backward(h.periods) {
		if hasShard(chosen, p.ShardNumber()) {
			continue
		}
		switch part, ok, err := p.Until(ctx, time); {
		case err != nil:
			return nil, err
		case ok:
			chosen = append(chosen, part)
		}
	}
	return chosen, nil
}

func hasShard(periods []archive.Period, number int) bool {
	return slices.ContainsFunc(periods, func(p archive.Period) bool { return p.ShardNumber() == number })
}

func (h history) unreachable(point fmt.Stringer) error {
	return fmt.Errorf("cannot restore to %v: the archive does not reach there from a backup without a gap.\n%s",
		point, h.summary())
}

func (h history) summary() string { return strings.TrimSpace(h.describe()) }
