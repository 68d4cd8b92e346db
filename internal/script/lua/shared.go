package lua

import (
	"math"
	"sync/atomic"
)

// States that run at the same time can share one memory limit. A common counter of all allocations would not do: every
// script would write to the same cache line, one script's garbage would count against the others, and a script that
// fills the limit would make all others fail.
//
// So each run has an allowance that it may use without asking, and most runs never touch the shared counter. A run
// that outgrows its allowance reserves the excess in growing steps, and releases it when it ends. Once the
// reservations are a noticeable part of the limit, a run measures its reachable memory before each step, so that it
// does not reserve room for garbage. All runs together thus stay within the limit plus their allowances.

// SharedLimit makes the States that point to it share their MemoryLimit, which should be the same for all. The zero
// value is ready, and it is safe for concurrent use.
type SharedLimit struct{ reserved atomic.Int64 }

// freeBytes is what a run may always allocate.
const freeBytes = 1 << 20

// quota bounds State.used during a run. The difference between its two fields is reserved in the SharedLimit.
type quota struct {
	allowance int // bytes that need no reservation
	ceiling   int // bytes above which Alloc has to make room
}

var unlimited = quota{math.MaxInt, math.MaxInt}

// withHeadroom adds enough to a number of reachable bytes that they need not be measured again at once.
func withHeadroom(bytes int) int { return bytes + bytes/8 }

// firstQuota returns the quota with which a run starts.
func (st *State) firstQuota() quota {
	bytes := st.MemoryLimit
	if bytes <= 0 {
		return unlimited
	}
	if st.SharedLimit != nil {
		bytes = min(bytes, withHeadroom(st.used)+freeBytes)
	}
	return quota{bytes, bytes}
}

// reserve moves the ceiling so that there is room for need bytes and their headroom, and if possible for half as much
// again, but not above highest. It fails and changes nothing if the reservations of all States would exceed total
// bytes.
func (st *State) reserve(need, total, highest int) bool {
	if need > st.MemoryLimit-st.MemoryLimit/8 {
		return false
	}
	if st.SharedLimit == nil {
		return true
	}
	q := &st.quota
	wanted := min(need+need/2, st.MemoryLimit, highest) - q.allowance
	for {
		all := st.SharedLimit.reserved.Load()
		others := int(all) - (q.ceiling - q.allowance)
		own := max(min(wanted, total-others), 0)
		if q.allowance+own < withHeadroom(need) {
			return false
		}
		if st.SharedLimit.reserved.CompareAndSwap(all, int64(others+own)) {
			q.ceiling = q.allowance + own
			return true
		}
	}
}

// releaseQuota returns what the run has reserved.
func (st *State) releaseQuota() {
	if own := st.quota.ceiling - st.quota.allowance; own > 0 {
		st.SharedLimit.reserved.Add(-int64(own))
	}
	st.quota = unlimited
}
