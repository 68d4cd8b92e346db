package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/backup/report"
	"sigrun/internal/tools/backup/shards"
	"sigrun/internal/tools/backup/store"
	"sigrun/internal/tools/migrate/remote"
)

// history is the archive of one source.
type history struct {
	name    string
	streams []*archive.Stream // the oldest first; none is empty
	backups []*archive.Backup // the oldest first
	periods []archive.Period  // in the order of their bases
}

// readHistory lists the streams of a name, and finds their bases among backups.
func readHistory(ctx context.Context, s store.Store, name string, backups []*archive.Backup) (history, error) {
	streams, err := archive.ListStreams(ctx, s, name)
	streams = slices.DeleteFunc(streams, func(s *archive.Stream) bool { return len(s.Segments) == 0 })
	backups = slices.DeleteFunc(slices.Clone(backups), func(b *archive.Backup) bool { return b.Name != name })
	return history{name, streams, backups, archive.Periods(backups, streams)}, err
}

// histories returns the archives of those sources of the backups that have one.
func (s Selection) histories(ctx context.Context, backups []*archive.Backup) (all []history, err error) {
	for i, b := range backups {
		if b.Name == "" || i > 0 && backups[i-1].Name == b.Name {
			continue
		}
		h, err := readHistory(ctx, s.Store, b.Name, backups)
		if err != nil {
			return nil, err
		}
		if len(h.streams) > 0 {
			all = append(all, h)
		}
	}
	return all, nil
}

// history returns the only archive that the selection has.
func (s Selection) history(ctx context.Context) (history, error) {
	backups, err := s.find(ctx)
	if err != nil {
		return history{}, err
	}
	switch all, err := s.histories(ctx, backups); {
	case err != nil:
		return history{}, err
	case len(all) == 0:
		return history{}, fmt.Errorf(`%s has no archive of writes; "backup --follow" makes one`, s.Store)
	case len(all) > 1:
		return history{}, fmt.Errorf("%s has archives of %s and %s; choose with --name",
			s.Store, all[0].name, all[1].name)
	default:
		return all[0], nil
	}
}

// describe returns a line for each time span that can be restored.
func (h history) describe() string {
	var text strings.Builder
	for i, p := range h.periods {
		first, last := p.Times()
		isPart := slices.ContainsFunc(h.periods[:i], func(earlier archive.Period) bool { return earlier.End == p.End })
		if isPart || first == 0 {
			continue
		}
		// A restore needs a timestamp before its time.
		fmt.Fprintf(&text, "%s can be restored from %s until %s", h.name, report.Time(first+1), report.Time(last))
		if p.IsCutShort() {
			text.WriteString(", where a segment is missing")
		}
		text.WriteString(".\n")
	}
	return cmp.Or(text.String(), h.name+" cannot be restored to any time yet.\n")
}

// Point is a state of the data in an archive. With neither field set, it is the last one.
type Point struct {
	Before archive.Position // without the transaction at this position
	Until  time.Time        // without any write from this time on
}

// find returns the shortest replay that leads to a point.
func (h history) find(ctx context.Context, point Point) (archive.Period, error) {
	switch {
	case !point.Until.IsZero():
		return h.until(ctx, point.Until.UnixMilli())
	case point.Before.ID != "":
		return h.before(point.Before)
	}
	p, err := h.before(h.streams[len(h.streams)-1].Last().End)
	if newest := h.backups[len(h.backups)-1]; err == nil && p.Base != newest {
		err = fmt.Errorf("the backup %s is newer than the archive's end, or unusable; restore it without --until, "+
			"or choose an earlier backup with --id", newest.ID)
	}
	return p, err
}

func (h history) before(end archive.Position) (archive.Period, error) {
	for _, p := range slices.Backward(h.periods) {
		if part, ok := p.Before(end); ok {
			return part, nil
		}
	}
	return archive.Period{}, h.unreachable(end.String())
}

func (h history) until(ctx context.Context, time int64) (archive.Period, error) {
	for _, p := range slices.Backward(h.periods) {
		if part, ok, err := p.Until(ctx, time); ok || err != nil {
			return part, err
		}
	}
	return archive.Period{}, h.unreachable(report.Time(time))
}

func (h history) unreachable(point string) error {
	return fmt.Errorf("cannot restore to %s: the archive does not reach there from a backup without a gap.\n%s",
		point, strings.TrimSpace(h.describe()))
}

// At calls use with a temporary backup of the data at a point. So nothing is restored before the whole replay has
// succeeded.
func (s Selection) At(ctx context.Context, point Point, use func(context.Context, *archive.Backup) error) error {
	h, err := s.history(ctx)
	if err != nil {
		return err
	}
	p, err := h.find(ctx, point)
	if err != nil {
		return err
	}
	temporary, discard, err := s.Loader().Temporary(ctx)
	if err != nil {
		return err
	}
	defer discard()
	b, err := archive.Begin(ctx, temporary, h.name, p.Base.Time)
	if err != nil {
		return err
	}
	b.ID, b.Shards = p.End.String(), make([]archive.Shard, 1)
	err = s.Loader().Replay(ctx, p, func(c *remote.Conn) error {
		return c.Snapshot(ctx, func(file io.Reader) error {
			return writeShard(ctx, b, 0, file, &shards.Shard{Conn: c}, s.Out.Meter("Saving", report.Keys, 0))
		})
	})
	if err != nil {
		return fmt.Errorf("%w\nNothing has changed.", err)
	}
	return use(ctx, b)
}

// verify loads a backup into a scratch server, and replays its segments there up to the next base.
func (s Selection) verify(ctx context.Context, b *archive.Backup, histories []history) error {
	var periods []archive.Period
	for _, h := range histories {
		periods = append(periods, h.periods...)
	}
	i := slices.IndexFunc(periods, func(p archive.Period) bool { return p.Base.ID == b.ID })
	if i < 0 {
		return s.Loader().Verify(ctx, b)
	}
	p := periods[i]
	var missing error
	if p.IsCutShort() {
		missing = fmt.Errorf("a segment is missing after %v, so %s cannot be replayed any further", p.End, b.ID)
	}
	if i+1 < len(periods) {
		if part, ok := p.Before(periods[i+1].Start); ok {
			p, missing = part, nil
		}
	}
	return errors.Join(missing, s.Loader().Replay(ctx, p, func(*remote.Conn) error {
		if missing == nil {
			s.Out.Say("%s is good: the checksums match, and Sigrun loads it and replays its segments.", b.ID)
		}
		return nil
	}))
}
