package restore

import (
	"context"
	"errors"
	"fmt"
	"io"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/report"
)

// snapshot hands an RDB file to use. It may be called several times.
type snapshot func(use func(file io.Reader) error) error

// stageSnapshot writes an RDB file with the node's slots to path, and returns the number of its keys.
func (n node) stageSnapshot(ctx context.Context, from Source, path string) (keys int64, err error) {
	files := from.shardsWith(n.slots)
	first := files[0]
	isOneFile := len(files) == 1 && isWholeFile(from.Backup, first, n.slots)
	if isOneFile && n.RDBVersion == 0 && len(n.SkipTypes) == 0 {
		return from.Shards[first].Keys, n.writeSnapshot(path, func(use func(io.Reader) error) error {
			meter := n.Out.Meter("Restoring", report.Bytes, from.Shards[first].RDBSize)
			return from.Decode(ctx, first, func(file io.Reader) error { return use(io.TeeReader(file, meter)) })
		})
	}

	// Only a server reads all versions, and knows the type of each key.
	s, err := n.load(ctx, from.Backup, first, n.slots)
	if err != nil {
		return 0, err
	}
	defer s.close()
	for _, i := range files[1:] {
		if err := n.merge(ctx, s, from.Backup, i); err != nil {
			return 0, err
		}
	}
	s.leftOut.report(n.Out)
	if keys, err = s.countKeys(ctx); err != nil {
		return 0, err
	}
	if _, err := s.Do(ctx, "SAVE"); err != nil {
		return 0, err
	}
	return keys, n.writeSnapshot(path, func(use func(io.Reader) error) error {
		file, err := vfs.Open(s.files, s.snapshotPath())
		if err != nil {
			return err
		}
		defer file.Close()
		return use(file)
	})
}

// merge copies the node's slots from shard i of b into a scratch server.
func (n node) merge(ctx context.Context, into *scratch, b *archive.Backup, i int) error {
	source, err := n.load(ctx, b, i, n.slots)
	if err != nil {
		return err
	}
	defer source.close()
	into.leftOut.add(source.leftOut)
	info, err := into.Info(ctx, "default")
	if err != nil {
		return err
	}
	t := newTarget(&deployment.Primary{Conn: into.Conn, Info: info, Slots: hashslot.All()})
	if err := t.copyDefinitions(ctx, source, false); err != nil {
		return err
	}
	if err := t.copyKeys(ctx, source, n.Out.Meter("Merging", report.Keys, 0).Add); err != nil {
		return err
	}
	return t.checkComplete(ctx)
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
	unsupported, isUnsupported := errors.AsType[*rdb.UnsupportedError](err)
	_, isUnreadable := errors.AsType[*rdb.Error](err) // the converter cannot read the file, but the server may
	switch {
	case d.RDBVersion != 0 && isUnsupported:
		return describeUnsupported(unsupported)
	case d.RDBVersion != 0:
		return err
	case isUnsupported:
		d.Out.Say("The data has %s, so the file keeps the format of Valkey 9. For Redis, pass --rdb-version.",
			unsupported.What)
	case !isUnreadable && !errors.Is(err, rdb.ErrOtherVersion):
		return err
	}
	return write(func(w io.Writer, file io.Reader) error {
		_, err := io.Copy(w, file)
		return err
	})
}

func describeUnsupported(e *rdb.UnsupportedError) error {
	const advice = "choose another --rdb-version, or omit this data type with --skip-types"
	if e.Key == nil {
		return fmt.Errorf("%w; %s", e, advice)
	}
	return fmt.Errorf("%w (key %.100q); %s", e, e.Key, advice)
}
