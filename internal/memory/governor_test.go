package memory

import (
	"testing"
	"time"

	"sigrun/internal/base/clock"
)

// conditions implements Conditions.
type conditions uint32

const (
	isShort conditions = 1 << iota
	isCongested
	isExhausted
	hasChanged
)

func (c *conditions) Any(bits conditions) bool { return *c&bits != 0 }
func (c *conditions) Changed()                 { *c |= hasChanged }

func (c *conditions) Refresh(bit conditions, holds func() bool) { c.Set(bit, holds()) }

func (c *conditions) Set(bits conditions, on bool) {
	*c &^= bits
	if on {
		*c |= bits
	}
}

// governed is a server in a container of 256 MiB. Its memory is short above 236 MiB, and exhausted above 246.
type governed struct {
	*Governor[conditions]
	t   *testing.T
	now clock.Mono

	data, garbage, clients, replica, aof int64 // in MiB
	commandsRunning, dataFrozen          bool
}

func newGoverned(t *testing.T) *governed {
	m := &governed{t: t, now: 1, data: 200}
	limiter := &Limiter{
		Measure: func() int64 { return (m.data + m.garbage + m.clients + m.replica + m.aof) * mb },
		Release: func(int64, bool) { m.garbage = 0 },
	}
	limiter.Configure(256*mb, true)
	droppable := func(size *int64) *Borrower {
		return &Borrower{Bytes: func() int64 { return *size * mb }, Drop: func(int64) { *size = 0 }}
	}
	aof := &Borrower{Bytes: func() int64 { return m.aof * mb }, DrainsWithoutWrites: true}
	m.Governor = NewGovernor(GovernorOptions[conditions]{
		Limiter: limiter, State: new(conditions), Short: isShort, Congested: isCongested, Exhausted: isExhausted,
		Borrowers:       []*Borrower{droppable(&m.clients), droppable(&m.replica), aof},
		CommandsRunning: func() bool { return m.commandsRunning },
		FreezeData:      func(frozen bool) { m.dataFrozen = frozen },
	})
	return m
}

// after lets time go by, and makes one pass.
func (m *governed) after(d time.Duration) {
	m.now = m.now.Add(d)
	m.pass(m.now)
}

func (m *governed) expect(what string, holds bool) {
	m.t.Helper()
	if !holds {
		m.t.Fatalf("want %s; clients %d, replica %d, short %v, congested %v, frozen %v", what, m.clients, m.replica,
			m.State.Any(isShort), m.State.Any(isCongested), m.dataFrozen)
	}
}

func TestGarbageIsReleasedFirst(t *testing.T) {
	m := newGoverned(t)
	m.garbage, m.clients = 30, 20
	m.after(0)
	m.expect("no consequences", m.clients == 20 && !m.State.Any(isShort|isCongested))
}

func TestLargestBorrowerIsDroppedAfterItsGracePeriod(t *testing.T) {
	m := newGoverned(t)
	m.clients, m.replica = 10, 30
	m.after(0)
	m.after(GracePeriod - 1)
	m.expect("a shortage without a victim", m.replica == 30 && m.State.Any(isShort))
	m.expect("that writes go on", !m.State.Any(isCongested))
	m.after(1)
	m.expect("the replica as the only victim", m.replica == 0 && m.clients == 10)
	m.after(passInterval)
	m.expect("the end of the shortage", !m.State.Any(isShort))
}

func TestShrinkingRenewsTheGracePeriod(t *testing.T) {
	m := newGoverned(t)
	m.replica = 45
	m.after(0)
	m.replica = 40
	m.after(GracePeriod)
	m.expect("no victim", m.replica == 40)
}

func TestExhaustionEndsTheGracePeriod(t *testing.T) {
	m := newGoverned(t)
	m.clients = 50
	m.after(0)
	m.expect("a victim at once", m.clients == 0)
}

func TestNobodyPaysForACommandThatOvershoots(t *testing.T) {
	m := newGoverned(t)
	m.data, m.clients, m.commandsRunning = 229, 20, true
	m.after(0)
	m.expect("waiting writes and no victim", m.clients == 20 && m.State.Any(isCongested))
	m.clients = 23
	m.after(passInterval)
	m.expect("a victim once half a reserve is gone", m.clients == 0)
}

func TestFrozenDataMayBeOverwritten(t *testing.T) {
	var limit DataLimit
	limit.Configure(&Limiter{}, 200*mb)
	limit.Freeze(100 * mb)
	for used, want := range map[int64]Step{100*mb + FreeDataBytes: Run, 101 * mb: Evict} {
		u := limit.Usage(&Limiter{}, used)
		u.Cache = true
		if got, _ := u.Next(&Attempt{Caller: Writer, Results: [Run]Result{Compress: Spent}}); got != want {
			t.Errorf("with %d bytes, the step is %d, want %d", used, got, want)
		}
	}
}

func TestWritesWaitForTheAOF(t *testing.T) {
	m := newGoverned(t)
	m.aof, m.clients = 30, 10
	m.after(0)
	m.after(10 * GracePeriod)
	m.expect("waiting writes and no victim", m.State.Any(isCongested) && m.clients == 10 && !m.dataFrozen)

	m.clients = 20
	m.after(passInterval)
	m.expect("a victim that can be dropped, once memory is exhausted", m.clients == 0)
	m.after(passInterval)
	m.expect("that writes go on", !m.State.Any(isCongested))
}

func TestDataStopsGrowingIfNobodyIsToBlame(t *testing.T) {
	m := newGoverned(t)
	m.data, m.clients, m.commandsRunning = 238, 2, true
	m.after(0)
	m.expect("patience with running commands", !m.dataFrozen)
	m.commandsRunning = false
	m.after(2 * GracePeriod)
	m.expect("frozen data and no victim", m.dataFrozen && m.clients == 2)

	m.data = 230
	m.after(passInterval)
	m.expect("frozen data until there is a margin", m.dataFrozen)
	m.data = 220
	m.after(passInterval)
	m.expect("that the data may grow again", !m.dataFrozen)
}

func TestEndOfExhaustionWakesWaiters(t *testing.T) {
	m := newGoverned(t)
	m.Limiter.Tightened = m.Tightened
	m.data = 250
	m.after(0)
	m.State.Set(hasChanged, false)
	m.data = 240
	m.after(passInterval)
	m.expect("a change, although memory is still short", m.State.Any(hasChanged))
}

func TestRequestsWaitWhileAnExhaustionIsDealtWith(t *testing.T) {
	m := newGoverned(t)
	m.Limiter.Tightened = m.Tightened
	m.clients = 50
	m.Limiter.Refresh()
	m.expect("waiting requests before the first pass", m.State.Any(isExhausted))
	m.now = clock.Real.Mono()
	m.Limiter.Measure = func() int64 { return 250 * mb } // the victim is not gone yet
	m.after(0)
	m.expect("waiting requests after a drop", m.clients == 0 && m.State.Any(isExhausted))
	m.expect("no rest while they wait", m.restAfter(time.Second) == passInterval)

	m.clients = 50
	m.after(GracePeriod)
	m.expect("that requests go on if drops free nothing", !m.State.Any(isExhausted))

	m.Limiter.Measure = func() int64 { return 253 * mb }
	m.Limiter.Refresh()
	m.expect("waiting requests once memory grows further", m.State.Any(isExhausted))
}

func TestGarbageIsReleasedAgainOnExhaustion(t *testing.T) {
	m := newGoverned(t)
	m.data = 240
	m.after(0)
	m.garbage = 10
	m.after(passInterval)
	m.expect("no garbage", m.garbage == 0)
}

func TestJitterAroundExhaustionHoldsNoRequests(t *testing.T) {
	m := newGoverned(t)
	m.Limiter.Tightened = m.Tightened
	m.data = 247
	m.Limiter.Refresh()
	m.now = clock.Real.Mono()
	for _, m.data = range []int64{247, 246, 247, 246} {
		m.after(passInterval)
	}
	m.data = 247
	m.Limiter.Refresh()
	m.expect("that requests go on", m.Limiter.Exhausted() && !m.State.Any(isExhausted))
}

func TestDataIsNotBlamedForAVictimThatIsStillBeingFreed(t *testing.T) {
	m := newGoverned(t)
	m.clients = 50
	m.Limiter.Measure = func() int64 { return 250 * mb }
	m.after(0)
	m.after(passInterval)
	m.expect("waiting writes instead of frozen data", m.clients == 0 && m.State.Any(isCongested) && !m.dataFrozen)
	m.after(GracePeriod)
	m.expect("frozen data if the memory never comes back", m.dataFrozen && !m.State.Any(isCongested))
}
