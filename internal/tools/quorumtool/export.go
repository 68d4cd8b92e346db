package quorumtool

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
	"sigrun/internal/persist"
	"sigrun/internal/quorum/folder"
	"sigrun/internal/quorum/shards"
	"sigrun/internal/repl"
	"sigrun/internal/repl/link"
	"sigrun/internal/server"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/replstream"
)

func (t tool) export(f *folder.Folder, args []string) error {
	switch {
	case vfs.Exists(t.fs, args[0]):
		return fmt.Errorf("%s exists already", args[0])
	case !f.HasData():
		return errors.Join(errors.New("the directory has no intact snapshot; try another member's"), f.Damage)
	}
	path, end := args[0], f.Last.Offset
	record, err := t.writeRDB(f, end, path)
	if failed, ok := errors.AsType[*replayError](err); ok {
		// The data may hold half of the effect that has failed, so the replay has to begin again.
		end = failed.offset
		t.out.Say("%v. The last %d bytes of writes are missing.", failed, f.Last.Offset-end)
		record, err = t.writeRDB(f, end, path)
	}
	if err != nil {
		return err
	}
	t.out.Say("Wrote %s, with the data up to offset %d.", path, end)
	if end > f.Committed.Offset {
		t.out.Say("The writes after offset %d may not have been acknowledged to clients.", f.Committed.Offset)
	}
	if f.Damage != nil {
		t.out.Say("%v. Any writes after entry %d are missing.", f.Damage, f.Last.Index)
	}
	complete := f.Damage == nil && end == f.Last.Offset
	t.sayCoverage(record, complete)
	if !complete {
		return errDamaged
	}
	return nil
}

// sayCoverage prints the last lines of an export.
func (t tool) sayCoverage(record *shards.Record, complete bool) {
	if others := record.Step.Slots.Without(&record.Slots); !others.Empty() {
		t.out.Say("The file may also have stale or incomplete keys from the shard's last move, in %s.",
			deployment.DescribeSlots(others))
	}
	scope, until := "all databases", "up to this member's last write"
	if record.Map != nil && record.Slots.Len() < hashslot.Slots {
		scope = "all databases of only one shard, with " + deployment.DescribeSlots(&record.Slots)
	}
	if !complete {
		until = "but without this member's last writes"
	}
	t.out.Say("Covered %s, %s.", scope, until)
}

// replayError is an effect that has failed. All those before its offset are sound.
type replayError struct {
	offset uint64
	cause  error
}

func (e *replayError) Error() string {
	return fmt.Sprintf("The write at offset %d cannot be replayed: %v", e.offset, e.cause)
}

// writeRDB writes the data up to the offset end, and returns the shard's record at that offset.
func (t tool) writeRDB(f *folder.Folder, end uint64, path string) (*shards.Record, error) {
	databases, err := f.Databases()
	if err != nil {
		return nil, err
	}
	var record []byte
	err = server.WithScratch(databases, func(s server.Scratch) (err error) {
		r := newRebuild(s)
		if record, err = r.replay(f, end); err != nil {
			return err
		}
		return vfs.ReplaceFile(t.fs, path, path+".exporting", 0o600, func(w io.Writer) error {
			return r.save(w, f.Identity().Group, end)
		})
	})
	if err != nil || record == nil {
		return shards.Standalone(), err
	}
	return shards.DecodeRecord(record)
}

// rebuild puts a folder's data into a scratch server, in the way that a follower does at its start.
type rebuild struct {
	server.Scratch
	role  link.Membership
	files persist.Group
}

// noFollowers implements link.Group.
type noFollowers struct{}

func (noFollowers) Followers() []repl.PeerView { return nil }
func (noFollowers) Synced(uint64) int          { return 0 }
func (noFollowers) Hurry()                     {}

func (noFollowers) OpenLog(string, uint64) (io.Reader, error) { return nil, errors.ErrUnsupported }

func newRebuild(s server.Scratch) rebuild {
	// An ordinary RDB file has no loaded scripts.
	noScripts := persist.Scripts{Loaded: func() []string { return nil }, Replace: func([]string) {}}
	r := rebuild{Scratch: s, role: s.Replication.Join(noFollowers{})}
	r.files = persist.NewGroup(s.Persist, nil, noScripts)
	// On a replica, keys expire only by an effect.
	r.Background.StopTheWorld(func(w *exec.World) { r.role.Step(w, repl.Membership.HideStream) })
	return r
}

func (r rebuild) withAllPartitions(f func(t *keyspace.Txn)) {
	r.Background.StopTheWorld(func(w *exec.World) { f(w.Tx) })
}

// replay returns the shard's last record, or nil if the group has none.
func (r rebuild) replay(f *folder.Folder, end uint64) (record []byte, err error) {
	snapshot, err := f.OpenSnapshot()
	if err != nil {
		return nil, err
	}
	defer snapshot.Close()
	loaded, err := r.files.Load(context.Background(), snapshot.Payload(), snapshot.Size, r.withAllPartitions)
	if err != nil {
		return nil, fmt.Errorf("loading the snapshot: %w", err)
	}
	var stream *exec.Stream
	r.withAllPartitions(func(*keyspace.Txn) { stream = r.role.Attach(session.Peer{Kill: func() {}}, loaded.DB) })
	record = loaded.ShardRecord
	err = f.EachEffect(end, func(offset uint64, units []byte) error {
		before := r.Feed.End()
		consumed, _, err := stream.Apply(units)
		if err == nil && consumed < len(units) {
			err = io.ErrUnexpectedEOF
		}
		if err != nil { // the feed ends before the unit that has failed
			return &replayError{offset + r.Feed.End() - before, err}
		}
		record = lastRecord(units, record)
		return nil
	})
	return record, err
}

// lastRecord returns the argument of the last QUORUM RECORD in units, or else record. A scratch server ignores those.
func lastRecord(units, record []byte) []byte {
	if !bytes.Contains(units, []byte("RECORD")) {
		return record
	}
	scanner := replstream.NewScanner(replstream.Position{})
	for {
		var e replstream.Entry
		ok, _ := scanner.Next(units[scanner.Offset():], &e)
		if !ok { // the units have been applied, so this is their end
			return record
		}
		if e.Record() != nil {
			record = bytes.Clone(e.Record())
		}
	}
}

// save names the group and the offset in the file, so that a founder can tell that it lacks nothing.
func (r rebuild) save(w io.Writer, group string, offset uint64) (err error) {
	var write func(io.Writer) error
	r.withAllPartitions(func(t *keyspace.Txn) {
		r.Persist.Replication.SetHistory(group, int64(offset-r.Feed.End()))
		write, err = r.files.StartSnapshot(t)
	})
	if err != nil {
		return err
	}
	return write(w)
}
