package defrag

import (
	"math"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/storage/keyspace"
)

// When large values replace small ones in a full cache, eviction frees blocks that the new values cannot use. The data
// stays at maxmemory, while the process grows to twice that. Compression has the same effect, because it moves values
// to smaller size classes.
//
// Counting fragmentation against maxmemory would not help, since evicting scattered keys only creates more of it. Nor
// can the Reclaimer's goroutine keep up, even at full speed: it moves several bytes to free one, and all loops write.
//
// So once fragmentation exceeds its limit, the writers assist, as goroutines assist Go's garbage collector. They do so
// whatever the defragmentation settings say. Idle pages and slack may each keep half of the limit: pages that are about
// to be reused would cost a fault each, and nearly full slabs are expensive to empty.

// assists is the pass of defragmentation that the writers share. It is separate from the goroutine's pass, which may
// wait for a slow command.
type assists struct {
	// mu is locked after a worker lock and before any partition. Its holder never waits for a worker lock, or for a
	// partition that a slow command holds.
	mu       sync.Mutex
	pass     keyspace.Compaction
	stubborn int64 // bytes of slack that the last pass failed to remove

	paid atomic.Int64 // how much of offheap.Space.Grown the writers have worked for
	left atomic.Int64 // bytes of slack that the last AssistHeld has left
}

// Writers defragment for a time proportional to the new memory that the keyspace has taken from the OS. So they spend
// no time on it in a server that does not grow, however fragmented it is. If defragmenting does not help, the server
// can still grow by 25 MB per second.
const (
	nanosPerByte = 40
	// maxUnpaidGrowth is how many bytes of growth can carry over to later calls of Assist. A large write causes
	// fragmentation only later, through the evictions that follow it.
	maxUnpaidGrowth = 16 << 20
)

// Grown reports whether there is growth that Assist has not worked for yet.
func (r *Reclaimer) Grown() bool { return r.ks.Space().Grown() > r.assists.paid.Load() }

// Assist works for up to atMost if fragmentation is over its limit. Unless it is urgent, it takes only the time that
// growth has earned, which concurrent calls may count twice. It frees no data, so fragmentation causes no evictions or
// errors. The owner of tx holds its worker lock and has no partition locked.
func (r *Reclaimer) Assist(tx *keyspace.Txn, atMost time.Duration, urgent bool) {
	grown := r.ks.Space().Grown()
	from := max(r.assists.paid.Load(), grown-maxUnpaidGrowth)
	to := min(from+int64(atMost)/nanosPerByte, grown)
	r.assists.paid.Store(to)
	if !urgent {
		atMost = time.Duration((to - from) * nanosPerByte)
	}
	if limit := r.limit(); r.ks.Slack()+r.ks.Space().Idle() > limit {
		deadline := clock.Real.Mono().Add(atMost)
		r.ReturnPages(limit, deadline)
		r.Defragment(tx, limit, deadline)
	}
}

// AssistHeld is for a transaction that is running out of memory. It compacts the partitions that tx has locked, which
// nobody else can, however long that takes.
func (r *Reclaimer) AssistHeld(tx *keyspace.Txn) {
	slack := r.ks.Slack()
	left := min(r.assists.left.Load(), slack)
	if slack-left > max(r.limit(), left/fruitfulPart) {
		var pass keyspace.Compaction
		pass.PassHeld(tx)
		r.count(new(keyspace.Compaction), &pass)
		r.ReturnPages(0, math.MaxInt64)
		left = r.ks.Slack()
	}
	r.assists.left.Store(left)
}

// ReturnPages returns idle pages to the OS while fragmentation exceeds limit bytes. It stops at the deadline. It needs
// no worker lock.
func (r *Reclaimer) ReturnPages(limit int64, deadline clock.Mono) {
	excess := r.ks.Space().Idle() - max(limit-r.ks.Slack(), limit/2)
	r.stats.Scavenged.Add(r.ks.Space().Scavenge(func(returned int64) bool {
		return returned < excess && clock.Real.Mono() < deadline
	}))
}

// Defragment compacts partly used slabs while fragmentation exceeds limit bytes. It stops at the deadline. The owner of
// tx holds its worker lock and has no partition locked.
func (r *Reclaimer) Defragment(tx *keyspace.Txn, limit int64, deadline clock.Mono) {
	for more := true; more && clock.Real.Mono() < deadline; {
		more = r.assist(tx, limit)
	}
}

// assist does one slice of the shared pass, and reports whether that was both needed and possible.
func (r *Reclaimer) assist(tx *keyspace.Txn, limit int64) bool {
	a := &r.assists
	a.mu.Lock()
	defer a.mu.Unlock()
	slack := r.ks.Slack()
	a.stubborn = min(a.stubborn, slack)
	// After a pass that gained little, the next one waits for limit/4 bytes of new slack.
	tolerated := max(limit-r.ks.Space().Idle(), limit/2, a.stubborn+limit/4)
	if slack <= tolerated {
		return false
	}
	before := a.pass
	done, stalled := a.pass.TryStep(tx, sliceBlocks)
	r.count(&before, &a.pass)
	if done {
		a.stubborn = 0
		if a.pass.Mover.Gained <= slack/fruitfulPart {
			a.stubborn = r.ks.Slack()
		}
		a.pass = keyspace.Compaction{}
	}
	return !stalled
}
