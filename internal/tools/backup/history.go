package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/backup/report"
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

// of returns the periods of the shard with a number.
func (h history) of(shard int) []archive.Period {
	return slices.DeleteFunc(slices.Clone(h.periods), func(p archive.Period) bool { return p.ShardNumber() != shard })
}

// shards returns the numbers of the shards that have a period, in ascending order.
func (h history) shards() (numbers []int) {
	for _, p := range h.periods {
		numbers = append(numbers, p.ShardNumber())
	}
	slices.Sort(numbers)
	return slices.Compact(numbers)
}

// stranded returns a stream with writes since the newest backup to which no backup leads, or nil.
func (h history) stranded() *archive.Stream {
	newest := h.backups[len(h.backups)-1]
	for _, stream := range h.streams {
		isReached := slices.ContainsFunc(h.periods, func(p archive.Period) bool { return p.End == stream.Last().End })
		if !isReached && stream.LastTime() >= newest.Time.UnixMilli() {
			return stream
		}
	}
	return nil
}

// checkEnd returns an error if the latest writes cannot be restored.
func (h history) checkEnd() error {
	if stream := h.stranded(); stream != nil {
		return fmt.Errorf("the archive of %s has writes until %s that no backup leads to; see the output of "+
			"backup --follow", h.name, report.Time(stream.LastTime()))
	}
	return nil
}

// describe returns a line for each time span that can be restored.
func (h history) describe() string {
	var text strings.Builder
	numbers := h.shards()
	for _, number := range numbers {
		subject := h.name
		if len(numbers) > 1 {
			subject = fmt.Sprintf("Shard %d of %s", number, h.name)
		}
		describePeriods(&text, subject, h.of(number))
	}
	if err := h.checkEnd(); err != nil {
		fmt.Fprintf(&text, "Warning: %v.\n", err)
	}
	return cmp.Or(text.String(), h.name+" cannot be restored to any time yet.\n")
}

func describePeriods(text io.Writer, subject string, periods []archive.Period) {
	for i, p := range periods {
		first, last := p.Times()
		isPart := slices.ContainsFunc(periods[:i], func(earlier archive.Period) bool { return earlier.End == p.End })
		if isPart || first == last {
			continue
		}
		ending := ".\n"
		if p.IsCutShort() {
			ending = ", where a segment is missing.\n"
		}
		// A restore needs a timestamp before its time.
		fmt.Fprintf(text, "%s can be restored from %s until %s%s",
			subject, report.Time(first+1), report.Time(last), ending)
	}
}

// verify loads a backup into a scratch server, and replays its segments there up to the next base.
func (s Selection) verify(ctx context.Context, b *archive.Backup, histories []history) (err error) {
	replayed := 0
	for _, h := range histories {
		if b.ID == h.backups[len(h.backups)-1].ID {
			err = h.checkEnd()
		}
		for _, number := range h.shards() {
			periods := h.of(number)
			if i := slices.IndexFunc(periods, func(p archive.Period) bool { return p.Base.ID == b.ID }); i >= 0 {
				err = errors.Join(err, s.verifyPeriod(ctx, periods[i], periods[i+1:]))
				replayed++
			}
		}
	}
	switch {
	case err != nil:
		return err
	case replayed == 0 || replayed < len(b.Shards):
		return s.Loader().Verify(ctx, b)
	}
	s.Out.Say("%s is good: the checksums match, and Sigrun loads it and replays its segments.", b.ID)
	return nil
}

// verifyPeriod replays a period up to the base of the next one of its shard.
func (s Selection) verifyPeriod(ctx context.Context, p archive.Period, later []archive.Period) (missing error) {
	if p.IsCutShort() {
		missing = fmt.Errorf("a segment is missing after %v, so %s cannot be replayed any further", p.End, p.Base.ID)
	}
	if len(later) > 0 {
		if part, ok := p.Before(later[0].Start); ok {
			p, missing = part, nil
		}
	}
	return errors.Join(missing, s.Loader().Replay(ctx, p, nil, func(*remote.Conn) error { return nil }))
}
