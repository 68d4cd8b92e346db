package searchcmd

import (
	"slices"
	"sync"
	"sync/atomic"

	"sigrun/internal/exec"
	"sigrun/internal/exec/state"
	"sigrun/internal/module"
	"sigrun/internal/module/search"
	"sigrun/internal/sys/logs"
)

// expirer drops the temporary indexes that have been idle for too long. expiry_cluster.go has the part for clusters.
type expirer struct {
	env *module.Env
	svc *search.Service

	expiring   atomic.Bool // expireAll is at work
	quietUntil int64       // its next warning waits for this time on the monotonic clock
	settling   sync.Map    // its keys are the indexes that settleAll is at work for
}

// cron drops one index whose time is over. A cluster node asks the other nodes first.
func (e *expirer) cron(w *exec.Worker) {
	if !e.svc.Used() {
		return
	}
	w.Do(func() {
		overdue := e.overdue(w)
		switch {
		case e.env.Fanout() != nil:
			e.expireAll(overdue)
			e.settleAll(e.svc.Catalog.Disputed())
		case len(overdue) > 0:
			e.drop(w, overdue[0], search.Unmarked)
		}
	})
}

// keepsIndexes are the conditions in which no temporary index expires.
const keepsIndexes = state.Replica | state.Loading | state.Paused | state.WritesHeld | state.Stopping | state.Debugging

// overdue returns the temporary indexes whose time is over. w holds its worker lock.
func (e *expirer) overdue(w *exec.Worker) []*search.Index {
	return e.svc.Catalog.Overdue(w.Tx.Now(), !w.Engine().State.Any(keepsIndexes))
}

// drop drops ix if its expiry is still at the given stage, and reports whether it did. A disputed index leaves its
// documents behind. Any other must still be overdue. w holds its worker lock.
//
// It checks all that again once it has locked all partitions, because the caller has decided without those locks.
func (e *expirer) drop(w *exec.Worker, ix *search.Index, stage search.Expiry) bool {
	w.Tx.LockAll() // meanwhile others may use or replace the index, or make this server a replica
	defer w.Engine().Durability.Flush()
	defer w.Tx.Unlock()
	if ix.Dropped() || ix.Usage.Expiry() != stage || w.Engine().State.Any(keepsIndexes) {
		return false
	}
	name := ix.Schema().Name
	argv := [][]byte{[]byte("FT._DROPINDEXIFX"), []byte(name)}
	switch {
	case stage == search.Disputed:
		e.env.Logf(logs.Warning, "The temporary search index %q was used while it expired on other nodes. "+
			"Dropping it, but keeping its documents on this node", name)
		argv = append(argv, []byte(keepDocuments))
	case slices.Contains(e.overdue(w), ix):
		e.env.Logf(logs.Notice, "Dropping the temporary search index %q and its documents", name)
	default:
		return false
	}
	w.Run(ix.DB(), argv...)
	return true
}
