package archive

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"sigrun/internal/tools/shared/replstream"
)

// Period is what can be restored from one shard of a backup: each position from Start to End.
type Period struct {
	Base       *Backup
	Shard      int        // index in Base.Shards
	Stream     *Stream    // nil if the period is only its base
	Segments   []*Segment // each continues the one before, and the first holds Start
	Start, End replstream.Position
}

// Alone returns a period without segments for each shard of the backup.
func (b *Backup) Alone() (periods []Period) {
	for i, shard := range b.Shards {
		// Older releases gave the coordinator's number to a group that had just been removed.
		if isRemoved := i > 0 && shard.Number == 1 && shard.SlotSet().Empty(); !isRemoved {
			periods = append(periods, Period{Base: b, Shard: i, Start: shard.Position, End: shard.Position})
		}
	}
	return periods
}

// Periods returns a period for each shard of an intact backup that lies in a stream, in the order of the backups.
func Periods(backups []*Backup, streams []*Stream) (periods []Period) {
	for _, b := range backups {
		if b.Problem != nil {
			continue
		}
		for _, alone := range b.Alone() {
			best := Period{End: replstream.Position{Offset: -1}}
			for _, s := range streams {
				if p, ok := s.periodFrom(alone.Start); ok && p.End.Offset >= best.End.Offset {
					best = p
				}
			}
			if best.Stream != nil {
				best.Base, best.Shard = b, alone.Shard
				best.Stream.Shard = best.ShardNumber()
				periods = append(periods, best)
			}
		}
	}
	return periods
}

func (s *Stream) periodFrom(start replstream.Position) (p Period, ok bool) {
	first := slices.IndexFunc(s.Segments, func(segment *Segment) bool { return segment.holds(start) })
	if first < 0 {
		return Period{}, false
	}
	p = Period{Stream: s, Segments: []*Segment{s.Segments[first]}, Start: start, End: s.Segments[first].End}
	for _, segment := range s.Segments[first+1:] {
		if segment.Continues(p.End) {
			p.Segments, p.End = append(p.Segments, segment), segment.End
		}
	}
	return p, true
}

// Extend returns the period that begins with a base from Alone. That is the base itself if no stream holds it.
func Extend(base Period, periods []Period) Period {
	for _, p := range periods {
		if p.Base == base.Base && p.Shard == base.Shard {
			return p
		}
	}
	return base
}

// Snapshot describes the file with which the period begins.
func (p Period) Snapshot() Shard { return p.Base.Shards[p.Shard] }

// ShardNumber returns the number by which users know the period's shard.
func (p Period) ShardNumber() int { return p.Base.Number(p.Shard) }

// BaseTime returns about when the shard's snapshot began, in milliseconds since the epoch.
func (p Period) BaseTime() int64 { return cmp.Or(p.Snapshot().Time, p.Base.Time.UnixMilli()) }

// Reach returns how far a period from Periods or Alone goes, in milliseconds since the epoch. It reads no file.
func (p Period) Reach() int64 { return max(p.BaseTime(), lastTime(p.Segments)) }

// LastTimestamp returns the last timestamp in the period, in milliseconds since the epoch, or 0. It may be a little
// older than the base.
func (p Period) LastTimestamp(ctx context.Context) (time int64, err error) {
	last := len(p.Segments) - 1
	if last < 0 {
		return 0, nil
	}
	_, err = p.Segments[last].Entries(ctx, func(e *replstream.Entry) error {
		if e.Position.Offset < p.End.Offset {
			time = max(time, e.Time)
		}
		return nil
	})
	return cmp.Or(time, lastTime(p.Segments[:last])), err
}

// IsCutShort reports whether the stream goes on beyond the period, so that a segment must be missing.
func (p Period) IsCutShort() bool {
	return p.Stream != nil && p.Stream.Last().End.Offset > p.End.Offset
}

// Times returns the first and the last timestamp that the names of the segments show to be in the period, in
// milliseconds since the epoch. Both are 0 if there is none.
func (p Period) Times() (first, last int64) {
	i := slices.IndexFunc(p.Segments, func(s *Segment) bool { return s.First != 0 && s.Start.Offset >= p.Start.Offset })
	if i < 0 {
		return 0, 0
	}
	return p.Segments[i].First, lastTime(p.Segments)
}

// Before returns the part of the period that ends at a position, and reports whether the period has that position. Only
// a replay shows whether a transaction begins there.
func (p Period) Before(end replstream.Position) (Period, bool) {
	i := slices.IndexFunc(p.Segments, func(s *Segment) bool { return s.holds(end) })
	if i < 0 || end.Offset < p.Start.Offset {
		return Period{}, false
	}
	p.Segments, p.End = p.Segments[:i+1], replstream.Position{ID: p.Segments[i].End.ID, Offset: end.Offset}
	return p, true
}

var errFound = errors.New("found")

// Until returns the part of the period before time, in Unix milliseconds. The part ends at the last timestamp before
// time. ok is false unless the period has that timestamp and also one at or after time.
func (p Period) Until(ctx context.Context, time int64) (part Period, ok bool, err error) {
	late := slices.IndexFunc(p.Segments, func(s *Segment) bool { return s.Last >= time })
	for _, s := range slices.Backward(p.Segments[:late+1]) {
		if s.First == 0 || s.First >= time {
			continue
		}
		var end replstream.Position
		_, err := s.Entries(ctx, func(e *replstream.Entry) error {
			if e.Time >= time {
				return errFound
			}
			if e.Time != 0 {
				end = e.Position
			}
			return nil
		})
		if err != nil && err != errFound {
			return Period{}, false, err
		}
		part, ok = p.Before(end)
		return part, ok, nil
	}
	return Period{}, false, nil
}

// ErrNoBoundary says that a period ends within a transaction or a command.
var ErrNoBoundary = errors.New("no transaction begins at that position")

// Replay calls visit for each entry from Start to End, and flush at the end of each segment. The arguments of the
// entries stay valid until then.
func (p Period) Replay(ctx context.Context, visit func(*replstream.Entry) error, flush func(*Segment) error) error {
	reached := p.Start.Offset
	err := ReadEach(ctx, p.Segments, func(s *Segment, content []byte, err error) error {
		if err != nil {
			return err
		}
		from, found := reached, false
		end, err := s.Scan(content, func(e *replstream.Entry) error {
			reached = e.Position.Offset
			found = found || reached == from
			switch {
			case reached < from:
				return nil
			case !found:
				return s.damaged(errors.New("it does not fit the backup or the segment before it"))
			case reached >= p.End.Offset:
				return errFound
			}
			return visit(e)
		})
		if err == nil {
			reached = end.Offset
		} else if err != errFound {
			return err
		}
		return flush(s)
	})
	if err == nil && reached != p.End.Offset {
		return ErrNoBoundary
	}
	return err
}
