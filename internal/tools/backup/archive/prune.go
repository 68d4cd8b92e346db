package archive

import (
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/backup/store"
)

// abandonedAfter is how long an unfinished backup must be unmodified before it counts as abandoned.
const abandonedAfter = 24 * time.Hour

// Pruned says what Prune has done.
type Pruned struct {
	Removed  []*Backup
	Damaged  []*Backup // kept, but not counted as good; see their Problem
	Spared   []*Backup // kept because of a Break
	Foreign  []*Backup // kept because this user may not remove them
	Segments int       // number of segments removed
}

// Prune keeps the newest keep good backups with b's name, any more that are needed to cover span, and those around a
// Break. It removes older backups, the segments and single-shard bases that precede all kept backups, and abandoned
// backups of any name. b must just have been committed, and keep must be positive. The result is valid even after an
// error.
//
// A backup is good if its checksums match now, so Prune reads those that it keeps. progress is as for Check.
func (b *Backup) Prune(ctx context.Context, keep int, span time.Duration, progress io.Writer) (p Pruned, err error) {
	all, err := List(ctx, b.store)
	if err != nil {
		return p, err
	}
	streams, err := ListStreams(ctx, b.store, b.Name)
	named := Named(all, b.Name)
	series := Whole(named)
	if err != nil || len(series) == 0 { // somebody may have emptied the store
		return p, err
	}
	inSpan := slices.DeleteFunc(slices.Clone(series), func(o *Backup) bool { return b.Time.Sub(o.Time) >= span })
	if span > 0 {
		keep = max(keep, len(inSpan)+1)
	}
	isGood := func(o *Backup) (bool, error) {
		if o.ID != b.ID { // Commit has read that one
			o.Problem = o.Check(ctx, progress)
		}
		if IsProblem(o.Problem) {
			p.Damaged = append(p.Damaged, o)
			return false, nil
		}
		return o.Problem == nil, o.Problem
	}
	surplus, oldestKept, err := surplusOf(named, keep, isGood)
	if err != nil {
		return p, err
	}
	kept := slices.DeleteFunc(slices.Clone(named), func(o *Backup) bool {
		return slices.Contains(surplus, o) || o.precedes(oldestKept)
	})
	if err := p.spare(ctx, named, surplus, streams, isGood); err != nil {
		return p, err
	}
	surplus = slices.DeleteFunc(surplus, func(o *Backup) bool {
		return slices.Contains(p.Spared, o) || errors.Is(o.Problem, ErrDenied)
	})
	for _, o := range append(surplus, b.abandoned(all)...) {
		switch err := o.remove(ctx); {
		case errors.Is(err, vfs.ErrPermission):
			p.Foreign = append(p.Foreign, o)
		case err != nil:
			return p, err
		default:
			p.Removed = append(p.Removed, o)
		}
	}
	err = p.pruneStreams(ctx, streams, kept, oldestKept)
	return p, err
}

// spare picks the surplus backups that restore the time before a break, and the one after it, which shows the break.
func (p *Pruned) spare(ctx context.Context, named, surplus []*Backup, streams []*Stream, isGood goodness) error {
	for _, br := range Breaks(ctx, named, Periods(named, streams)) {
		for _, b := range append(br.Before, br.Next) {
			if !slices.Contains(surplus, b) || slices.Contains(p.Spared, b) {
				continue
			}
			if ok, err := isGood(b); err != nil {
				return err
			} else if !ok { // an older one takes its place
				return p.spare(ctx, named, surplus, streams, isGood)
			}
			p.Spared = append(p.Spared, b)
		}
	}
	return nil
}

// pruneStreams removes the segments that none of the kept backups precedes.
func (p *Pruned) pruneStreams(ctx context.Context, streams []*Stream, kept []*Backup, oldest *Backup) error {
	isRecent := func(f store.File) bool { return !f.Modified.Before(oldest.Time) }
	for _, s := range streams {
		obsolete := slices.DeleteFunc(s.leftovers, isRecent)
		bases := kept
		// A spared backup must not hold on to a stream that keeps growing. But a stream that has ended with the loss of
		// the server has the last writes before that loss.
		if !s.sharesHistory(kept) {
			bases = p.Spared
		}
		for _, segment := range s.Segments[:s.firstNeeded(bases, isRecent)] {
			obsolete = append(obsolete, segment.file)
		}
		for _, f := range obsolete {
			if err := oldest.store.Remove(ctx, f); err != nil {
				return err
			}
			p.Segments++
		}
	}
	return nil
}

// sharesHistory reports whether any of the backups has a replication ID that occurs in the stream.
func (s *Stream) sharesHistory(backups []*Backup) bool {
	histories := map[string]bool{}
	for _, b := range backups {
		for _, shard := range b.Shards {
			histories[shard.Position.ID] = true
		}
	}
	return slices.ContainsFunc(s.Segments, func(segment *Segment) bool { return histories[segment.End.ID] })
}

// firstNeeded returns the index of the first segment to keep. A stream without a base keeps its recent segments,
// because its first base may be under way.
func (s *Stream) firstNeeded(backups []*Backup, isRecent func(store.File) bool) int {
	holdsBase := func(segment *Segment) bool {
		holds := func(shard Shard) bool { return segment.holds(shard.Position) }
		return slices.ContainsFunc(backups, func(b *Backup) bool { return slices.ContainsFunc(b.Shards, holds) })
	}
	if i := slices.IndexFunc(s.Segments, holdsBase); i >= 0 {
		return i
	}
	if i := slices.IndexFunc(s.Segments, func(segment *Segment) bool { return isRecent(segment.file) }); i >= 0 {
		return i
	}
	return len(s.Segments)
}

// goodness reads a backup, and reports whether it is good. If not, it sets the Problem.
type goodness func(*Backup) (bool, error)

// surplusOf returns the backups of one name that are beyond keep, and the oldest one that counts toward keep.
func surplusOf(named []*Backup, keep int, isGood goodness) (surplus []*Backup, oldestKept *Backup, err error) {
	var good []*Backup
	oldestKept = Whole(named)[0]
	if series := Whole(named); len(series) > keep {
		for _, b := range slices.Backward(series) {
			if len(good) == keep {
				oldestKept = good[keep-1]
				if !b.isAmong(good) {
					surplus = append(surplus, b)
				}
			} else if ok, err := isGood(b); err != nil {
				return nil, nil, err
			} else if ok {
				good = append(good, b)
			}
		}
	}
	for _, b := range named {
		if b.IsPartial() && b.precedes(oldestKept) {
			surplus = append(surplus, b)
		}
	}
	return surplus, oldestKept, nil
}

// precedes reports whether b is older than another backup, both in the sequence and by the clock.
func (b *Backup) precedes(other *Backup) bool {
	return compare(b, other) < 0 && b.Time.Before(other.Time)
}

// isAmong reports whether b's time lies between those of the others. A backup can be that young and yet early in the
// sequence, if somebody has merged two stores.
func (b *Backup) isAmong(others []*Backup) bool {
	return slices.ContainsFunc(others, func(o *Backup) bool { return o.Time.Before(b.Time) }) &&
		slices.ContainsFunc(others, func(o *Backup) bool { return o.Time.After(b.Time) })
}

// abandoned returns the unfinished backups that are much older than b, by both our clock and the store's. If both
// mislead, a running backup loses its files and fails in Commit.
func (b *Backup) abandoned(all []*Backup) (abandoned []*Backup) {
	i := slices.IndexFunc(all, func(o *Backup) bool { return o.ID == b.ID })
	if i < 0 { // a later run has removed it
		return nil
	}
	for _, o := range all {
		age := min(b.Time.Sub(o.Time), all[i].modified().Sub(o.modified()))
		if o.Problem == ErrUnfinished && age > abandonedAfter {
			abandoned = append(abandoned, o)
		}
	}
	return abandoned
}

// modified returns the time of the latest file of a listed backup.
func (b *Backup) modified() time.Time {
	return slices.MaxFunc(b.files, func(x, y store.File) int { return x.Modified.Compare(y.Modified) }).Modified
}

// remove deletes the manifest first, so that an interruption leaves nothing that looks like a backup.
func (b *Backup) remove(ctx context.Context) error {
	isManifest := func(f store.File) bool { return f.Name == b.manifestPath() }
	if i := slices.IndexFunc(b.files, isManifest); i > 0 {
		b.files[0], b.files[i] = b.files[i], b.files[0]
	}
	for _, f := range b.files {
		if err := b.store.Remove(ctx, f); err != nil {
			return err
		}
	}
	return nil
}
