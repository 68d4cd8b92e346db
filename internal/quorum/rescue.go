package quorum

import "time"

// rescue saves the data of a member whose folder has been removed. If the other folders are gone too, this memory has
// the last copy. It acts when the data are hidden even from SAVE, and before a shutdown.
type rescue struct {
	d         *data
	holdsData bool        // the keyspace has the group's data, however old or doubtful
	asked     func(error) // waits for the next attempt; usually nil

	retryAt time.Duration
	saved   bool
	failure error // of the last attempt
}

// Rescue precedes a shutdown. If the member's folder is gone, it writes the data to RescueFile. done gets the error of
// that, or nil if there was nothing to do. A later call takes the place of one that still waits.
func (n *Node) Rescue(done func(error)) { n.data.rescue.asked = done }

// dataInUse forgets the attempts so far, because the data will change.
func (r *rescue) dataInUse() { *r = rescue{d: r.d, asked: r.asked, holdsData: true} }

// dataFreed follows a load, which has freed the old data. The new ones count once they are in use.
func (r *rescue) dataFreed() { *r = rescue{d: r.d, asked: r.asked} }

func (r *rescue) dataAtRisk() bool { return r.holdsData && r.d.n.log.Vanished() }

// hiddenForGood reports whether the data may never be shown again. Either a leader has yet to decide on their last
// effects, or they should be loaded again, which the folder no longer allows.
func (r *rescue) hiddenForGood() bool {
	hidden := r.d.state == doubtful || r.d.state == unloaded
	return hidden && r.dataAtRisk()
}

// due reports whether an attempt should begin.
func (r *rescue) due() bool {
	if r.asked != nil {
		return r.dataAtRisk()
	}
	return r.hiddenForGood() && !r.saved && r.d.n.now >= r.retryAt
}

// dismiss answers a request that needs no attempt, so that a shutdown does not wait for other jobs.
func (r *rescue) dismiss() {
	if !r.dataAtRisk() {
		r.answer(nil)
	}
}

func (r *rescue) ended(err error) {
	n := r.d.n
	switch {
	case !r.hiddenForGood(): // the data may still change
	case r.saved: // the first file is as good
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
