package restore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"sigrun/internal/base/rng"
	"sigrun/internal/cluster/nodesconf"
	"sigrun/internal/cluster/wire"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/backup/report"
)

const (
	nodesFile    = "nodes.conf"
	asideFolder  = "before-restore" // takes the data that is replaced
	stagedSuffix = ".restoring"     // of a new file, until the old data is out of the way
)

// Directory restores into the data directory of a server that is not running. It writes an RDB file, which Sigrun loads
// with or without appendonly, and as the founder of a quorum group. A cluster shard also gets a nodes.conf.
type Directory struct {
	FS       vfs.FS
	Path     string
	FileName string // the server's dbfilename
	// Shard is the number of the one to restore. With 0, several shards go to the folders shard-N below Path.
	Shard   int
	Replace bool // move existing data aside
	// RDBVersion is one that the setting rdb-version takes. 0 is the newest that both Valkey and Redis read, if the
	// data allows that, and otherwise the backup's own.
	RDBVersion int
	Loader
}

// Restore fills the directory from b, and creates it if necessary. It deletes no data.
func (d Directory) Restore(ctx context.Context, b *archive.Backup) error {
	all := d.split(b)
	if b.Problem == nil && len(all) == 0 {
		return fmt.Errorf("--shard is out of range: %s has no shard %d, and its last shard is number %d",
			b.ID, d.Shard, b.Number(len(b.Shards)-1))
	}
	for _, one := range all {
		if _, err := one.admit(); err != nil {
			return err
		}
	}
	if err := check(ctx, b, d.Out); err != nil {
		return err
	}
	for _, one := range all {
		if err := one.fill(ctx, b); err != nil {
			return err
		}
	}
	switch {
	case len(b.Shards) <= 1:
	case b.Shards[0].Number != 0:
		d.Out.Say("A shard's file can replace that shard if it is lost. To restore the whole cluster, use --target.")
	default:
		d.Out.Say("Start a server with cluster-enabled yes for each of the %d shards, and join them with CLUSTER MEET.",
			len(b.Shards))
	}
	return nil
}

// split returns a Directory for each shard to restore. In these, Shard counts the shards of b from 1.
func (d Directory) split(b *archive.Backup) (all []Directory) {
	for i := range b.Shards {
		one := d
		one.Shard = i + 1
		if d.Shard == 0 && len(b.Shards) > 1 {
			one.Path = d.join(fmt.Sprintf("shard-%d", b.Number(i)))
		}
		if d.Shard == 0 || d.Shard == b.Number(i) {
			all = append(all, one)
		}
	}
	return all
}

func (d Directory) join(name string) string { return filepath.Join(d.Path, name) }

// admit checks that the directory may be filled, and returns what it holds.
func (d Directory) admit() (found survey, err error) {
	found, err = d.survey()
	switch {
	case err != nil:
	case found.inUse:
		err = fmt.Errorf("a server is running in %s; stop it, or restore into it with --target", d.Path)
	case len(found.data) > 0 && !d.Replace:
		err = fmt.Errorf("%s already contains data (%s); pass --replace to move the existing files aside",
			d.Path, strings.Join(found.data, ", "))
	}
	return found, err
}

// loneNode returns the nodes.conf of a new primary with a shard's slots. It knows no other node, so that a restored
// copy never contacts the cluster that it came from.
func loneNode(shard archive.Shard, epoch uint64) []byte {
	const idDigits = 40
	file := nodesconf.File{CurrentEpoch: epoch, Nodes: []nodesconf.Node{{
		ID: rng.Hex(idDigits), ShardID: rng.Hex(idDigits), Flags: wire.Myself | wire.Primary,
		Epoch: epoch, Connected: true, Slots: shard.SlotSet(),
	}}}
	return file.Format()
}

// fill writes the new files in full before it moves the old ones.
func (d Directory) fill(ctx context.Context, b *archive.Backup) error {
	if err := vfs.MkdirDurable(d.FS, d.Path, 0o750); err != nil {
		return err
	}
	stagedSnapshot, stagedNodes := d.join(d.FileName+stagedSuffix), d.join(nodesFile+stagedSuffix)
	defer d.FS.Remove(stagedSnapshot) // after a failure
	skipped, err := d.stageSnapshot(ctx, b, stagedSnapshot)
	if err != nil {
		return err
	}
	moves := []move{{stagedSnapshot, d.join(d.FileName)}}

	// nodes.conf comes last, so that after a crash no node claims slots whose keys it lacks.
	shard := b.Shards[d.Shard-1]
	if shard.Slots != nil && shard.Number == 0 {
		defer d.FS.Remove(stagedNodes)
		err := d.stage(stagedNodes, func(w io.Writer) error {
			_, err := w.Write(loneNode(shard, uint64(d.Shard)))
			return err
		})
		if err != nil {
			return err
		}
		moves = append(moves, move{stagedNodes, d.join(nodesFile)})
	}

	if err := d.install(moves); err != nil {
		return err
	}
	d.Out.Say("Restored %s from %s into %s.", report.Keys(shard.Keys-skipped), b.ID, d.Path)
	reportSkipped(skipped, d.Out)
	if nodes := d.nodesBelow(); len(nodes) > 0 {
		d.Out.Warn("the nodes in %s will not load the restored file; pass a node's own directory to --dir, "+
			"or restore with --target",
			strings.Join(nodes, ", "))
	}
	return nil
}

// stage writes a file in full, or not at all.
func (d Directory) stage(path string, write func(io.Writer) error) error {
	return vfs.ReplaceFile(d.FS, path, path+".tmp", 0o644, write)
}

// install moves the old data aside, and then the staged files into place.
func (d Directory) install(staged []move) error {
	old, err := d.admit() // again, because the download may have taken long
	if err != nil {
		return err
	}
	if len(old.data) == 0 {
		return d.moveAll(staged)
	}
	aside, err := vfs.FreeName(d.FS, d.join(asideFolder))
	if err != nil {
		return err
	}
	defer d.FS.Remove(aside) // if it stays empty
	if err := vfs.MkdirDurable(d.FS, aside, 0o750); err != nil {
		return err
	}
	var moves []move
	for _, name := range old.data {
		moves = append(moves, move{d.join(name), filepath.Join(aside, name)})
	}
	if err := d.moveAll(append(moves, staged...)); err != nil {
		return err
	}
	d.Out.Say("Moved the old data to %s. Delete that directory when you no longer need it.", aside)
	d.warnOfPitfalls(old)
	return nil
}

// warnOfPitfalls says why the server that has written the old data may not load the new.
func (d Directory) warnOfPitfalls(old survey) {
	if slices.Contains(old.data, "quorum") {
		d.Out.Warn("this directory belonged to a quorum group member, which must be the first in quorum-members; " +
			"on every other member, move the quorum directory and all RDB files out of the data directory, " +
			"or the old data will return")
	}
	if slices.Contains(old.data, d.FileName) {
		return
	}
	for _, name := range old.snapshots {
		d.Out.Warn("if the server's dbfilename is %s, rename %s to %[1]s, or the server will start empty",
			name, d.FileName)
	}
}

type move struct{ from, to string }

// moveAll makes the moves durable one by one. After a failure it takes them back.
func (d Directory) moveAll(moves []move) error {
	for i, m := range moves {
		if err := d.FS.Rename(m.from, m.to); err != nil {
			return errors.Join(err, d.moveBack(moves[:i]))
		}
		if err := d.FS.SyncDir(filepath.Dir(m.to)); err != nil {
			return errors.Join(err, d.moveBack(moves[:i+1]))
		}
	}
	return nil
}

func (d Directory) moveBack(moves []move) error {
	for _, m := range slices.Backward(moves) {
		if err := d.FS.Rename(m.to, m.from); err != nil {
			return err
		}
	}
	return nil
}
