package quorum

import "time"

// rescue saves the data of a member whose folder has been removed. If the other folders are gone too, this memory has
// the last copy. It acts when the data are hidden even from SAVE, and before a shutdown.
type rescue struct {
	d         *data
	holdsData bool        // the keyspace has the group's data, even if stale or uncommitted
	asked     func(error) // Node.Rescue's callback until the next attempt ends, or nil

	retryAt time.Duration
	saved   bool
	failure error // the error of the last attempt
}

// Rescue is called before a shutdown. If the quorum directory is gone, it writes the data to RescueFile. done gets the
// error of that write, or nil if there was nothing to do. A later call replaces a pending one.
func (n *Node) Rescue(done func(error)) { n.data.rescue.asked = done }

// dataInUse forgets the attempts so far, because the data will change.
func (r *rescue) dataInUse() { *r = rescue{d: r.d, asked: r.asked, holdsData: true} }

// dataFreed is called after a load has freed the old data. The new data need rescuing only after dataInUse.
func (r *rescue) dataFreed() { *r = rescue{d: r.d, asked: r.asked} }

func (r *rescue) dataAtRisk() bool { return r.holdsData && r.d.n.log.FilesRemoved() }

// hiddenForGood reports whether the quorum directory is gone and clients may never see the data again. Either the last
// effects are not known to be committed, or the data need a reload, which is now impossible.
func (r *rescue) hiddenForGood() bool {
	hidden := r.d.state == doubtful || r.d.state == unloaded
	return hidden && r.dataAtRisk()
}

// due reports whether a Rescue job should start.
func (r *rescue) due() bool {
	if r.asked != nil {
		return r.dataAtRisk()
	}
	return r.hiddenForGood() && !r.saved && r.d.n.now >= r.retryAt
}

// dismiss completes a Node.Rescue call at once if there is nothing to save, so that a shutdown does not wait for other
// jobs.
func (r *rescue) dismiss() {
	if !r.dataAtRisk() {
		r.answer(nil)
	}
}

func (r *rescue) ended(err error) {
	n := r.d.n
	switch {
	case !r.hiddenForGood(): // the data may still change
	case r.saved: // an earlier attempt has saved the same data
		err = nil
	default:
		r.saved, r.failure = err == nil, err
		r.retryAt = n.now + maxSnapshotRetry*n.cfg.Timeout
	}
	r.answer(err)
}

func (r *rescue) answer(err error) {
	if r.asked != nil {
		r.d.n.do(Answer{r.asked, err})
		r.asked = nil
	}
}
