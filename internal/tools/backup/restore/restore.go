// Package restore loads backups and archived writes into a data directory, into running servers, or into a scratch
// server to verify them. It has read and checked all of the data before it changes anything.
package restore

import (
	"cmp"
	"context"
	"fmt"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/report"
	"sigrun/internal/tools/shared/settings"
)

// Source is the data to restore.
type Source struct {
	Name  string          // a backup's ID, or "the archive"
	Parts []*archive.Part // each wanted slot is in exactly one
	// Selected has the slots that the user has asked for. It is nil for the whole data.
	Selected *hashslot.SlotSet
	// AsOf tells the user which time the data shows.
	AsOf string
	// Options are those of "sigrun restore" that select the same point again, such as "--id ID".
	Options string
	Setup   *settings.Record // the users and settings as of the first part's backup, or nil
	// IfEmpty, unless nil, is the error for a result without any keys.
	IfEmpty error
}

// Coverage describes the slots and the time, for the last line of a tool.
func (s Source) Coverage() string {
	return fmt.Sprintf("%s, as of %s", deployment.DescribeSlots(cmp.Or(s.Selected, hashslot.All())), s.AsOf)
}

// Verify loads the parts one after the other, as a restore would, and returns the number of their keys.
func (l Loader) Verify(ctx context.Context, from Source) (keys int64, err error) {
	var counts tally
	for _, p := range from.Parts {
		s, err := l.load(ctx, p)
		if err != nil {
			return 0, err
		}
		counts.add(s.tally)
		s.close()
	}
	return counts.keys, counts.conclude(l.Out, from)
}

// tally counts the keys of a source.
type tally struct {
	keys     int64 // those that come back
	skipped  int64 // excluded by --skip-types
	expired  int64
	existing int64 // selected keys that the target already has, and keeps
}

func (t *tally) add(more tally) {
	*t = tally{t.keys + more.keys, t.skipped + more.skipped, t.expired + more.expired, t.existing + more.existing}
}

// conclude says what is left out of all parts, and fails if the source must not be empty.
func (t tally) conclude(out report.Printer, from Source) error {
	if t.skipped > 0 {
		out.Say("Left out %s because of --skip-types.", report.Keys(t.skipped))
	}
	if t.expired > 0 {
		out.Say("Left out %s that expired after the backup.", report.Keys(t.expired))
	}
	if t.keys+t.skipped+t.existing == 0 {
		return from.IfEmpty
	}
	return nil
}

// Common has the options that both destinations take.
type Common struct {
	Loader
	// Replace moves a directory's data aside, or deletes that of servers. If only some keys are selected, it overwrites
	// those instead.
	Replace bool
	DryRun  bool // stop after the last check, before anything changes
}

// sayDone prints the last line, which format continues after its verb.
func (c Common) sayDone(format string, args ...any) {
	verb := "Restored "
	if c.DryRun {
		verb = "Nothing has changed. Without --dry-run, this would restore "
	}
	c.Out.Say(verb+format, args...)
}

func unchanged(err error) error { return fmt.Errorf("%w\nNothing has changed.", err) }

// Explain adds advice to an error from reading b.
func Explain(b *archive.Backup, err error) error {
	if archive.IsProblem(err) {
		return fmt.Errorf("%s is %w; select another backup with --id, and add --until latest for any archived "+
			"writes that follow it", b.ID, err)
	}
	return err
}
