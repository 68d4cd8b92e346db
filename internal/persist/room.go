package persist

import (
	"errors"
	"fmt"
	"io"

	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/memlimit"
)

// errDoesNotFit ends a load that would get the process killed.
var errDoesNotFit = errors.New("the data does not fit into the memory limit")

// checkRoom returns an error that names the memory needed, if the load has used up the memory.
//
// A running server stops growing when its memory is exhausted. A load may take half a reserve more, so that whatever
// has run can be loaded again.
func (l *loader) checkRoom() error {
	limiter := l.Limiter
	limiter.Poll()
	if limiter.Critical() {
		limiter.Reclaim(0)
	}
	if !limiter.Critical() {
		return nil
	}
	progress := l.progress.info()
	share := min(float64(progress.Loaded+1)/float64(progress.Expected()+1), 1)
	const errorOfEstimate = 1.1
	data := errorOfEstimate * float64(limiter.Limit()-2*limiter.Reserve()) / share
	return fmt.Errorf("%w of %d MB, and needs a memory limit of about %d MB",
		errDoesNotFit, limiter.Limit()>>20, memlimit.LimitFor(int64(data))>>20)
}

// evict calls Options.Evict, and counts the evicted keys.
func (l *loader) evict(tx *keyspace.Txn) {
	before := tx.Stats.Evicted
	l.Evict(tx)
	if tx.Stats.Evicted != before {
		l.evictedKeys.Add(int64(tx.Stats.Evicted - before))
	}
}

// roomChecker calls checkRoom before each read. A check between two keys would come too late for a huge value.
type roomChecker struct {
	io.Reader
	loader *loader
}

// Read implements io.Reader.
func (r roomChecker) Read(p []byte) (int, error) {
	if err := r.loader.checkRoom(); err != nil {
		return 0, err
	}
	return r.Reader.Read(p)
}
