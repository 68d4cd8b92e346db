package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/backup/restore"
	"sigrun/internal/tools/shared/report"
)

// A restore without options promises the latest state of all data. The checks in this file detect when the store's last
// state may be incomplete. The user must then choose a restore point.

// newestBackup returns the last backup of all shards, even if it is damaged. It is nil if there is none.
func (p *plan) newestBackup() (newest *archive.Backup) {
	if whole := archive.Whole(p.history.backups); len(whole) > 0 {
		newest = whole[len(whole)-1]
	}
	for _, b := range archive.Named(p.backups, "") { // without a manifest, only the ID tells the time
		if newest == nil || !b.Time.Before(newest.Time.Truncate(time.Second)) {
			newest = b
		}
	}
	return newest
}

// checkNewestBackup fails if the newest backup is unusable and the archive does not make up for it. To fall back on
// older data is the user's decision.
func (p *plan) checkNewestBackup(periods []archive.Period) error {
	newest := p.newestBackup()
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

// maxLag is how much earlier than the others the archive of a running shard may end, beyond its --segment-time.
const maxLag = time.Minute

// checkEnds fails if a shard has gone on without being archived. A shard that was down cannot have taken writes.
func (p *plan) checkEnds() error {
	witness := p.states[0] // the shard whose archive ends last
	var lastArchived int64 // Unix ms; includes streams without a base backup
	if streams := p.history.streams; len(streams) > 0 {
		lastArchived = streams[len(streams)-1].LastTime()
	}
	var segmentTime int64
	for _, b := range p.history.backups {
		segmentTime = cmp.Or(b.SegmentTime, segmentTime)
	}
	for _, part := range p.parts {
		aliveUntil := cmp.Or(witness.DownSince[part.Owner], lastArchived)
		if aliveUntil-part.Time > segmentTime+maxLag.Milliseconds() {
			return fmt.Errorf("the archive of shard %d ends at %s, but the cluster was running until %s; pass "+
				"--until latest to restore without its later writes",
				part.Owner, report.Time(part.Time), report.Time(aliveUntil))
		}
	}
	return nil
}

// checkInterruptedRestore fails if the archive ends within a restore into the source.
func (p *plan) checkInterruptedRestore() error {
	for _, state := range p.states {
		if state.OpenRestore != "" {
			return fmt.Errorf("the archive ends within an unfinished restore; repeat that restore with %s, or "+
				"pass --until latest for the keys that it has copied", state.OpenRestore)
		}
	}
	return nil
}

// warnOfMissingWrites names the shards whose last writes may never have reached the store.
func (p *plan) warnOfMissingWrites(out report.Printer) {
	for _, state := range p.states {
		if !slices.ContainsFunc(p.parts, func(part *archive.Part) bool { return part.Owner == state.Owner }) {
			continue
		}
		isOwn := func(stream *archive.Stream) bool { return stream.Shard == state.Owner }
		if state.Base.SegmentTime > 0 && !slices.ContainsFunc(p.history.streams, isOwn) {
			out.Warn("backup --follow has taken %s, but the store has none of the later writes of %s",
				state.Base.ID, strings.TrimSuffix(p.history.subject(state.Owner), ","))
		}
		if down := p.states[0].DownSince[state.Owner]; down > state.Time {
			out.Warn("the archive of shard %d ends at %s, and that shard was found to be down at %s; any writes in "+
				"between are missing", state.Owner, report.Time(state.Time), report.Time(down))
		}
	}
}

// checkForLostData looks for signs that result is the state of a source that had already lost its data.
func (s Selection) checkForLostData(ctx context.Context, p *plan, result *archive.Backup) error {
	var keys []int64
	for i, part := range p.parts {
		if !p.needsReplay() {
			i = part.Shard
		}
		keys = append(keys, result.Shards[i].Keys)
	}
	if err := s.checkRestarts(ctx, p, keys); err != nil {
		return err
	}
	return s.checkSize(p, result)
}

// checkSize compares the numbers of keys in result with those in the backups.
func (s Selection) checkSize(p *plan, result *archive.Backup) error {
	earlier := archive.Whole(p.history.backups)
	if p.needsReplay() {
		if result.Total().Keys == 0 && p.Slots == nil {
			return errors.New(`the archive ends without any keys; to undo a mistake, find it with "backup log" and ` +
				"pass --before, or else pass --until latest")
		}
		// The archive shows that clients have deleted the keys, which may well be intended.
		if b := lastBeforeShrinking(earlier, result); b != nil && p.Slots == nil {
			s.Out.Warn("the archive ends with %s, while the backup %s has %s; see --before and --id",
				report.Keys(result.Total().Keys), b.ID, report.Keys(b.Total().Keys))
		}
		return nil
	}
	doubt := doubtAbout(result, earlier)
	if doubt == "" || result.IsPartial() {
		return nil
	}
	if s.Replaces {
		return fmt.Errorf("%s; choose with --id", doubt)
	}
	s.Out.Warn("%s; select another backup with --id", doubt)
	return nil
}

// checkReachesEnd fails if the archive goes on after a gap that a replay from the chosen backup cannot cross.
func (p *plan) checkReachesEnd() error {
	for _, part := range p.parts {
		for _, stream := range p.allStreams {
			if part.Owner == part.ShardNumber() && stream.Shard == part.Owner && goesBeyond(stream, part.Period) {
				return fmt.Errorf("the archive has writes until %s, but %s leads only to a gap at %s; restore "+
					"with %s to stop there", report.Time(stream.LastTime()), part.Base.ID, report.Time(part.Time),
					p.options())
			}
		}
	}
	return nil
}

// doubtAbout says why the user may want another backup than newest, or returns "".
func doubtAbout(newest *archive.Backup, all []*archive.Backup) string {
	for _, b := range slices.Backward(all) {
		if b.Problem == nil && b.Time.After(newest.Time) { // a clock was wrong, or somebody has merged two stores
			return fmt.Sprintf("%s has the highest sequence number, but %s has a later timestamp", newest.ID, b.ID)
		}
	}
	if b := lastBeforeShrinking(all, newest); b != nil {
		return fmt.Sprintf("the newest backup, %s, has only %s, while the earlier %s has %s",
			newest.ID, report.Keys(newest.Total().Keys), b.ID, report.Keys(b.Total().Keys))
	}
	return ""
}

// lastBeforeShrinking returns the last intact backup from which the source has shrunk to result, or nil.
func lastBeforeShrinking(all []*archive.Backup, result *archive.Backup) *archive.Backup {
	for _, b := range slices.Backward(all) {
		if b.Problem == nil && b.Shrunk(result) {
			return b
		}
	}
	return nil
}
