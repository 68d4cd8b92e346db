package link

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"sync"

	"sigrun/internal/base/rng"
	"sigrun/internal/persist"
	"sigrun/internal/repl"
	"sigrun/internal/repl/spool"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
)

// transfer sends one snapshot to some replicas, each at its own pace.
type transfer struct {
	d      *driver
	export *persist.Export
	toDisk bool
	peers  []*replicaConn
	spool  *spool.Spool // buffers a diskless transfer; nil if toDisk
}

func (t *transfer) run() {
	if t.toDisk {
		t.sendFile()
	} else {
		t.sendLive()
	}
	t.d.wakeup.Raise() // other replicas may wait for their snapshot
}

// forEachPeer calls send for all peers at once, and returns when all are done. send returns
// io.EOF if it has queued the whole snapshot, and nil if the connection ended first.
func (t *transfer) forEachPeer(send func(i int, p *replicaConn) error) {
	var all sync.WaitGroup
	for i, p := range t.peers {
		all.Go(func() {
			switch err := send(i, p); {
			case err == io.EOF:
				t.d.concurrentStep(func(n *repl.Node) { n.Primary.SnapshotSent(p.id) })
			case err != nil:
				p.fail(err)
			}
		})
	}
	all.Wait()
}

// save writes the RDB file. It gives up when nobody needs the file any more, because other
// replicas and the AOF would have to wait for it.
func (t *transfer) save() (vfs.File, int64, error) {
	defer context.AfterFunc(t.d.ctx, t.export.Cancel)()
	saved := make(chan struct{})
	defer close(saved)
	t.d.running.Go(func() {
		wanted := slices.ContainsFunc(t.peers, func(p *replicaConn) bool { return p.await(saved) })
		if !wanted && len(t.d.Config.SavePoints()) == 0 {
			t.export.Cancel()
		}
	})
	return t.export.Save()
}

// sendFile saves the snapshot as the RDB file, and then sends that with its length.
func (t *transfer) sendFile() {
	f, size, err := t.save()
	if err != nil {
		t.forEachPeer(func(int, *replicaConn) error { return fmt.Errorf("BGSAVE failed: %w", err) })
		return
	}
	defer f.Close()
	var mu sync.Mutex // a vfs.File has one user at a time
	t.forEachPeer(func(_ int, p *replicaConn) error {
		t.d.concurrentStep(func(n *repl.Node) { n.Primary.SnapshotSaved(p.id) })
		p.sendText("$" + strconv.FormatInt(size, 10) + "\r\n")
		buf := p.borrow(1)
		if buf == nil {
			return nil
		}
		defer p.giveBack(buf)
		for offset := int64(0); offset < size; offset += spool.ChunkSize {
			chunk := buf[:min(size-offset, spool.ChunkSize)]
			mu.Lock()
			n, err := f.ReadAt(chunk, offset)
			mu.Unlock()
			if n < len(chunk) {
				return fmt.Errorf("reading %s at offset %d: %w", f.Name(), offset, err)
			}
			if !p.await(p.send(chunk)) {
				return nil
			}
		}
		return io.EOF
	})
}

// sendLive sends the snapshot while it is being written, between two copies of a random mark.
func (t *transfer) sendLive() {
	var readers []*spool.Reader
	t.spool, readers = spool.New(&t.d.disk, len(t.peers))
	mark := rng.Hex(repl.MarkLength)
	t.d.running.Go(func() {
		t.forEachPeer(func(i int, p *replicaConn) error { return sendSpool(p, readers[i], mark) })
		t.export.Cancel() // in case all replicas have left early
	})
	err := t.export.Stream(t)
	up := slices.DeleteFunc(slices.Clone(t.peers), func(p *replicaConn) bool { return p.ctx.Err() != nil })
	if err != nil {
		if len(up) == 0 {
			t.d.Logf(logs.Warning, "Background RDB transfer error: the last replica has disconnected")
		}
		err = fmt.Errorf("BGSAVE failed: %w", err)
	} else {
		t.d.Logf(logs.Notice, "Diskless rdb transfer, done reading from pipe, %d replicas still up.", len(up))
	}
	t.spool.End(err)
}

func sendSpool(p *replicaConn, r *spool.Reader, mark string) error {
	defer r.Close()
	p.sendText("$EOF:" + mark + "\r\n")
	buf := p.borrow(1)
	if buf == nil {
		return nil
	}
	defer p.giveBack(buf)
	for {
		n, err := r.Next(buf)
		if err == io.EOF {
			p.sendText(mark)
		}
		if err != nil {
			return err
		}
		next := r.Ready()
		if n > 0 {
			next = p.send(buf[:n])
		}
		if !p.await(next) {
			return nil
		}
	}
}

// Write adds a piece of the snapshot to the spool. If the spool is full, it waits for the slowest replica.
func (t *transfer) Write(b []byte) (int, error) {
	for chunk := range slices.Chunk(b, spool.ChunkSize) {
		if err := t.spool.PushWait(t.export.Context(), chunk); err != nil {
			return 0, err
		}
	}
	return len(b), nil
}
