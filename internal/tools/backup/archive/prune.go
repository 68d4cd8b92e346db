package archive

import (
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/backup/store"
)

// abandonedAfter is how long an unfinished backup must be unmodified before it counts as abandoned.
const abandonedAfter = 24 * time.Hour

// Pruned says what Prune has done.
type Pruned struct {
	Removed  []*Backup
	Damaged  []*Backup // kept, but not counted as good; see their Problem
	Spared   []*Backup // kept because the source has since lost many keys; see Shrunk
	Foreign  []*Backup // kept because this user may not remove them
	Segments int       // number of segments removed
}

// Shrunk reports whether the source has lost so many keys since b that this may have been an accident. That is so if
// all later backups have fewer than half of b's keys, or of those in one shard whose slots have stayed the same.
func (b *Backup) Shrunk(later ...*Backup) bool {
	var mostKeys int64
	mostBySlots := map[hashslot.SlotSet]int64{}
	for _, o := range later {
		mostKeys = max(mostKeys, o.Total().Keys)
		for _, s := range o.Shards {
			slots := *s.SlotSet()
			mostBySlots[slots] = max(mostBySlots[slots], s.Keys)
		}
	}
	hasShrunk := func(s Shard) bool {
		most, exists := mostBySlots[*s.SlotSet()]
		return exists && s.Keys > 2*most
	}
	return b.Total().Keys > 2*mostKeys || slices.ContainsFunc(b.Shards, hasShrunk)
}

// Prune keeps the newest keep good backups with b's name, and any more that are needed to cover span. It removes older
// backups, the segments and single-shard bases that precede all kept backups, and abandoned backups of any name. b must
// just have been committed, and keep must be positive. The result is valid even after an error.
//
// A backup is good if its checksums match now, so Prune reads those that it keeps. progress is as for Check.
func (b *Backup) Prune(ctx context.Context, keep int, span time.Duration, progress io.Writer) (p Pruned, err error) {
	all, err := List(ctx, b.store)
	if err != nil {
		return p, err
	}
	named := Named(all, b.Name)
	series := Whole(named)
	inSpan := slices.DeleteFunc(slices.Clone(series), func(o *Backup) bool { return b.Time.Sub(o.Time) >= span })
	if span > 0 {
		keep = max(keep, len(inSpan)+1)
	}
	if len(series) == 0 { // somebody has emptied the store
		return p, nil
	}
	surplus, oldestKept, err := p.surplus(series, keep, func(o *Backup) error {
		if o.ID == b.ID { // Commit has read it
			return o.Problem
		}
		return o.Check(ctx, progress)
	})
	if err != nil {
		return p, err
	}
	var kept []*Backup
	for _, o := range named {
		switch isOlder := compare(o, oldestKept) < 0 && o.Time.Before(oldestKept.Time); {
		case isOlder && o.IsPartial():
			surplus = append(surplus, o)
		case !isOlder && !slices.Contains(surplus, o):
			kept = append(kept, o)
		}
	}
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
	err = p.pruneStreams(ctx, kept, oldestKept)
	return p, err
}

// pruneStreams removes the segments that none of the kept backups precedes.
func (p *Pruned) pruneStreams(ctx context.Context, kept []*Backup, oldest *Backup) error {
	streams, err := ListStreams(ctx, oldest.store, oldest.Name)
	if err != nil {
		return err
	}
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

// surplus returns the backups of a series that can be deleted, and the oldest one that counts toward keep.
func (p *Pruned) surplus(
	series []*Backup, keep int, check func(*Backup) error,
) (surplus []*Backup, oldestKept *Backup, err error) {
	if len(series) <= keep {
		return nil, series[0], nil
	}
	var good []*Backup
	for _, b := range slices.Backward(series) {
		if len(good) >= keep && !b.Shrunk(good...) {
			if !b.isAmong(good[:keep]) {
				surplus = append(surplus, b)
			}
			continue
		}
		switch err := check(b); {
		case IsProblem(err):
			b.Problem = err
			p.Damaged = append(p.Damaged, b)
			continue
		case err != nil:
			return nil, nil, err
		case len(good) >= keep:
			p.Spared = append(p.Spared, b)
		}
		good = append(good, b)
	}
	if len(good) < keep {
		return nil, series[0], nil
	}
	return surplus, good[keep-1], nil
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
