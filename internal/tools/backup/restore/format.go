package restore

import (
	"context"
	"errors"
	"fmt"
	"io"

	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/backup/report"
)

// snapshot hands an RDB file to use. It may be called several times.
type snapshot func(use func(file io.Reader) error) error

// stageSnapshot writes the RDB file of the shard to path, and returns how many keys it has left out.
func (d Directory) stageSnapshot(ctx context.Context, b *archive.Backup, path string) (skipped int64, err error) {
	shard := d.Shard - 1
	if d.RDBVersion == 0 && len(d.SkipTypes) == 0 {
		return 0, d.writeSnapshot(path, func(use func(io.Reader) error) error {
			meter := d.Out.Meter("Restoring", report.Bytes, b.Shards[shard].RDBSize)
			return b.Decode(ctx, shard, func(file io.Reader) error { return use(io.TeeReader(file, meter)) })
		})
	}

	// Only a server reads all versions, and knows the type of each key.
	s, err := d.load(ctx, b, shard)
	if err != nil {
		return 0, err
	}
	defer s.close()
	if _, err := s.Do(ctx, "SAVE"); err != nil {
		return 0, err
	}
	return s.skipped, d.writeSnapshot(path, func(use func(io.Reader) error) error {
		file, err := vfs.Open(s.files, s.snapshotPath())
		if err != nil {
			return err
		}
		defer file.Close()
		return use(file)
	})
}

// writeSnapshot writes the version that the user has asked for. The default is the newest one that both Valkey and
// Redis read. If that would lose anything, the snapshot stays as it is.
func (d Directory) writeSnapshot(path string, read snapshot) error {
	write := func(convert func(io.Writer, io.Reader) error) error {
		return d.stage(path, func(w io.Writer) error {
			return read(func(file io.Reader) error { return convert(w, file) })
		})
	}

	err := write(func(w io.Writer, file io.Reader) error {
		if d.RDBVersion == 0 {
			return rdb.ConvertExactly(w, file, rdb.VersionRedis72)
		}
		return rdb.Convert(w, file, d.RDBVersion)
	})
	unfit, isUnfit := errors.AsType[*rdb.UnfitError](err)
	_, isUnreadable := errors.AsType[*rdb.Error](err) // by the conversion; the server will judge for itself
	switch {
	case d.RDBVersion != 0 && isUnfit:
		return describeUnfit(unfit)
	case d.RDBVersion != 0:
		return err
	case isUnfit:
		d.Out.Say("The data has %s, so the file keeps the format of Valkey 9. For Redis, pass --rdb-version.",
			unfit.What)
	case !isUnreadable && !errors.Is(err, rdb.ErrOtherVersion):
		return err
	}
	return write(func(w io.Writer, file io.Reader) error {
		_, err := io.Copy(w, file)
		return err
	})
}

func describeUnfit(e *rdb.UnfitError) error {
	const advice = "choose another --rdb-version, or omit this data type with --skip-types"
	if e.Key == nil {
		return fmt.Errorf("%w; %s", e, advice)
	}
	return fmt.Errorf("%w (key %.100q); %s", e, e.Key, advice)
}
