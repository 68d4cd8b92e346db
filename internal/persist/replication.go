package persist

import (
	"io"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/base/invariant"
	"sigrun/internal/persist/snapshot"
	"sigrun/internal/storage/keyspace"
)

// Replication is the storage side of replication: the position in the files, snapshots for
// replicas, and loading a primary's snapshot. It is safe for concurrent use.
type Replication struct {
	history  *history
	saver    *Saver
	importer *importer
}

// SetHistory sets the replication ID for everything appended to the feed from now on, with replication offset = feed
// offset + shift. An empty id means that no partial resync is possible. Call it with all partitions locked, once after
// Open and whenever id or shift changes. It does not wait for the disk.
func (r *Replication) SetHistory(id string, shift int64) {
	r.history.set(id, shift)
	r.saver.writer.SetPosition(r.history.at(r.saver.Feed.SnapshotPos(nil)))
}

// ForgetPosition keeps the replication position out of snapshots until the next SetHistory. The caller need not lock
// any partitions.
func (r *Replication) ForgetPosition() { r.history.set("", 0) }

// Restored returns the position of the data that Open has loaded, or false if there is any
// doubt. Expired keys are part of that state, so nothing may delete them before the feed
// records it.
func (r *Replication) Restored() (Position, bool) { return r.history.atStart() }

// DropsEmptyJSON reports whether the server whose commands are replayed deletes a JSON key when
// its root is emptied, as far as its snapshot tells.
func (r *Replication) DropsEmptyJSON() bool { return r.history.dropsEmptyJSON.Load() }

// Export starts a snapshot for replicas at the current end of the feed. t has locked all partitions. The caller must
// call Stream or Save once, even after Cancel; until then the export counts as a background save. Any error but a
// VersionError means: busy, try again later.
func (r *Replication) Export(t *keyspace.Txn, o ExportOptions) (*Export, error) {
	invariant.Assert(!o.ToDisk || !o.NoKeys && !o.NoFunctions, "a filtered snapshot must not replace dbfilename")
	return newExport(r.saver, t, o)
}

// Import replaces the data by a primary's snapshot. src yields exactly the RDB and then
// io.EOF; any other error of it ends the import. The caller holds no worker lock, runs one import at
// a time, and waits for its end before it closes the keyspace.
//
// Import returns nil if and only if it has called o.Commit. After an error the old data are
// untouched, unless o.Discard has returned nil: then the server is empty and has no history.
func (r *Replication) Import(src io.Reader, o ImportOptions) error { return r.importer.run(src, o) }

// AsyncLoading reports whether a snapshot is being loaded beside the old data.
func (r *Replication) AsyncLoading() bool { return r.importer.async.Load() }

// Emptied reports whether an import has dropped the old data and not replaced them. The
// files may then hold the last copy, so only an explicit command overwrites them.
func (r *Replication) Emptied() bool { return r.importer.emptied.Load() }

// ClearEmptied clears the Emptied flag, so that automatic saves resume. A promoted server must save whatever data it
// has.
func (r *Replication) ClearEmptied() { r.importer.emptied.Store(false) }

// ExportSlots starts a snapshot of the keys in the given hash slots. The caller must call StreamSlots once.
func (r *Replication) ExportSlots(t *keyspace.Txn, slots *hashslot.SlotSet) (*Export, error) {
	s := r.saver
	if _, err := s.beginStream(t, false); err != nil {
		return nil, err
	}
	commands := snapshot.Commands{}
	snap := t.HashSlots().StartSnapshot(*slots, commands, commands)
	s.jobs.attach(snap)
	return &Export{saver: s, img: image{snap: snap}, ctx: s.jobs.context()}, nil
}

// SetSlotImports makes files record the imports of a cluster node. Call it before Open.
func (r *Replication) SetSlotImports(imports SlotImports) { r.history.imports = imports }
