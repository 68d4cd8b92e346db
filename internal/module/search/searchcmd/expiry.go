package searchcmd

import (
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/exec"
	"sigrun/internal/exec/state"
	"sigrun/internal/module"
	"sigrun/internal/module/search"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/logs"
)

// expirer drops the temporary indexes that have been idle for too long. expiry_cluster.go has the part for clusters.
type expirer struct {
	env *module.Env
	svc *search.Service

	expiring   atomic.Bool // the goroutine of expireAll is running or pausing
	quietUntil clock.Mono  // monotonic time before which warn logs nothing
	settling   sync.Map    // the set of indexes that settleAll is working on
}

// dropTime is about how long one call of cron goes on dropping indexes.
const dropTime = 10 * time.Millisecond

// cron drops temporary indexes that have been idle for too long. A cluster node asks the other nodes first.
func (e *expirer) cron(b *exec.Background) {
	if !e.svc.Used() {
		return
	}
	var overdue []*search.Index
	inCluster := e.env.Fanout() != nil
	b.Do(func(tx *keyspace.Txn) {
		overdue = e.svc.Catalog.Overdue(tx.Now(), e.env.State()&keepsIndexes == 0)
		if inCluster {
			e.expireAll(overdue)
			e.settleAll(e.svc.Catalog.Disputed())
		}
	})
	if inCluster {
		return
	}
	began := clock.Real.Mono()
	for _, ix := range overdue {
		b.StopTheWorld(func(w *exec.World) { e.drop(w, ix, search.Unmarked) })
		if clock.Real.Mono().Sub(began) > dropTime {
			return
		}
	}
}

// keepsIndexes are the conditions in which no temporary index expires.
const keepsIndexes = state.Replica | state.Importing | state.Loading | state.Paused | state.WritesHeld |
	state.Stopping | state.Debugging

// drop drops ix if its expiry is still at the given stage, and reports whether it did. A disputed index leaves its
// documents behind. Any other must still be overdue.
//
// The caller has decided before the world stopped. Since then, clients may have used or replaced the index, or made
// this server a replica.
func (e *expirer) drop(w *exec.World, ix *search.Index, stage search.Expiry) bool {
	if ix.Dropped() || ix.Usage.Expiry() != stage || e.env.State()&keepsIndexes != 0 {
		return false
	}
	name := ix.Schema().Name
	argv := [][]byte{[]byte("FT._DROPINDEXIFX"), []byte(name)}
	switch {
	case stage == search.Disputed:
		e.env.Logf(logs.Warning, "The temporary search index %q was used while it expired on other nodes. "+
			"Dropping it, but keeping its documents on this node", name)
		argv = append(argv, []byte(keepDocuments))
	case ix.Overdue(w.Tx.Now(), true):
		e.env.Logf(logs.Notice, "Dropping the temporary search index %q and its documents", name)
	default:
		return false
	}
	w.Run(ix.DB(), argv...)
	return true
}
