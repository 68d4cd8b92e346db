package restore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/base/rng"
	"sigrun/internal/cluster/nodesconf"
	"sigrun/internal/cluster/wire"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/report"
)

const (
	nodesFile     = "nodes.conf"
	oldDataFolder = "before-restore" // replaced data is moved here
	stagedSuffix  = ".restoring"     // marks a new file until the old data has been moved
)

// Directory restores into the data directory of a server that is not running. It writes an RDB file, which Sigrun loads
// with or without appendonly, and as the founder of a quorum group. A cluster shard also gets a nodes.conf.
//
// Selected slots go into one file. Otherwise the shards of a cluster go to the folders shard-N below Path.
type Directory struct {
	FS       vfs.FS
	Path     string
	FileName string // the server's dbfilename
	Replace  bool   // move existing data aside
	// RDBVersion is the RDB version to write, as in the rdb-version setting. 0 means the newest version that both
	// Valkey and Redis read, if the data allows it, and otherwise the backup's own.
	RDBVersion int
	Loader
}

// node is the directory of one server, with the slots that it gets.
type node struct {
	Directory
	slots *hashslot.SlotSet
}

// Restore fills the directory, and creates it if necessary. It deletes no data.
func (d Directory) Restore(ctx context.Context, from Source) error {
	nodes := d.split(from)
	for _, n := range nodes {
		if _, err := n.admit(); err != nil {
			return err
		}
	}
	if err := from.check(ctx, d.Out); err != nil {
		return err
	}
	var total int64
	for _, n := range nodes {
		keys, err := n.fill(ctx, from)
		if err != nil {
			return err
		}
		total += keys
		if len(nodes) > 1 {
			d.Out.Say("%s has %s in %s.", n.Path, report.Keys(keys), deployment.DescribeSlots(n.slots))
		}
	}
	switch {
	case len(nodes) == 1:
	case from.Shards[0].Number != 0:
		d.Out.Say("A shard's file can replace that shard if it is lost. To restore the whole cluster, use --target.")
	default:
		d.Out.Say("Start a server with cluster-enabled yes for each of the %d shards, and join them with CLUSTER MEET.",
			len(nodes))
	}
	d.Out.Say("Restored %s from %s into %s: %s.", report.Keys(total), from.ID, d.Path, from.Coverage())
	return nil
}

func (d Directory) split(from Source) (nodes []node) {
	byShard := map[int]*hashslot.SlotSet{}
	for _, i := range from.shardsWith(hashslot.All()) {
		slots := from.Shards[i].SlotSet()
		if others := byShard[from.Number(i)]; others != nil { // slots in transit have a file of their own
			slots = slots.Union(others)
		}
		byShard[from.Number(i)] = slots
	}
	if from.Selected != nil || len(byShard) == 1 {
		return []node{{d, from.wanted()}}
	}
	for _, number := range slices.Sorted(maps.Keys(byShard)) {
		n := node{d, byShard[number]}
		n.Path = d.join(fmt.Sprintf("shard-%d", number))
		nodes = append(nodes, n)
	}
	return nodes
}

func (d Directory) join(name string) string { return filepath.Join(d.Path, name) }

// admit checks that the directory may be filled, and returns what it holds.
func (d Directory) admit() (found dirContents, err error) {
	found, err = d.inspect()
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

// loneNode returns the nodes.conf of a new primary with some slots. It knows no other node, so that a restored
// copy never contacts the cluster that it came from.
func loneNode(slots *hashslot.SlotSet, epoch uint64) []byte {
	const idDigits = 40
	file := nodesconf.File{CurrentEpoch: epoch, Nodes: []nodesconf.Node{{
		ID: rng.Hex(idDigits), ShardID: rng.Hex(idDigits), Flags: wire.Myself | wire.Primary,
		Epoch: epoch, Connected: true, Slots: slots,
	}}}
	return file.Format()
}

// fill writes the new files in full before it moves the old ones. It returns the number of keys.
func (n node) fill(ctx context.Context, from Source) (int64, error) {
	if err := vfs.MkdirDurable(n.FS, n.Path, 0o700); err != nil {
		return 0, err
	}
	stagedSnapshot, stagedNodes := n.join(n.FileName+stagedSuffix), n.join(nodesFile+stagedSuffix)
	defer n.FS.Remove(stagedSnapshot) // cleans up after a failure
	keys, err := n.stageSnapshot(ctx, from, stagedSnapshot)
	if err != nil {
		return 0, err
	}
	moves := []move{{stagedSnapshot, n.join(n.FileName)}}

	// nodes.conf comes last, so that after a crash no node claims slots whose keys it lacks.
	first := from.shardsWith(n.slots)[0]
	if shard := from.Shards[first]; shard.Slots != nil && shard.Number == 0 {
		defer n.FS.Remove(stagedNodes)
		err := n.stage(stagedNodes, func(w io.Writer) error {
			_, err := w.Write(loneNode(n.slots, uint64(from.Number(first))))
			return err
		})
		if err != nil {
			return 0, err
		}
		moves = append(moves, move{stagedNodes, n.join(nodesFile)})
	}

	if err := n.install(moves); err != nil {
		return 0, err
	}
	if below := n.nodesBelow(); len(below) > 0 {
		n.Out.Warn("the nodes in %s will not load the restored file; pass a node's own directory to --dir, "+
			"or restore with --target",
			strings.Join(below, ", "))
	}
	return keys, nil
}

// stage writes a file in full, or not at all. The file is private, so it must belong to the user of the server.
func (d Directory) stage(path string, write func(io.Writer) error) error {
	dir, err := d.FS.Stat(d.Path)
	if err != nil {
		return err
	}
	// That user could put a link under a name that can be guessed, and so get any file from root.
	temp := path + ".tmp-" + rng.Hex(16)
	defer d.FS.Remove(temp) // no later attempt would replace it
	return vfs.ReplaceFile(d.FS, path, temp, 0o600, func(w io.Writer) error {
		if err := vfs.HandOver(w, dir); err != nil {
			return err
		}
		return write(w)
	})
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
	oldDataDir, err := vfs.FreeName(d.FS, d.join(oldDataFolder))
	if err != nil {
		return err
	}
	defer d.FS.Remove(oldDataDir) // succeeds only if the folder is still empty
	if err := vfs.MkdirDurable(d.FS, oldDataDir, 0o700); err != nil {
		return err
	}
	var moves []move
	for _, name := range old.data {
		moves = append(moves, move{d.join(name), filepath.Join(oldDataDir, name)})
	}
	if err := d.moveAll(append(moves, staged...)); err != nil {
		return err
	}
	d.Out.Say("Moved the old data to %s. Delete that directory when you no longer need it.", oldDataDir)
	d.warnOfPitfalls(old)
	return nil
}

// warnOfPitfalls says why the server that has written the old data may not load the new.
func (d Directory) warnOfPitfalls(old dirContents) {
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

// moveAll renames the files one by one, syncing after each. After a failure it undoes the renames.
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
