package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/backup/restore"
	"sigrun/internal/tools/shared/report"
)

// A restore without options promises that the store's history is unbroken, and that the result is its end. The checks
// in this file find where the store cannot show that. The user must then choose a restore point.

// checkNewestBackup fails if the newest backup is unusable and the archive does not make up for it. To fall back on
// older data is the user's decision.
func (p *plan) checkNewestBackup(periods []archive.Period) error {
	var newest *archive.Backup
	if whole := archive.Whole(p.history.backups); len(whole) > 0 {
		newest = whole[len(whole)-1]
	}
	for _, b := range archive.Named(p.backups, "") { // without a manifest, only the ID tells the time
		if newest == nil || !b.Time.Before(newest.Time.Truncate(time.Second)) {
			newest = b
		}
	}
	if newest == nil || newest.Problem == nil {
		return nil
	}
	endsEarlier := func(period archive.Period) bool {
		return period.Stream == nil || period.Reach() <= newest.Time.Add(time.Second).UnixMilli()
	}
	if len(periods) == 0 || slices.ContainsFunc(periods, endsEarlier) {
		return restore.Explain(newest, newest.Problem)
	}
	return nil
}

// checkEnds fails unless the store has each part up to the end of the archive.
func (p *plan) checkEnds() error {
	for _, state := range p.states {
		if state.OpenRestore != "" {
			return fmt.Errorf("the archive ends within an unfinished restore; repeat that restore with %s, or "+
				"pass --until latest for the keys that it has copied", state.OpenRestore)
		}
		if !slices.ContainsFunc(p.parts, func(part *archive.Part) bool { return part.Owner == state.Owner }) {
			continue
		}
		if err := p.checkEnd(state); err != nil {
			return fmt.Errorf("the archive of %s ends at %s, but %w, or pass --until latest to do without any later "+
				"writes", p.history.subject(state.Owner), report.Time(state.Time), err)
		}
	}
	return nil
}

func (p *plan) checkEnd(state *archive.ShardState) error {
	head := p.heads[state.Owner]
	if head == nil {
		// Older releases wrote no head. A stream of theirs will do, unless it has to keep up with other shards.
		isDoubtful := state.Base.SegmentTime > 0 && (state.Stream == nil || len(p.states) > 1)
		hadHead := func(b *archive.Backup) bool {
			return b.SegmentTime > 0 && b.Shards[0].Origin.Run != "" && hasShard(b.Alone(), state.Owner)
		}
		if isDoubtful || slices.ContainsFunc(archive.Unsettled(p.history.backups), hadHead) {
			return errors.New("nothing in the store says how far it went; copy the folders head-* and stream-* too")
		}
		return nil
	}
	if head.IsBeyond(state.Period) {
		return fmt.Errorf("it had reached %s; copy the missing files of stream-* too", report.Time(head.Time))
	}
	lostAt := max(head.LostAt, head.Time)
	goesOn := func(other *archive.Stream) bool { return other.Shard != state.Owner && other.LastTime() > lostAt }
	if head.LostAt != 0 && state.Time <= lostAt && slices.ContainsFunc(p.history.streams, goesOn) {
		return errors.New("the archiver has lost that shard, while others went on; wait until it has caught up")
	}
	return nil
}

// checkHistory fails if an earlier backup may have data that the source has lost since.
func (p *plan) checkHistory(ctx context.Context) (doubts error) {
	for _, b := range archive.Breaks(ctx, p.history.backups, p.history.periods) {
		if b.IsStale {
			continue
		}
		if p.Slots != nil {
			if state, err := b.Ended.ReadState(ctx); err == nil && !state.Slots.Overlaps(p.Slots) {
				continue
			}
		}
		doubts = errors.Join(doubts, fmt.Errorf("after %s, %s %s; restore with %s for the data from then",
			report.Time(b.Ended.Reach()), p.history.subject(b.Ended.ShardNumber()), b.Cause, p.optionsBefore(b)))
	}
	whole := archive.Whole(archive.Unsettled(p.history.backups))
	for _, b := range whole {
		if last := whole[len(whole)-1]; b.Time.After(last.Time) { // a clock was wrong, or two stores were merged
			doubts = errors.Join(doubts, fmt.Errorf("%s has the highest sequence number, but %s has a later time; "+
				"restore with --id %[2]s for its data", last.ID, b.ID))
		}
	}
	if doubts != nil {
		return fmt.Errorf("%w\nOr pass --until latest for the newest data. Once the source has all that you need, "+
			"take a backup with --accept-loss.", doubts)
	}
	return nil
}

// optionsBefore returns the options that restore each shard to the end of the history that it had before a break.
// Shards that were added later are named too, because they may have got slots from one that had no break.
func (p *plan) optionsBefore(b archive.Break) string {
	if b.Ended.Stream == nil && !b.Ended.Base.IsPartial() {
		return "--id " + b.Ended.Base.ID
	}
	byShard := p.history.periodsOf(archive.Recent(p.history.backups))
	maps.Copy(byShard, p.history.periodsOf(b.Before))
	return endsOf(slices.Collect(maps.Values(byShard))).options()
}

// checkReachesEnd fails if the archive goes on after a gap that a replay from the chosen backup cannot cross.
func (p *plan) checkReachesEnd() error {
	for _, part := range p.parts {
		for _, stream := range p.allStreams {
			if part.Owner == part.ShardNumber() && stream.Shard == part.Owner && stream.GoesBeyond(part.Period) {
				return fmt.Errorf("the archive has writes until %s, but %s leads only to a gap at %s; restore "+
					"with %s to stop there", report.Time(stream.LastTime()), part.Base.ID, report.Time(part.Time),
					p.options())
			}
		}
	}
	return nil
}
