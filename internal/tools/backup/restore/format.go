package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/quorum/shards"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/shared/dataset"
	"sigrun/internal/tools/shared/report"
)

// snapshot hands an RDB file to use. It may be called several times.
type snapshot func(use func(file io.Reader) error) error

// stageSnapshot writes an RDB file with the node's parts to path.
func (n *node) stageSnapshot(ctx context.Context, path string) (tally, error) {
	first := n.parts[0]
	if len(n.parts) == 1 && isWholeFile(first) && n.RDBVersion == 0 && len(n.SkipTypes) == 0 {
		err := n.writeSnapshot(path, func(use func(io.Reader) error) error {
			meter := n.Out.Meter("Restoring", report.Bytes, first.Snapshot().RDBSize)
			return first.Base.Decode(ctx, first.Shard, func(file io.Reader) error {
				return use(io.TeeReader(file, meter))
			})
		})
		return tally{keys: first.Snapshot().Keys}, Explain(first.Base, err)
	}

	// Only a server reads all versions, and knows the type of each key.
	s, err := n.load(ctx, first)
	if err != nil {
		return tally{}, err
	}
	defer s.close()
	for _, p := range n.parts[1:] {
		if err := n.merge(ctx, s, p); err != nil {
			return tally{}, err
		}
	}
	if slots := n.slots(); slots.Len() < hashslot.Slots { // a group that replaces a lost shard checks them
		s.server.Persist().SetShardRecord((&shards.Record{Slots: *slots}).Encode)
	}
	if _, err := s.Do(ctx, "SAVE"); err != nil {
		return tally{}, err
	}
	return s.tally, n.writeSnapshot(path, fileAt(s.files, s.snapshotPath()))
}

func fileAt(files vfs.FS, path string) snapshot {
	return func(use func(io.Reader) error) error {
		file, err := vfs.Open(files, path)
		if err != nil {
			return err
		}
		defer file.Close()
		return use(file)
	}
}

// merge copies another part into a scratch server.
func (n *node) merge(ctx context.Context, into *scratch, p *archive.Part) error {
	source, err := n.load(ctx, p)
	if err != nil {
		return err
	}
	defer source.close()
	into.add(source.tally)
	t, err := into.asTarget(ctx, hashslot.All())
	if err != nil {
		return err
	}
	if err := t.copyDefinitions(ctx, source, false); err != nil {
		return err
	}
	meter := n.Out.Meter("Merging", report.Keys, 0)
	return cmp.Or(t.copyKeys(ctx, source, meter.Add), t.checkComplete(ctx, dataset.Selection{}))
}

// writeSnapshot writes the version that the user has asked for. The default is the newest one that both Valkey and
// Redis read. If that would lose anything, the snapshot stays as it is.
func (d Directory) writeSnapshot(path string, read snapshot) error {
	err := d.stage(path, read, func(w io.Writer, file io.Reader) error {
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
	return d.stage(path, read, copyFile)
}

func copyFile(w io.Writer, file io.Reader) error {
	_, err := io.Copy(w, file)
	return err
}

func describeUnsupported(e *rdb.UnsupportedError) error {
	const advice = "choose another --rdb-version, or omit this data type with --skip-types"
	if e.Key == nil {
		return fmt.Errorf("%w; %s", e, advice)
	}
	return fmt.Errorf("%w (key %.100q); %s", e, e.Key, advice)
}
