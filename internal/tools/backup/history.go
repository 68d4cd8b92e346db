package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/backup/restore"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/report"
)

// history is the backups and the archive of one source.
type history struct {
	name    string
	streams []*archive.Stream // the oldest first; none is empty
	backups []*archive.Backup // the oldest first
	periods []archive.Period  // in the order of their bases
}

// readHistory lists the streams of a name, and finds their bases among backups.
func readHistory(ctx context.Context, s archive.Store, name string, backups []*archive.Backup) (history, error) {
	streams, err := archive.ListStreams(ctx, s, name)
	streams = slices.DeleteFunc(streams, func(s *archive.Stream) bool { return len(s.Segments) == 0 })
	backups = archive.Named(backups, name)
	return history{name, streams, backups, archive.Periods(backups, streams)}, err
}

// histories returns the history of each source of the backups, which are in the order of archive.List.
func (s Selection) histories(ctx context.Context, backups []*archive.Backup) (all []history, err error) {
	for i, b := range backups {
		if b.Name == "" || i > 0 && backups[i-1].Name == b.Name {
			continue
		}
		h, err := readHistory(ctx, s.Store, b.Name, backups)
		if err != nil {
			return nil, err
		}
		all = append(all, h)
	}
	return all, nil
}

// history returns the only source that the backups have. With needsArchive, only sources with a stream count.
func (s Selection) history(ctx context.Context, backups []*archive.Backup, needsArchive bool) (history, error) {
	all, err := s.histories(ctx, backups)
	if needsArchive {
		all = slices.DeleteFunc(all, func(h history) bool { return len(h.streams) == 0 })
	}
	switch {
	case err != nil:
		return history{}, err
	case len(all) > 1:
		return history{}, fmt.Errorf("%s has backups of %s and %s; choose with --name",
			s.Store, all[0].name, all[1].name)
	case len(all) == 1:
		return all[0], nil
	case needsArchive:
		return history{}, fmt.Errorf(`%s has no archive of writes; "backup --follow" makes one`, s.Store)
	}
	last := backups[len(backups)-1] // no manifest can be read
	return history{}, restore.Explain(last, last.Problem)
}

// periodsOf returns the period that begins with the newest base of each shard in backups, by the shard's number.
func (h history) periodsOf(backups []*archive.Backup) map[int]archive.Period {
	byShard := map[int]archive.Period{}
	for _, b := range backups {
		for _, base := range b.Alone() {
			byShard[base.ShardNumber()] = archive.Extend(base, h.periods)
		}
	}
	return byShard
}

// from narrows the history to backup b, the later bases of shards that b lacks, and the streams that continue them.
func (h history) from(b *archive.Backup) history {
	isOwnShard := func(number int) bool { return hasShard(b.Alone(), number) }
	narrow := history{name: h.name, backups: []*archive.Backup{b}}
	for _, later := range h.backups[slices.Index(h.backups, b)+1:] {
		if later.IsPartial() && !isOwnShard(later.Number(0)) { // the shard was added afterwards
			narrow.backups = append(narrow.backups, later)
		}
	}
	for _, p := range h.periods {
		if slices.Contains(narrow.backups, p.Base) {
			narrow.periods = append(narrow.periods, p)
			narrow.streams = append(narrow.streams, p.Stream)
		}
	}
	return narrow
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

// latest returns the period that leads to the last data of each present shard. gaps has an error for each shard with
// archived writes that no backup leads to. Such a shard gets no period.
func (h history) latest() (periods []archive.Period, gaps error) {
	recent := archive.Recent(h.backups)
	byShard := h.periodsOf(recent)
	newestStream := map[int]*archive.Stream{}
	for _, stream := range h.streams {
		newestStream[stream.Shard] = stream
	}
	for _, number := range slices.Sorted(maps.Keys(newestStream)) {
		stream := newestStream[number]
		p, hasBase := byShard[number]
		hasLeft := !hasBase && len(recent) > 0 && stream.LastTime() < recent[0].Time.UnixMilli()
		if hasLeft || hasBase && !stream.GoesBeyond(p) {
			continue
		}
		// The newest base is of no use if it comes from a replica that lags, for example. An older one may do.
		if p, ok := h.periodBefore(stream.Last().End); ok {
			byShard[number] = p
			continue
		}
		delete(byShard, number)
		gaps = errors.Join(gaps, fmt.Errorf("the archive of %s has writes until %s that no backup leads to",
			h.subject(number), report.Time(stream.LastTime())))
	}
	for _, number := range slices.Sorted(maps.Keys(byShard)) {
		periods = append(periods, byShard[number])
	}
	return periods, gaps
}

// resumable returns the period that a restarted archiver should continue. The period has no segments if the last
// archiver was killed before storing any.
func (h history) resumable(shard int) (p archive.Period, ok bool) {
	if periods := h.of(shard); len(periods) > 0 {
		p, ok = periods[len(periods)-1], true
	}
	for _, b := range archive.Recent(h.backups) {
		for _, base := range b.Alone() {
			isNewHistory := !ok || base.End.ID != p.End.ID && base.Reach() > p.Reach()
			if base.ShardNumber() == shard && base.End.ID != "" && isNewHistory {
				p, ok = base, true
			}
		}
	}
	return p, ok
}

// subject names a shard in messages.
func (h history) subject(shard int) string {
	if shard == deployment.Coordinator && len(h.shards()) <= 1 {
		return h.name
	}
	return fmt.Sprintf("%s, shard %d,", h.name, shard)
}

// describe returns a line for each time span that can be restored.
func (h history) describe() string {
	var text strings.Builder
	for _, number := range h.shards() {
		describePeriods(&text, h.subject(number), h.of(number))
	}
	if _, gaps := h.latest(); gaps != nil {
		fmt.Fprintf(&text, "Warning: %v; see the output of backup --follow.\n", gaps)
	}
	return cmp.Or(text.String(), h.name+" has no archived writes after its backups yet.\n")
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
