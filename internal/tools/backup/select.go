package backup

import (
	"context"
	"fmt"
	"slices"
	"text/tabwriter"
	"time"

	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/backup/restore"
	"sigrun/internal/tools/shared/report"
)

// Selection identifies the backups in a store that the user has asked for.
type Selection struct {
	Store archive.Store
	Name  string // "" for any
	ID    string // "" for any
	Out   report.Printer
	// Replaces says that the backup will replace data. A doubt about the newest backup is then an error.
	Replaces bool
	TierDir  string // see restore.Loader
}

// find returns at least one backup, in the order of archive.List. One without a readable manifest matches any name.
// With an ID, find returns all backups of that backup's source.
func (s Selection) find(ctx context.Context) ([]*archive.Backup, error) {
	all, err := archive.List(ctx, s.Store)
	if err != nil {
		return nil, err
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("there is no backup in %s", s.Store)
	}
	found := slices.DeleteFunc(all, func(b *archive.Backup) bool {
		return s.Name != "" && b.Name != "" && b.Name != s.Name
	})
	chosen := s.chosen(found)
	if len(found) == 0 || s.ID != "" && chosen == nil {
		return nil, fmt.Errorf("no backup in %s has that name or ID", s.Store)
	}
	if chosen != nil {
		return archive.Named(found, chosen.Name), restore.Explain(chosen, chosen.Problem)
	}
	return found, nil
}

// chosen returns the backup with the selection's ID, or nil.
func (s Selection) chosen(backups []*archive.Backup) *archive.Backup {
	if i := slices.IndexFunc(backups, func(b *archive.Backup) bool { return b.ID == s.ID }); i >= 0 {
		return backups[i]
	}
	return nil
}

// finished returns the selected backups that are finished, or an error if there are none.
func (s Selection) finished(ctx context.Context) ([]*archive.Backup, error) {
	found, err := s.find(ctx)
	found = slices.DeleteFunc(found, func(b *archive.Backup) bool { return b.Problem == archive.ErrUnfinished })
	if err == nil && len(found) == 0 {
		return nil, fmt.Errorf("found only unfinished backups in %s", s.Store)
	}
	return found, err
}

// List prints a table. It reads only the manifests, and the names of the segments.
func (s Selection) List(ctx context.Context) error {
	found, err := s.find(ctx)
	if err != nil {
		return err
	}
	table := tabwriter.NewWriter(s.Out.Out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "ID\tNAME\tTIME (UTC)\tSHARDS\tKEYS\tSIZE\tSTATE")
	for _, b := range found {
		name, content, state := "-", "-\t-\t-", "complete"
		if b.Name != "" {
			name = b.Name
			content = fmt.Sprintf("%d\t%d\t%s", len(b.Shards), b.Total().Keys, report.Bytes(b.Total().Size))
		}
		if b.IsPartial() {
			state = fmt.Sprintf("only shard %d", b.Number(0))
		}
		if b.Encrypted {
			state += ", encrypted"
		}
		if b.Problem != nil {
			state = b.Problem.Error()
		}
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\n", b.ID, name, b.Time.Format(time.DateTime), content, state)
	}
	if err := table.Flush(); err != nil {
		return err
	}
	histories, err := s.histories(ctx, found)
	for _, h := range histories {
		if len(h.streams) > 0 {
			fmt.Fprint(s.Out.Out, "\n", h.describe())
		}
	}
	return err
}

// Loader returns how the selected backups are loaded.
func (s Selection) Loader() restore.Loader { return restore.Loader{TierDir: s.TierDir, Out: s.Out} }
