package server

import (
	"slices"

	"sigrun/internal/base/event"
	"sigrun/internal/memory"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/thread"
)

// roomJob is the housekeeper's work in one share.
type roomJob struct {
	share            *share
	caller           memory.Caller
	last             memory.Verdict
	age              thread.Age
	expiredOrEvicted bool
}

// evict finishes the evictions that commands had no time for, and frees the memory that waiting writes have reserved.
// The shares take turns. It waits only for a reservation, and otherwise leaves the rest to the next command or round.
func (k *housekeeper) evict() {
	for jobs := k.addJobs(nil); len(jobs) > 0; {
		awaitAny(jobs, k.evictor.kick)
		jobs = slices.DeleteFunc(jobs, k.advance)
		jobs = k.addJobs(jobs)
	}
}

// awaitAny returns when one of the jobs can go on, or a share has asked for a job.
func awaitAny(jobs []*roomJob, kick event.Wakeup) {
	if slices.ContainsFunc(jobs, (*roomJob).isReady) {
		return
	}
	for _, j := range jobs {
		defer j.last.Until.Subscribe(kick.Raise).Cancel()
	}
	<-kick
}

func (j *roomJob) isReady() bool { return j.last.Step != memory.Wait || j.last.Until.Fired() }

// addJobs adds a job for each share that has asked for one, and has none.
func (k *housekeeper) addJobs(jobs []*roomJob) []*roomJob {
	for _, s := range k.evictor.takeBehind() {
		i := slices.IndexFunc(jobs, func(j *roomJob) bool { return j.share == s })
		if i < 0 {
			i, jobs = len(jobs), append(jobs, &roomJob{share: s, caller: memory.Housekeeper})
		}
		if s.reservations.take() {
			jobs[i].caller = memory.Reserver
		}
	}
	return jobs
}

// advance works on j for one time slice, and reports whether it has ended.
func (k *housekeeper) advance(j *roomJob) (ended bool) {
	if !j.isReady() {
		return false
	}
	aging, reserved := &k.s.ks.Manager.Aging, j.caller == memory.Reserver
	slice := func(tx *keyspace.Txn) { j.last = j.share.slice(tx, k.sampler, j.caller) }
	j.expiredOrEvicted = k.do(slice) || j.expiredOrEvicted
	if j.last.Awaited != memory.Evict {
		aging.Served(&j.age)
	}
	if j.last.Behind || j.last.Step == memory.Wait && reserved {
		if j.last.Awaited == memory.Evict {
			aging.Refused(&j.age) // slow commands that overlap must not starve the write
		}
		return false
	}
	if j.expiredOrEvicted {
		k.s.engine.Durability.Flush()
	}
	if reserved {
		failed := j.share.reservationFailed(j.last)
		// Eviction leaves free blocks that are still resident, but too small for a large value.
		k.evictor.reclaimer.Purge(func() { j.share.reservations.end(failed) })
	}
	return true
}
