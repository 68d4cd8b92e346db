package backup

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/backup/restore"
	"sigrun/internal/tools/backup/store"
	"sigrun/internal/tools/shared/report"
)

// The defaults of --timeout and --max-pause.
const (
	DefaultTimeout  = time.Minute
	DefaultMaxPause = 3 * time.Second
)

// Store is a place for backups, with the keys for its encrypted files.
type Store = archive.Store

// OpenStore returns the store at a directory or an s3:// URL. The store's name is valid in any working directory.
func OpenStore(location string) (*Store, error) {
	s, err := store.New(location, store.S3Options{Timeout: DefaultTimeout})
	if folder, ok := s.(store.Folder); ok {
		folder.Path, err = filepath.Abs(folder.Path)
		s = folder
	}
	return &Store{Store: s}, err
}

// Selection identifies the backups in a store that the user has asked for.
type Selection struct {
	Store   archive.Store
	Name    string // "" for any
	ID      string // "" for any
	Out     report.Printer
	TierDir string // see restore.Loader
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

// Row describes a backup. Without a readable manifest, it has only ID, Time and Problem.
type Row struct {
	ID        string `json:"id"`
	Name      string `json:"name"` // the source's
	Time      int64  `json:"time"` // Unix seconds
	Shards    int    `json:"shards"`
	OnlyShard int    `json:"only_shard,omitempty"` // for a backup of one shard of a cluster
	Keys      int64  `json:"keys"`
	Size      int64  `json:"size"` // bytes, compressed
	Encrypted bool   `json:"encrypted"`
	Problem   string `json:"problem"` // why it cannot be restored, or ""
}

func rowOf(b *archive.Backup) Row {
	row := Row{ID: b.ID, Name: b.Name, Time: b.Time.Unix(), Shards: len(b.Shards), Encrypted: b.Encrypted}
	row.Keys, row.Size = b.Total().Keys, b.Total().Size
	if b.IsPartial() {
		row.OnlyShard = b.Number(0)
	}
	if b.Problem != nil {
		row.Problem = b.Problem.Error()
	}
	return row
}

// Rows describes the backups in a store, without those of single shards. The newest comes first.
func Rows(ctx context.Context, s Store) (rows []Row, err error) {
	all, err := archive.List(ctx, s)
	slices.SortStableFunc(all, func(a, b *archive.Backup) int { return b.Time.Compare(a.Time) })
	for _, b := range archive.Whole(all) {
		rows = append(rows, rowOf(b))
	}
	return rows, err
}

// cells returns the line of a table, with tabs.
func (r Row) cells() string {
	content, state := "-\t-\t-", "complete"
	if r.Name != "" {
		content = fmt.Sprintf("%d\t%d\t%s", r.Shards, r.Keys, report.Bytes(r.Size))
	}
	if r.OnlyShard > 0 {
		state = fmt.Sprintf("only shard %d", r.OnlyShard)
	}
	if r.Encrypted {
		state += ", encrypted"
	}
	taken := time.Unix(r.Time, 0).UTC().Format(time.DateTime)
	return strings.Join([]string{r.ID, cmp.Or(r.Name, "-"), taken, content, cmp.Or(r.Problem, state)}, "\t")
}

// List prints a table. It reads only the manifests, and the names of the segments.
func (s Selection) List(ctx context.Context) error {
	found, err := s.find(ctx)
	if err != nil {
		return err
	}
	table, flush := s.Out.Table("ID\tNAME\tTIME (UTC)\tSHARDS\tKEYS\tSIZE\tSTATE")
	for _, b := range found {
		table.Result("backup", rowOf(b), "%s", rowOf(b).cells())
	}
	if err := flush(); err != nil {
		return err
	}
	histories, err := s.histories(ctx, found)
	for _, h := range histories {
		if len(h.streams) > 0 {
			text := strings.TrimSpace(h.describe())
			s.Out.Result("message", text, "\n%s", text)
		}
	}
	return err
}

// CheckFiles compares the files of the backup with the selection's ID with their checksums. It loads no data.
func (s Selection) CheckFiles(ctx context.Context) error {
	found, err := s.find(ctx)
	if err != nil {
		return err
	}
	b := s.chosen(found)
	return b.Check(ctx, s.Out.Meter("Reading", report.Bytes, b.Total().Size))
}

// Loader returns how the selected backups are loaded.
func (s Selection) Loader() restore.Loader { return restore.Loader{TierDir: s.TierDir, Out: s.Out} }
