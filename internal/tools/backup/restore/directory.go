package restore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/base/rng"
	"sigrun/internal/cluster/nodesconf"
	"sigrun/internal/cluster/wire"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/report"
)

const (
	nodesFile     = "nodes.conf"
	oldDataFolder = "before-restore" // replaced data is moved here
	stagedSuffix  = ".restoring-"    // marks a new file until the old data has been moved
)

// Directory restores into the data directory of a server that is not running. It writes an RDB file, which Sigrun loads
// with or without appendonly, and as the founder of a quorum group. A cluster shard also gets a nodes.conf.
//
// Selected slots go into one file. Otherwise the shards of a cluster go to the folders shard-N below Path.
type Directory struct {
	Common
	FS       vfs.FS
	Path     string
	FileName string // the server's dbfilename; "" if the user has not said
	// RDBVersion is the RDB version to write, as in the rdb-version setting. 0 means the newest version that both
	// Valkey and Redis read, if the data allows it, and otherwise the backup's own.
	RDBVersion int
}

// node is the directory of one server, with what it gets.
type node struct {
	Directory
	parts  []*archive.Part
	old    dirContents
	staged []move
}

// Restore fills the directory, and creates it if necessary. It deletes no data, and writes all new files in full before
// it moves an old one. A dry run writes them too, and removes them again.
func (d Directory) Restore(ctx context.Context, from Source) error {
	nodes := d.split(from)
	var total tally
	for _, n := range nodes {
		defer n.discard()
		counts, err := n.stageAll(ctx)
		if err != nil {
			return unchanged(err)
		}
		total.add(counts)
		if len(nodes) > 1 {
			d.Out.Say("%s gets %s in %s.", n.Path, report.Keys(counts.keys), deployment.DescribeSlots(n.slots()))
		}
	}
	if err := total.conclude(d.Out, from); err != nil {
		return unchanged(err)
	}
	for _, n := range nodes {
		if err := n.install(); err != nil {
			return err
		}
	}
	switch {
	case len(nodes) == 1:
	case from.Parts[0].Snapshot().Number != 0:
		d.Out.Say("A shard's file can replace that shard if it is lost. To restore the whole cluster, use --target.")
	default:
		d.Out.Say("Start a server with cluster-enabled yes for each of the %d shards, and join them with CLUSTER MEET.",
			len(nodes))
	}
	if from.Setup != nil {
		d.Out.Warn(setupLeftOut)
	}
	d.sayDone("%s from %s into %s: all databases and %s.", report.Keys(total.keys), from.Name, d.Path, from.Coverage())
	return nil
}

func (d Directory) split(from Source) (nodes []*node) {
	for i, p := range from.Parts { // those of one shard are adjacent
		if i == 0 || p.ShardNumber() != from.Parts[i-1].ShardNumber() {
			nodes = append(nodes, &node{Directory: d})
		}
		n := nodes[len(nodes)-1]
		n.parts, n.Path = append(n.parts, p), d.join(fmt.Sprintf("shard-%d", p.ShardNumber()))
	}
	if from.Selected != nil || len(nodes) == 1 {
		return []*node{{Directory: d, parts: from.Parts}}
	}
	return nodes
}

func (d Directory) join(name string) string { return filepath.Join(d.Path, name) }

func (n *node) slots() *hashslot.SlotSet {
	slots := new(hashslot.SlotSet)
	for _, p := range n.parts {
		slots = slots.Union(&p.Slots)
	}
	return slots
}

// admit checks that the directory may be filled, and notes what it holds.
func (n *node) admit() (err error) {
	switch n.old, err = n.inspect(); {
	case err != nil:
	case n.old.inUse:
		err = fmt.Errorf("a server is running in %s; stop it, or restore into it with --target", n.Path)
	case len(n.old.data) > 0 && !n.Replace:
		err = fmt.Errorf("%s already contains data (%s); pass --replace to move the existing files aside",
			n.Path, strings.Join(n.old.data, ", "))
	case len(n.old.data) == 0 && len(n.nodesBelow()) > 0:
		err = fmt.Errorf("the nodes in %s would not load the restored file; pass a node's own directory to --dir, "+
			"or restore with --target", strings.Join(n.nodesBelow(), ", "))
	}
	return err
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

// stageAll writes the node's new files under temporary names.
func (n *node) stageAll(ctx context.Context) (tally, error) {
	if err := n.admit(); err != nil {
		return tally{}, err
	}
	names := n.old.namesToLoad(n.FileName)
	first := n.addStaged(names[0])
	counts, err := n.stageSnapshot(ctx, first)
	for _, name := range names[1:] {
		if err == nil {
			err = n.stage(n.addStaged(name), fileAt(n.FS, first), copyFile)
		}
	}
	if len(names) > 1 {
		n.Out.Say("The server may load any of %s, so each gets the data.", strings.Join(names, ", "))
	} else if len(n.old.data) == 0 {
		n.Out.Say("The server must have dbfilename %s. Valkey and Redis also need appendonly no.", names[0])
	}
	// nodes.conf comes last, so that after a crash no node claims slots whose keys it lacks.
	if shard := n.parts[0].Snapshot(); err == nil && shard.Slots != nil && shard.Number == 0 {
		config := bytes.NewReader(loneNode(n.slots(), uint64(n.parts[0].ShardNumber())))
		err = n.stage(n.addStaged(nodesFile), func(use func(io.Reader) error) error { return use(config) }, copyFile)
	}
	return counts, err
}

// addStaged returns the temporary path of a new file. That is in a parent if the directory does not exist yet. The
// directory's owner could put a link under a name that can be guessed, and so get any file from root.
func (n *node) addStaged(name string) string {
	dir := n.Path
	for !vfs.Exists(n.FS, dir) && dir != filepath.Dir(dir) {
		dir = filepath.Dir(dir)
	}
	path := filepath.Join(dir, name+stagedSuffix+rng.Hex(16))
	n.staged = append(n.staged, move{path, n.join(name)})
	return path
}

// discard removes the staged files that have not been installed.
func (n *node) discard() {
	for _, m := range n.staged {
		_ = n.FS.Remove(m.from) // there may be none
	}
}

// stage writes a file in full, or not at all. The file is private, so it must belong to the user of the server.
func (d Directory) stage(path string, read snapshot, convert func(io.Writer, io.Reader) error) error {
	temp := path + rng.Hex(16)
	defer d.FS.Remove(temp) // no later attempt would replace it
	return vfs.ReplaceFile(d.FS, path, temp, 0o600, func(w io.Writer) error {
		dir, err := d.FS.Stat(d.Path)
		if err == nil {
			err = vfs.HandOver(w, dir)
		}
		if err != nil && !errors.Is(err, vfs.ErrNotExist) {
			return err
		}
		return read(func(file io.Reader) error { return convert(w, file) })
	})
}

// install moves the old data aside, and then the staged files into place.
func (n *node) install() error {
	if err := n.admit(); err != nil { // again, because the download may have taken long
		return err
	}
	oldDataDir, err := vfs.FreeName(n.FS, n.join(oldDataFolder))
	if err != nil {
		return err
	}
	var moves []move
	for _, name := range n.old.data {
		moves = append(moves, move{n.join(name), filepath.Join(oldDataDir, name)})
	}
	if !n.DryRun {
		defer n.FS.Remove(oldDataDir)                                     // succeeds only if the folder is empty
		if err := vfs.MkdirDurable(n.FS, oldDataDir, 0o700); err != nil { // with the directory itself
			return err
		}
		if err := n.moveAll(append(moves, n.staged...)); err != nil {
			return err
		}
	}
	if len(moves) > 0 {
		n.Out.Say("The old data (%s) goes to %s. Delete that directory when you no longer need it.",
			strings.Join(n.old.data, ", "), oldDataDir)
	}
	if slices.Contains(n.old.data, "quorum") {
		n.Out.Warn("this directory belonged to a quorum group member, which must be the first in quorum-members; " +
			"on every other member, move the quorum directory and all RDB files out of the data directory, " +
			"or the old data will return")
	}
	return nil
}

type move struct{ from, to string }

// moveAll renames the files one by one, syncing after each. After a failure it undoes the renames.
func (d Directory) moveAll(moves []move) error {
	if len(moves) == 0 {
		return nil
	}
	m := moves[0]
	if err := d.FS.Rename(m.from, m.to); err != nil {
		return err
	}
	err := d.FS.SyncDir(filepath.Dir(m.to))
	if err == nil {
		err = d.moveAll(moves[1:])
	}
	if err != nil {
		return errors.Join(err, d.FS.Rename(m.to, m.from))
	}
	return nil
}
