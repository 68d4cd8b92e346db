package server

import (
	"context"

	"sigrun/internal/exec"
	"sigrun/internal/exec/state"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/logs"
)

// replaying calls f with the server in the Replaying state, and with r set to execute the AOF's commands.
func (s *Server) replaying(r *exec.Replayer, f func() error) error {
	defer s.engine.State.Set(state.Replaying, false)
	s.engine.State.Set(state.Replaying, true)
	s.persist.Replay = r
	return f()
}

// loading keeps clients away from the half-loaded data until done is called.
func (s *Server) loading() (done func()) {
	s.engine.State.Set(state.Loading, true)
	return func() { s.engine.State.Set(state.Loading, false) }
}

// reload is DEBUG RELOAD.
func (s *Server) reload(t *keyspace.Txn, noSave, noFlush bool) error {
	defer s.loading()()
	return s.persist.Reload(t, noSave, noFlush)
}

// reloadAOF is DEBUG LOADAOF. It adds and drops the replayer's worker lock while t's worker lock is unlocked.
// Both steps may wait for a global transaction, which in turn waits for t's worker lock.
func (s *Server) reloadAOF(t *keyspace.Txn) error {
	defer s.loading()()
	var r *exec.Replayer
	t.Locks.WithoutWorkerLock(func() { r = s.engine.NewReplayer(s.persist.CPUs) })
	defer t.Locks.WithoutWorkerLock(func() { r.Close() })
	return s.replaying(r, func() error { return s.persist.ReloadAOF(t) })
}

// loadFiles loads the snapshot or the AOF.
func (s *Server) loadFiles() error {
	if err := s.group.CheckUnused(); err != nil {
		s.opt.Logf(logs.Warning, "%v.", err)
		return err
	}
	r := s.engine.NewReplayer(s.persist.CPUs)
	defer r.Close()
	err := s.replaying(r, func() error {
		if err := s.persist.Open(); err != nil || s.opt.Replay == nil {
			return err
		}
		return s.opt.Replay(r)
	})
	if err != nil {
		return err
	}
	// evicted_keys adds up the counts of the workers, and the load is none of them.
	s.housekeeper.background.Do(func(t *keyspace.Txn) { t.Stats.Evicted += s.persist.EvictedAtStart() })
	// Compile the function libraries, so that INFO can count them. rename-command may make this fail.
	_ = r.Apply([][]byte{[]byte("FUNCTION"), []byte("LIST")})
	s.repl.Restore()
	s.loaded.Store(true)
	return nil
}

// replayWhileServing calls load, which may replay an AOF, while the event loops are already running. The server that
// founds a quorum group loads its files this way. The caller holds no worker lock.
func (s *Server) replayWhileServing(load func() error) error {
	r := s.engine.NewReplayer(s.persist.CPUs)
	defer r.Close()
	return s.replaying(r, load)
}

// awaitReload waits for the end of DEBUG RELOAD: only complete data may be saved.
func (s *Server) awaitReload() {
	s.engine.State.WaitFor(context.Background(), func() bool {
		return !s.loaded.Load() || !s.engine.State.Any(state.Loading) || s.repl.LoadingInPlace() || s.group.Governs()
	})
}
