package member

import (
	"errors"
	"io"

	"sigrun/internal/exec"
	"sigrun/internal/quorum"
	"sigrun/internal/quorum/wal"
	"sigrun/internal/sys/logs"
)

var (
	errUnsound  = errors.New("the data hold changes that the log lacks")
	errUnwanted = errors.New("this server does not expect a snapshot from that leader")
)

// snapshots writes, sends and receives the files that replace the beginning of the log. Each call may take long.
type snapshots struct{ d *driver }

func (d *driver) snapshots() snapshots { return snapshots{d} }

func (s snapshots) take(a quorum.TakeSnapshot) {
	d := s.d
	var staged *wal.Staged
	err := d.Persist.RetryWhileBusy(d.tasks.ctx, func() (err error) {
		staged, err = s.write(a)
		return err
	})
	if err == nil {
		d.Logf(logs.Notice, "Wrote the group's snapshot: %d bytes, at offset %d.", staged.Size, staged.Offset)
		d.Persist.Modules.SaveCache(func() bool { return d.tasks.ctx.Err() != nil })
	}
	d.step(func(n *quorum.Node) { n.SnapshotTaken(staged, err) })
}

func (s snapshots) write(a quorum.TakeSnapshot) (*wal.Staged, error) {
	d, snapshot := s.d, a.Snapshot
	draft, err := d.log.NewDraft()
	if err != nil {
		return nil, err
	}
	var write func(io.Writer) error
	d.Background.StopTheWorld(func(w *exec.World) {
		if a.Founds {
			d.shards.Founding(w, a.Recovers)
		}
		write, snapshot.Offset, err = s.begin(w)
	})
	if err == nil {
		d.step(func(n *quorum.Node) { n.SnapshotStarted(snapshot.Offset) })
		err = write(draft)
	}
	if err != nil {
		draft.Discard()
		return nil, err
	}
	return draft.Finish(snapshot)
}

// begin begins a snapshot, and returns its offset.
func (s snapshots) begin(w *exec.World) (write func(io.Writer) error, offset uint64, err error) {
	d := s.d
	serving := !d.Durability.Grouped()
	if !serving && d.Local.Changed() {
		return nil, 0, errUnsound
	}
	write, err = d.jobs.files.StartSnapshot(w.Tx)
	switch {
	case err != nil:
		return nil, 0, err
	case serving: // the group's log begins here
		d.Local.TakeChanged()
		d.jobs.openTail()
		return write, d.jobs.tail.Offset(), nil
	}
	return write, d.barrier.end(), nil
}

func (s snapshots) send(a quorum.SendSnapshot) {
	d := s.d
	file, err := d.log.OpenSnapshot()
	if err == nil {
		whole, size := file.Whole()
		err = d.links.SendSnapshot(d.tasks.ctx, a.To, a.Transfer, whole, size)
		_ = file.Close() // the file was only read
	}
	d.step(func(n *quorum.Node) { n.SnapshotSent(a.Transfer, err) })
}

func (s snapshots) receive(t quorum.Transfer, size int64, open func() io.Reader) error {
	d := s.d
	wanted := false
	d.step(func(n *quorum.Node) { wanted = n.WantsSnapshot(t) })
	if !wanted {
		return errUnwanted
	}
	dl := download{d, t, open()}
	staged, err := d.log.Receive(dl, size, dl.progress)
	if err != nil {
		d.ClientLog.Logf(logs.Warning, "Can't store the snapshot from %s: %v", t.FromAddr, err)
		return err
	}
	d.step(func(n *quorum.Node) { n.SnapshotReceived(t, staged) })
	return nil
}

// download reads an incoming snapshot, and fails once the node no longer wants it. A new leader sends its own snapshot,
// which needs the bandwidth and the disk space.
type download struct {
	d        *driver
	transfer quorum.Transfer
	from     io.Reader
}

// Read implements io.Reader.
func (dl download) Read(b []byte) (int, error) {
	dl.d.mu.Lock()
	wanted := dl.d.node.WantsSnapshot(dl.transfer)
	dl.d.mu.Unlock()
	if !wanted {
		return 0, errUnwanted
	}
	n, err := dl.from.Read(b)
	dl.progress(n)
	return n, err
}

// progress adds to the byte count that is reported to the leader, which does not wait for a stalled transfer.
func (dl download) progress(bytes int) { dl.d.tasks.downloaded.Add(int64(bytes)) }
