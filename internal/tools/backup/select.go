package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/backup/report"
	"sigrun/internal/tools/backup/restore"
	"sigrun/internal/tools/backup/store"
)

// Selection is the backups in a store that the user means.
type Selection struct {
	Store store.Store
	Name  string // "" for any
	ID    string // "" for any
	Out   report.Printer
	// Replaces says that the backup will replace data. Newest then fails where it would warn.
	Replaces bool
	TierDir  string // see restore.Loader
}

// find returns at least one backup, in the order of archive.List. One without a readable manifest matches any name.
func (s Selection) find(ctx context.Context) ([]*archive.Backup, error) {
	all, err := archive.List(ctx, s.Store)
	if err != nil {
		return nil, err
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("there is no backup in %s", s.Store)
	}
	found := slices.DeleteFunc(all, func(b *archive.Backup) bool {
		otherName := s.Name != "" && b.Name != "" && b.Name != s.Name
		return otherName || s.ID != "" && b.ID != s.ID
	})
	if len(found) == 0 {
		return nil, fmt.Errorf("no backup in %s has that name or ID", s.Store)
	}
	return found, nil
}

// finished is find without the unfinished ones.
func (s Selection) finished(ctx context.Context) ([]*archive.Backup, error) {
	found, err := s.find(ctx)
	found = slices.DeleteFunc(found, func(b *archive.Backup) bool { return b.Problem == archive.ErrUnfinished })
	if err == nil && len(found) == 0 {
		return nil, fmt.Errorf("found only unfinished backups in %s", s.Store)
	}
	return found, err
}

// Newest returns the latest finished backup, even if that is damaged: to fall back on older data is the user's
// decision. So is the choice between several sources.
func (s Selection) Newest(ctx context.Context) (*archive.Backup, error) {
	found, err := s.finished(ctx)
	if err != nil {
		return nil, err
	}
	newest := found[len(found)-1]
	var names []string
	for _, b := range found {
		if b.Name != "" {
			names = append(names, b.Name)
		} else if !b.Time.Before(newest.Time.Truncate(time.Second)) { // without a manifest, only its ID tells
			newest = b
		}
	}
	names = slices.Compact(names)
	if len(names) > 1 {
		return nil, fmt.Errorf("%s has backups of %s; choose with --name", s.Store, strings.Join(names, " and "))
	}
	if doubt := doubtAbout(newest, found); doubt != "" {
		if s.Replaces {
			return nil, fmt.Errorf("%s; choose with --id", doubt)
		}
		s.Out.Warn("%s; select another backup with --id", doubt)
	}
	return newest, nil
}

// doubtAbout says why the user may want another backup than newest, or returns "".
func doubtAbout(newest *archive.Backup, all []*archive.Backup) string {
	for _, b := range slices.Backward(all) {
		switch {
		case newest.Problem != nil || b.Problem != nil:
		case b.Time.After(newest.Time): // a clock was wrong, or somebody has merged two stores
			return fmt.Sprintf("%s has the highest sequence number, but %s has a later timestamp", newest.ID, b.ID)
		case b.Shrunk(newest):
			return fmt.Sprintf("the newest backup, %s, has only %s, while the earlier %s has %s",
				newest.ID, report.Keys(newest.Total().Keys), b.ID, report.Keys(b.Total().Keys))
		}
	}
	return ""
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
		fmt.Fprint(s.Out.Out, "\n", h.describe())
	}
	return err
}

// VerifyNewest loads the Newest backup into a scratch server, and replays the segments that follow it.
func (s Selection) VerifyNewest(ctx context.Context) error {
	b, err := s.Newest(ctx)
	if err != nil {
		return err
	}
	histories, err := s.histories(ctx, []*archive.Backup{b})
	if err != nil {
		return err
	}
	return s.verify(ctx, b, histories)
}

// VerifyAll is VerifyNewest for each finished backup that the user may read, and returns all failures.
func (s Selection) VerifyAll(ctx context.Context) error {
	found, err := s.finished(ctx)
	isReadable := func(b *archive.Backup) bool { return b.Problem != archive.ErrDenied }
	if err == nil && !slices.ContainsFunc(found, isReadable) {
		return fmt.Errorf("this user has no permission to read any backup in %s", s.Store)
	}
	if err != nil {
		return err
	}
	histories, err := s.histories(ctx, found)
	for _, b := range found {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if !isReadable(b) {
			s.Out.Warn("skipping %s, because it is %v", b.ID, b.Problem)
			continue
		}
		err = errors.Join(err, s.verify(ctx, b, histories))
	}
	return err
}

// Loader returns how the selected backups are loaded.
func (s Selection) Loader() restore.Loader { return restore.Loader{TierDir: s.TierDir, Out: s.Out} }
