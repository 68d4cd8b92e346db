package archive

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/zstd"

	"sigrun/internal/sys/vfs"
)

// Check reads all files, and compares them with their checksums. It writes a copy of their bytes to progress, and
// needs no key.
func (b *Backup) Check(ctx context.Context, progress io.Writer) error {
	if b.Problem != nil {
		return b.Problem
	}
	for i := range b.Shards {
		err := b.read(ctx, i, func(file io.Reader) error {
			_, err := io.Copy(progress, file)
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// IsGone reports whether the store answers that it no longer has the backup.
func (b *Backup) IsGone(ctx context.Context) bool {
	f, err := b.store.Open(ctx, b.manifestPath())
	if err == nil {
		f.Close()
	}
	return errors.Is(err, vfs.ErrNotExist)
}

// Extract writes the RDB file of shard i, counted from 0, to w. What it has written counts only if it succeeds.
func (b *Backup) Extract(ctx context.Context, i int, w io.Writer) error {
	return b.Decode(ctx, i, func(file io.Reader) error {
		_, err := io.Copy(w, file)
		return err
	})
}

// Decode hands the RDB file of shard i, counted from 0, to use. What use has read counts only if Decode succeeds.
func (b *Backup) Decode(ctx context.Context, i int, use func(file io.Reader) error) error {
	return b.read(ctx, i, func(file io.Reader) error {
		compressed, err := b.store.decrypt(b.shardPath(i), file)
		if err != nil {
			return err
		}
		decoder, err := zstd.NewReader(compressed, zstd.WithDecoderConcurrency(1))
		if err != nil {
			return err
		}
		defer decoder.Close()
		return use(decoder)
	})
}

// read hands the file of shard i to use. It reads to the end even if use fails, because only the checksum can tell
// damage from other failures.
func (b *Backup) read(ctx context.Context, i int, use func(file io.Reader) error) error {
	f, err := b.store.Open(ctx, b.shardPath(i))
	if errors.Is(err, vfs.ErrNotExist) {
		return b.damaged(i, "is missing")
	}
	if err != nil {
		return err
	}
	defer f.Close()

	hash := sha256.New()
	file := io.TeeReader(&stickyReader{ctx: ctx, from: f}, hash)
	failure := use(file)
	if _, err := io.Copy(io.Discard, file); err != nil {
		return fmt.Errorf("cannot read %s: %w", b.shardPath(i), err)
	}
	if hex.EncodeToString(hash.Sum(nil)) != b.Shards[i].SHA256 {
		return b.damaged(i, "does not match its checksum")
	}
	return failure
}

// readAll returns the content of a small file.
func (s Store) readAll(ctx context.Context, name string) ([]byte, error) {
	f, err := s.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(&stickyReader{ctx: ctx, from: f})
}

// stickyReader repeats its first error, which may be the end of ctx.
type stickyReader struct {
	ctx  context.Context
	from io.Reader
	err  error
}

// Read implements io.Reader.
func (r *stickyReader) Read(p []byte) (n int, err error) {
	r.err = cmp.Or(r.err, context.Cause(r.ctx))
	if r.err == nil {
		n, r.err = r.from.Read(p)
	}
	return n, r.err
}
