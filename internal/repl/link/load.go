package link

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"sync/atomic"

	"sigrun/internal/exec"
	"sigrun/internal/exec/state"
	"sigrun/internal/persist"
	"sigrun/internal/repl"
	"sigrun/internal/repl/drive"
	"sigrun/internal/storage/keyspace"
)

var errRefused = errors.New("the snapshot is not wanted any more")

// load replaces the data by the snapshot that follows on the link.
func (l *uplink) load(a repl.Load) error {
	u, d := l.u, l.u.d
	u.loadMu.Lock()
	defer u.loadMu.Unlock()
	l.saveUnreplicated()
	plan := drive.BeforeLoad(l, l.id)

	u.syncSize.Store(max(a.Size, 0))
	defer u.syncSize.Store(0)
	defer u.syncReceived.Store(0)
	var src io.Reader = &markedReader{in: l.in, mark: []byte(a.Mark)}
	if a.Size >= 0 {
		src = io.LimitReader(l.in, a.Size)
	}
	var world *exec.World // Import calls Discard and Commit only within stopTheWorld
	stopTheWorld := func(f func(t *keyspace.Txn)) {
		d.whenRunning(func(w *exec.World) {
			world = w
			f(w.Tx)
		})
	}
	err := d.Persist.Replication.Import(countingReader{src, &u.syncReceived}, persist.ImportOptions{
		Size:      a.Size,
		CountKeys: plan.CountKeys,
		Worker:    stopTheWorld,
		OpenSlots: u.openSlots,
		Discard:   func(oldKeys, newKeys int64) error { return l.discard(world, plan.LiveKeys(oldKeys), newKeys) },
		Commit: func(db int) {
			d.role.TakeLocalWrites() // the snapshot has replaced any local writes
			d.step(world, func(n *repl.Node) { n.Replica.Loaded(l.id, db) })
		},
		Loading: func(on bool) {
			u.inPlace.Store(on)
			d.State.Set(state.Loading, on)
		},
		FirstLoad: func(on bool) { d.State.Set(state.FirstLoad, on) },
	})
	switch {
	case err == nil:
	case l.readErr != nil:
		return l.readErr
	default:
		d.lockAndStep(func(n *repl.Node) { n.Replica.LoadFailed(l.id, err.Error()) })
	}
	return err
}

// discard asks the node whether a full sync may drop the old data, and returns errRefused if not. oldKeys leaves out
// keys that have expired.
func (l *uplink) discard(world *exec.World, oldKeys, newKeys int64) error {
	d := l.u.d
	allowed := false
	if d.ctx.Err() == nil {
		d.step(world, func(n *repl.Node) { allowed = n.Replica.Discard(l.id, oldKeys, newKeys) })
	}
	if !allowed {
		return errRefused
	}
	l.u.fullSyncs.Add(1)
	l.u.d.Durability.Progress.Fire()
	return nil
}

// markedReader reads up to a mark. It consumes the mark, and nothing after it.
type markedReader struct {
	in   *bufio.Reader
	mark []byte // nil once the mark has been read
}

func (m *markedReader) Read(b []byte) (int, error) {
	if m.mark == nil {
		return 0, io.EOF
	}
	if _, err := m.in.Peek(len(m.mark)); err != nil {
		return 0, err
	}
	ahead, _ := m.in.Peek(min(m.in.Buffered(), len(b)+len(m.mark)))
	n := bytes.Index(ahead, m.mark)
	switch {
	case n == 0:
		_, _ = m.in.Discard(len(m.mark))
		m.mark = nil
		return 0, io.EOF
	case n < 0: // the last bytes may be the beginning of the mark
		n = len(ahead) - len(m.mark) + 1
	}
	return m.in.Read(b[:min(n, len(b))])
}

type countingReader struct {
	r     io.Reader
	count *atomic.Int64
}

func (c countingReader) Read(b []byte) (int, error) {
	n, err := c.r.Read(b)
	c.count.Add(int64(n))
	return n, err
}
