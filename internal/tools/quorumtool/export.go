package quorumtool

import (
	"context"
	"errors"
	"fmt"
	"io"

	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
	"sigrun/internal/persist"
	"sigrun/internal/quorum/folder"
	"sigrun/internal/repl"
	"sigrun/internal/repl/link"
	"sigrun/internal/server"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/vfs"
)

func (t tool) export(f *folder.Folder, args []string) (complete bool, err error) {
	switch {
	case len(args) != 1:
		return false, errUsage
	case vfs.Exists(t.fs, args[0]):
		return false, fmt.Errorf("%s exists already", args[0])
	case !f.HasData():
		return false, errors.Join(errors.New("the directory has no intact snapshot; try another member's"), f.Damage)
	}
	path, end := args[0], f.Last.Offset
	err = t.writeRDB(f, end, path)
	if failed, ok := errors.AsType[*replayError](err); ok {
		// The data may hold half of the effect that has failed, so the replay has to begin again.
		end = failed.offset
		t.say("%v. The last %d bytes of writes are missing.", failed, f.Last.Offset-end)
		err = t.writeRDB(f, end, path)
	}
	if err != nil {
		return false, err
	}
	t.say("Wrote %s, with the data up to offset %d.", path, end)
	if end > f.Committed.Offset {
		t.say("The writes after offset %d may not have been acknowledged to clients.", f.Committed.Offset)
	}
	if f.Damage != nil {
		t.say("%v. Any writes after entry %d are missing.", f.Damage, f.Last.Index)
	}
	return f.Damage == nil && end == f.Last.Offset, nil
}

// replayError is an effect that has failed. All those before its offset are sound.
type replayError struct {
	offset uint64
	cause  error
}

func (e *replayError) Error() string {
	return fmt.Sprintf("The write at offset %d cannot be replayed: %v", e.offset, e.cause)
}

// writeRDB writes the data up to the offset end.
func (t tool) writeRDB(f *folder.Folder, end uint64, path string) error {
	databases, err := f.Databases()
	if err != nil {
		return err
	}
	return server.WithScratch(databases, func(s server.Scratch) error {
		r := newRebuild(s)
		if err := r.replay(f, end); err != nil {
			return err
		}
		return vfs.ReplaceFile(t.fs, path, path+".exporting", 0o644, func(w io.Writer) error {
			return r.save(w, f.Identity().Group, end)
		})
	})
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
	r.role.Exclusively(func(w *exec.Worker) { r.role.Step(w, repl.Membership.HideStream) })
	return r
}

func (r rebuild) withAllShards(f func(t *keyspace.Txn)) {
	r.role.Exclusively(func(w *exec.Worker) { f(w.Tx) })
}

func (r rebuild) replay(f *folder.Folder, end uint64) error {
	snapshot, err := f.OpenSnapshot()
	if err != nil {
		return err
	}
	defer snapshot.Close()
	loaded, err := r.files.Load(context.Background(), snapshot.Payload(), snapshot.Size, r.withAllShards)
	if err != nil {
		return fmt.Errorf("loading the snapshot: %w", err)
	}
	var stream *exec.Stream
	r.withAllShards(func(*keyspace.Txn) { stream = r.role.Attach(session.Peer{Kill: func() {}}, loaded.DB) })
	return f.EachEffect(end, func(offset uint64, units []byte) error {
		before := r.Engine.Feed.End()
		consumed, _, err := stream.Apply(units)
		if err == nil && consumed < len(units) {
			err = io.ErrUnexpectedEOF
		}
		if err != nil { // the feed ends before the unit that has failed
			return &replayError{offset + r.Engine.Feed.End() - before, err}
		}
		return nil
	})
}

// save names the group and the offset in the file, so that a founder can tell that it lacks nothing.
func (r rebuild) save(w io.Writer, group string, offset uint64) (err error) {
	var write func(io.Writer) error
	r.withAllShards(func(t *keyspace.Txn) {
		r.Persist.Replication.SetHistory(group, int64(offset-r.Engine.Feed.End()))
		write, err = r.files.Cut(t)
	})
	if err != nil {
		return err
	}
	return write(w)
}
