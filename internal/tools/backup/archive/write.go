package archive

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/klauspost/compress/zstd"

	"sigrun/internal/tools/backup/store"
)

// abortTimeout bounds the cleaning up after a failure.
const abortTimeout = 10 * time.Second

// Begin returns the next backup of a name, and writes nothing yet. The caller sets Shards, calls WriteShard for each,
// and then Commit. After a failure it calls Abort.
func Begin(ctx context.Context, s Store, name string, now time.Time) (*Backup, error) {
	others, err := List(ctx, s)
	if err != nil {
		return nil, err
	}
	if err := s.CheckEncryption(others, name); err != nil {
		return nil, err
	}
	b := &Backup{ID: newID(now), store: s}
	b.Manifest = Manifest{Name: name, Sequence: 1, Time: now.UTC(), Encrypted: s.encrypts()}
	if earlier := Named(others, name); len(earlier) > 0 {
		b.Sequence = earlier[len(earlier)-1].Sequence + 1
	}
	// A manifest that cannot be read today may hide any number so far. None of them is as high as the time.
	if slices.ContainsFunc(Named(others, ""), func(o *Backup) bool { return errors.Is(o.Problem, ErrDenied) }) {
		b.Sequence = max(b.Sequence, now.UnixMilli())
	}
	return b, nil
}

// WriteShard stores the RDB file that write produces, and sets the sizes and the checksum of shard i. Different shards
// may be written at the same time.
func (b *Backup) WriteShard(ctx context.Context, i int, write func(rdb io.Writer) error) error {
	return b.store.Put(ctx, b.shardPath(i), func(w io.Writer) error {
		hash := sha256.New()
		file := &countingWriter{to: io.MultiWriter(w, hash)}
		compressed, err := b.store.encrypt(file)
		if err != nil {
			return err
		}
		encoder, err := zstd.NewWriter(compressed, zstd.WithEncoderConcurrency(1))
		if err != nil {
			return err
		}
		rdb := &countingWriter{to: encoder}
		if err := write(rdb); err != nil {
			return cmp.Or(file.err, err) // write may misreport a full disk as a bad snapshot
		}
		err = cmp.Or(encoder.Close(), compressed.Close())
		shard := &b.Shards[i]
		shard.RDBSize, shard.Size = rdb.written, file.written
		shard.SHA256 = hex.EncodeToString(hash.Sum(nil))
		return err
	})
}

// Commit reads the shards back, as Check does, and then writes the manifest.
func (b *Backup) Commit(ctx context.Context, progress io.Writer) error {
	if err := b.Check(ctx, progress); err != nil {
		return fmt.Errorf("verifying the new backup: %w", err)
	}
	content, err := b.encode()
	if err != nil {
		return err
	}
	return b.store.Put(ctx, b.manifestPath(), func(w io.Writer) error {
		_, err := w.Write(content)
		return err
	})
}

// Abort removes what a failed backup has written, even if ctx has ended. What it cannot remove is left to Prune.
//
// A Commit that fails may have stored the manifest all the same. Such a backup is whole and stays, because another run
// may have pruned in its favor.
func (b *Backup) Abort(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTimeout)
	defer cancel()
	if _, err := b.readManifest(ctx); err != ErrUnfinished {
		return
	}
	for i := range b.Shards {
		_ = b.store.Remove(ctx, store.File{Name: b.shardPath(i)})
	}
}

// countingWriter counts bytes, and remembers its first error.
type countingWriter struct {
	to      io.Writer
	written int64
	err     error
}

// Write implements io.Writer.
func (w *countingWriter) Write(p []byte) (int, error) {
	n, err := w.to.Write(p)
	w.written += int64(n)
	w.err = cmp.Or(w.err, err)
	return n, err
}
