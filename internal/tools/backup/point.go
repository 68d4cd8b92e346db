package backup

import (
	"context"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"time"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/backup/report"
	"sigrun/internal/tools/backup/shards"
	"sigrun/internal/tools/backup/store"
	"sigrun/internal/tools/migrate/remote"
)

// Point is a state of the data in an archive. With neither field set, it is the last one.
type Point struct {
	// Before has the first transactions to leave out, at most one for each shard. The other shards end at the last
	// timestamp that precedes all of them.
	Before []archive.Position
	Until  time.Time // without any write from this time on
	Shard  int       // the number of the only shard that is needed, or 0 for all
}

// String describes the point for a user.
func (p Point) String() string {
	switch {
	case !p.Until.IsZero():
		return report.Time(p.Until.UnixMilli())
	case len(p.Before) > 0:
		return strings.Trim(fmt.Sprint(p.Before), "[]")
	}
	return "the archive's end"
}

// At calls use with a temporary backup of the data at a point. So nothing is restored before the whole replay has
// succeeded.
func (s Selection) At(ctx context.Context, point Point, use func(context.Context, *archive.Backup) error) error {
	h, err := s.history(ctx)
	if err != nil {
		return err
	}
	periods, err := h.find(ctx, point)
	if err != nil {
		return err
	}
	parts, err := point.divide(ctx, periods)
	if err != nil {
		return fmt.Errorf("cannot restore to %v: %w\nNothing has changed.\n%s", point, err, h.summary())
	}
	if err := s.reportEnds(ctx, parts); err != nil {
		return err
	}
	temporary, discard, err := s.Loader().Temporary(ctx)
	if err != nil {
		return err
	}
	defer discard()
	b, err := s.replay(ctx, temporary, parts)
	if err != nil {
		return fmt.Errorf("%w\nNothing has changed.", err)
	}
	return use(ctx, b)
}

// divide returns the parts of a restore. A single shard does not depend on the archives of the others.
func (p Point) divide(ctx context.Context, periods []archive.Period) ([]*archive.Part, error) {
	if p.Shard == 0 {
		return archive.Divide(ctx, periods)
	}
	i := slices.IndexFunc(periods, func(period archive.Period) bool { return period.ShardNumber() == p.Shard })
	if i < 0 {
		return nil, fmt.Errorf("the archive has a gap there for shard %d", p.Shard)
	}
	part, err := archive.NewPart(ctx, periods[i])
	return []*archive.Part{part}, err
}

// reportEnds says how far the parts of a cluster reach. They can differ by any time if one shard's archive ends early.
func (s Selection) reportEnds(ctx context.Context, parts []*archive.Part) error {
	var ends []int64
	for _, p := range parts {
		end, err := p.LastTimestamp(ctx)
		if err != nil {
			return err
		}
		if p.IsShortened {
			s.Out.Warn("shard %d has to end at %s, without its later writes: it then took part in a move of slots "+
				"that another shard's part does not reach", p.ShardNumber(), report.Time(end))
		}
		ends = append(ends, end)
	}
	if len(parts) > 1 {
		s.Out.Say("The shards end between %s and %s.", report.Time(slices.Min(ends)), report.Time(slices.Max(ends)))
	}
	return nil
}

// replay makes a backup that has a shard for each part.
func (s Selection) replay(ctx context.Context, to store.Store, parts []*archive.Part) (*archive.Backup, error) {
	b, err := archive.Begin(ctx, to, parts[0].Base.Name, parts[0].Base.Time)
	if err != nil {
		return nil, err
	}
	b.ID, b.Shards = "the archive", make([]archive.Shard, len(parts))
	for i, p := range parts {
		if len(parts) > 1 {
			s.Out.Say("Shard %d:", p.ShardNumber())
		}
		err := s.Loader().Replay(ctx, p.Period, hashslot.All().Without(&p.Slots), func(c *remote.Conn) error {
			return c.Snapshot(ctx, func(file io.Reader) error {
				return writeShard(ctx, b, i, file, &shards.Shard{Conn: c}, s.Out.Meter("Saving", report.Keys, 0))
			})
		})
		if err != nil {
			return nil, err
		}
		if p.Slots.Len() < hashslot.Slots {
			b.Shards[i].Number = p.ShardNumber()
			b.Shards[i].SetSlots(&p.Slots)
		}
	}
	return b, nil
}

// find returns the shortest replays that lead to a point: one for each shard whose archive reaches there, but at least
// one.
func (h history) find(ctx context.Context, point Point) (periods []archive.Period, err error) {
	switch {
	case !point.Until.IsZero():
		periods, err = h.until(ctx, point.Until.UnixMilli(), nil)
	case len(point.Before) > 0:
		periods, err = h.before(ctx, point.Before)
	default:
		periods, err = h.latest()
	}
	if err == nil && len(periods) == 0 {
		err = h.unreachable(point)
	}
	slices.SortFunc(periods, func(a, b archive.Period) int { return a.ShardNumber() - b.ShardNumber() })
	return periods, err
}

// latest returns the periods of the newest backup, unless the archive has later writes beyond a gap.
func (h history) latest() ([]archive.Period, error) {
	newest := h.backups[len(h.backups)-1]
	periods := slices.DeleteFunc(slices.Clone(h.periods), func(p archive.Period) bool { return p.Base != newest })
	if stream := h.stranded(); stream != nil {
		return nil, h.unreachable(stream.Last().End)
	}
	if len(periods) == 0 || len(periods) < len(newest.Shards) {
		return nil, fmt.Errorf("the backup %s is newer than the archive's end, or unusable; restore it without "+
			"--until, or choose an earlier backup with --id", newest.ID)
	}
	return periods, nil
}

func (h history) before(ctx context.Context, ends []archive.Position) (named []archive.Period, err error) {
	earliest := int64(math.MaxInt64)
	for _, end := range ends {
		p, ok := h.periodBefore(end)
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
		named, earliest = append(named, p), min(earliest, time)
	}
	return h.until(ctx, earliest, named)
}

func (h history) periodBefore(end archive.Position) (archive.Period, bool) {
	for _, p := range slices.Backward(h.periods) {
		if part, ok := p.Before(end); ok {
			return part, true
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
