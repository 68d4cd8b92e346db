// Package restore loads a backup into a data directory, into running servers, or into a scratch server to verify it.
// It checks all checksums and keys before it changes anything.
package restore

import (
	"cmp"
	"context"
	"fmt"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/report"
)

// Source is the data to restore: the keys of some slots in a backup, whichever of its files have them.
type Source struct {
	*archive.Backup
	// Selected has the slots that the user has asked for, all of which are in the backup. It is nil for the whole data.
	Selected *hashslot.SlotSet
	// AsOf tells the user which time the data shows.
	AsOf string
	// Options are those of "sigrun restore" that select the same point again, such as "--id ID".
	Options string
}

func (s Source) wanted() *hashslot.SlotSet { return cmp.Or(s.Selected, hashslot.All()) }

// shardsWith returns the indexes of the shards that have any of the slots.
func (s Source) shardsWith(slots *hashslot.SlotSet) (indexes []int) {
	for i, shard := range s.Shards {
		if shard.SlotSet().Overlaps(slots) {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

// Coverage describes the databases, the slots and the time, for the last line of a tool.
func (s Source) Coverage() string {
	return fmt.Sprintf("all databases and %s, as of %s", deployment.DescribeSlots(s.wanted()), s.AsOf)
}

// check reads the files that have wanted slots.
func (s Source) check(ctx context.Context, out report.Printer) error {
	meter := out.Meter("Checking", report.Bytes, s.Total().Size)
	for _, i := range s.shardsWith(s.wanted()) {
		if err := s.CheckShard(ctx, i, meter); err != nil {
			return Explain(s.Backup, err)
		}
	}
	return nil
}

// Verify loads a part into a scratch server as a restore would, and returns the number of its keys.
func (l Loader) Verify(ctx context.Context, p *archive.Part) (keys int64, err error) {
	var s *scratch
	if len(p.Segments) > 0 {
		s, err = l.replay(ctx, p)
	} else {
		s, err = l.load(ctx, p.Base, p.Shard, &p.Slots)
	}
	if err != nil {
		return 0, err
	}
	defer s.close()
	s.leftOut.report(l.Out)
	return s.countKeys(ctx)
}

// leftOut counts the keys of a backup that do not come back.
type leftOut struct {
	skipped int64 // excluded by --skip-types
	expired int64
}

func (l *leftOut) add(more leftOut) {
	l.skipped += more.skipped
	l.expired += more.expired
}

func (l leftOut) report(out report.Printer) {
	if l.skipped > 0 {
		out.Say("Left out %s because of --skip-types.", report.Keys(l.skipped))
	}
	if l.expired > 0 {
		out.Say("Left out %s that expired after the backup.", report.Keys(l.expired))
	}
}

// Explain adds advice to an error from reading b.
func Explain(b *archive.Backup, err error) error {
	if archive.IsProblem(err) {
		return fmt.Errorf("%s is %w; select another backup with --id, and add --until latest for any archived "+
			"writes that follow it", b.ID, err)
	}
	return err
}
