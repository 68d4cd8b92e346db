package server

import (
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/exec"
	"sigrun/internal/exec/state"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/logs"
)

// loader fills the keyspace from disk and keeps clients away meanwhile.
type loader struct {
	*core
	loaded atomic.Bool // the load at the start has finished
}

// reloadPoll is how often a shutdown checks whether a reload has finished.
const reloadPoll = 5 * time.Millisecond

// replaying calls f, in which r runs the commands of an append-only file.
func (l *loader) replaying(r *exec.Replayer, f func() error) error {
	defer l.engine.State.Set(state.Replaying, false)
	l.engine.State.Set(state.Replaying, true)
	l.persist.Replay = r
	return f()
}

// loading keeps clients away from the half-loaded data until done is called.
func (l *loader) loading() (done func()) {
	l.engine.State.Set(state.Loading, true)
	return func() { l.engine.State.Set(state.Loading, false) }
}

// reload is DEBUG RELOAD.
func (l *loader) reload(t *keyspace.Txn, noSave, noFlush bool) error {
	defer l.loading()()
	return l.persist.Reload(t, noSave, noFlush)
}

// reloadAOF is DEBUG LOADAOF. It adds and drops the replayer's gate while t's gate is unlocked.
// Both steps may wait for a global transaction, which in turn waits for t's gate.
func (l *loader) reloadAOF(t *keyspace.Txn) error {
	defer l.loading()()
	var r *exec.Replayer
	t.Locks.Outside(func() { r = l.engine.NewReplayer(l.persist.CPUs) })
	defer t.Locks.Outside(func() { r.Close() })
	return l.replaying(r, func() error { return l.persist.ReloadAOF(t) })
}

// load loads the data from disk.
func (l *loader) load() error {
	if err := l.group.CheckUnused(); err != nil {
		l.opt.Logf(logs.Warning, "%v.", err)
		return err
	}
	r := l.engine.NewReplayer(l.persist.CPUs)
	defer r.Close()
	if err := l.replaying(r, l.persist.Open); err != nil {
		return err
	}
	// Compile the function libraries, so that INFO can count them. rename-command may make this fail.
	_ = r.Apply([][]byte{[]byte("FUNCTION"), []byte("LIST")})
	l.repl.Restore()
	l.loaded.Store(true)
	return nil
}

// whileServing is replaying for the founder of a group, whose loops are running. The caller holds no gate.
func (l *loader) whileServing(load func() error) error {
	r := l.engine.NewReplayer(l.persist.CPUs)
	defer r.Close()
	return l.replaying(r, load)
}

// awaitReload waits for the end of DEBUG RELOAD: only complete data may be saved.
func (l *loader) awaitReload() {
	for l.loaded.Load() && l.engine.State.Any(state.Loading) && !l.repl.LoadingInPlace() && !l.group.Governs() {
		clock.Sleep(reloadPoll)
	}
}
