package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"

	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/backup/store"
)

// maxManifest is more bytes than the manifest of any cluster has.
const maxManifest = 64 << 20

// Backup is one backup in a store, or what is left of one.
type Backup struct {
	ID string
	// Manifest has only the Time if its file is missing or unreadable.
	Manifest
	// Problem is ErrUnfinished, ErrDamaged, ErrNewer, ErrDenied or nil. It goes by the manifest and the sizes of the
	// files.
	Problem error

	store Store
	files []store.File
}

// List returns all backups in order of their names, and those of one name from the oldest to the newest.
func List(ctx context.Context, s Store) (backups []*Backup, err error) {
	files, err := s.List(ctx, IsID)
	if err != nil {
		return nil, err
	}
	byID := map[string][]store.File{}
	for _, f := range files {
		if f.Denied || isOurs(path.Base(f.Name)) {
			id := path.Dir(f.Name)
			byID[id] = append(byID[id], f)
		}
	}
	for id, files := range byID {
		b := &Backup{ID: id, Manifest: Manifest{Time: idTime(id)}, store: s, files: files}
		b.Problem = b.inspect(ctx)
		if b.Problem != nil && !IsProblem(b.Problem) {
			return nil, b.Problem
		}
		backups = append(backups, b)
	}
	slices.SortFunc(backups, compare)
	return backups, nil
}

// Named returns the backups with a name, in a new slice.
func Named(backups []*Backup, name string) []*Backup {
	return slices.DeleteFunc(slices.Clone(backups), func(b *Backup) bool { return b.Name != name })
}

// Whole returns the backups that are not the base of a single shard, in a new slice.
func Whole(backups []*Backup) []*Backup {
	return slices.DeleteFunc(slices.Clone(backups), (*Backup).IsPartial)
}

// IsProblem reports whether err means that a backup is unusable, rather than that the store has failed.
func IsProblem(err error) bool {
	problems := []error{ErrUnfinished, ErrDamaged, ErrNewer, ErrDenied}
	return slices.ContainsFunc(problems, func(problem error) bool { return errors.Is(err, problem) })
}

// compare is a total order, so that runs which prune at the same time agree on the newest backup.
func compare(a, b *Backup) int {
	return cmp.Or(
		cmp.Compare(a.Name, b.Name),
		cmp.Compare(a.Sequence, b.Sequence),
		a.Time.Compare(b.Time),
		cmp.Compare(a.ID, b.ID),
	)
}

// inspect reads the manifest, and compares it with the list of files.
func (b *Backup) inspect(ctx context.Context) error {
	sizes := map[string]int64{}
	for _, f := range b.files {
		if f.Denied {
			return ErrDenied
		}
		sizes[f.Name] = f.Size
	}
	if _, listed := sizes[b.manifestPath()]; !listed {
		return ErrUnfinished
	}
	manifest, err := b.readManifest(ctx)
	if err != nil {
		return err
	}
	b.Manifest = manifest
	for i, shard := range b.Shards {
		if size := sizes[b.shardPath(i)]; size != shard.Size {
			return b.damaged(i, fmt.Sprintf("has %d bytes instead of %d", size, shard.Size))
		}
	}
	if i := slices.IndexFunc(b.files, func(f store.File) bool { return f.Cold }); i >= 0 {
		f, err := b.store.Open(ctx, b.files[i].Name)
		if err != nil {
			return unlessGone(err)
		}
		f.Close()
	}
	return nil
}

// Open is that of the store, except that a file which this user cannot get is a problem of its backup alone.
func (s Store) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	f, err := s.Store.Open(ctx, name)
	if errors.Is(err, vfs.ErrPermission) {
		err = fmt.Errorf("%w: %w", ErrDenied, err)
	}
	return f, err
}

// unlessGone returns ErrUnfinished if a listed file is missing, because another run is removing the backup then.
func unlessGone(err error) error {
	if errors.Is(err, vfs.ErrNotExist) {
		return ErrUnfinished
	}
	return err
}

func (b *Backup) readManifest(ctx context.Context) (Manifest, error) {
	f, err := b.store.Open(ctx, b.manifestPath())
	if err != nil {
		return Manifest{}, unlessGone(err)
	}
	defer f.Close()
	content, err := io.ReadAll(io.LimitReader(f, maxManifest))
	if err != nil {
		return Manifest{}, err
	}
	return decodeManifest(content)
}

func (b *Backup) manifestPath() string { return b.ID + "/" + manifestFile }

func (b *Backup) shardPath(i int) string {
	name := b.ID + "/" + fmt.Sprintf(shardFile, i+1)
	if b.Encrypted {
		name += encryptedSuffix
	}
	return name
}

func (b *Backup) damaged(shard int, how string) error {
	return fmt.Errorf("%w: %s %s", ErrDamaged, path.Base(b.shardPath(shard)), how)
}
