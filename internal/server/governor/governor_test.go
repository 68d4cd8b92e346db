package governor

import (
	"testing"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/exec/state"
	"sigrun/internal/memory"
)

const mb = 1 << 20

// model is a server in a container of 256 MiB. Its memory is short above 236 MiB, and exhausted above 246.
type model struct {
	*Governor
	t   *testing.T
	now clock.Mono

	data, garbage, clients, replica, aof int64 // in MiB
	commandsRunning, dataFrozen          bool
}

func newModel(t *testing.T) *model {
	m := &model{t: t, now: 1, data: 200}
	limiter := &memory.Limiter{
		Measure: func() int64 { return (m.data + m.garbage + m.clients + m.replica + m.aof) * mb },
		Release: func(int64, bool) { m.garbage = 0 },
	}
	limiter.Configure(256*mb, true)
	droppable := func(size *int64) *Borrower {
		return &Borrower{Bytes: func() int64 { return *size * mb }, Drop: func(int64) { *size = 0 }}
	}
	aof := &Borrower{Bytes: func() int64 { return m.aof * mb }, DrainsWithoutWrites: true}
	m.Governor = New(Options{
		Limiter: limiter, State: &state.State{},
		Borrowers:       []*Borrower{droppable(&m.clients), droppable(&m.replica), aof},
		CommandsRunning: func() bool { return m.commandsRunning },
		FreezeData:      func(frozen bool) { m.dataFrozen = frozen },
	})
	return m
}

// after lets time go by, and makes one pass.
func (m *model) after(d time.Duration) {
	m.now = m.now.Add(d)
	m.pass(m.now)
}

func (m *model) expect(what string, holds bool) {
	m.t.Helper()
	if !holds {
		m.t.Fatalf("want %s; clients %d, replica %d, short %v, congested %v, frozen %v", what, m.clients, m.replica,
			m.State.Any(state.MemoryShort), m.State.Any(state.Congested), m.dataFrozen)
	}
}

func TestGarbageIsReleasedFirst(t *testing.T) {
	m := newModel(t)
	m.garbage, m.clients = 30, 20
	m.after(0)
	m.expect("no consequences", m.clients == 20 && !m.State.Any(state.MemoryShort|state.Congested))
}

func TestLargestBorrowerIsDroppedAfterItsGracePeriod(t *testing.T) {
	m := newModel(t)
	m.clients, m.replica = 10, 30
	m.after(0)
	m.after(memory.GracePeriod - 1)
	m.expect("a shortage without a victim", m.replica == 30 && m.State.Any(state.MemoryShort))
	m.expect("that writes go on", !m.State.Any(state.Congested))
	m.after(1)
	m.expect("the replica as the only victim", m.replica == 0 && m.clients == 10)
	m.after(passInterval)
	m.expect("the end of the shortage", !m.State.Any(state.MemoryShort))
}

func TestShrinkingRenewsTheGracePeriod(t *testing.T) {
	m := newModel(t)
	m.replica = 45
	m.after(0)
	m.replica = 40
	m.after(memory.GracePeriod)
	m.expect("no victim", m.replica == 40)
}

func TestExhaustionEndsTheGracePeriod(t *testing.T) {
	m := newModel(t)
	m.clients = 50
	m.after(0)
	m.expect("a victim at once", m.clients == 0)
}

func TestWritesWaitForTheAOF(t *testing.T) {
	m := newModel(t)
	m.aof, m.clients = 30, 10
	m.after(0)
	m.after(10 * memory.GracePeriod)
	m.expect("waiting writes and no victim", m.State.Any(state.Congested) && m.clients == 10 && !m.dataFrozen)

	m.clients = 20
	m.after(passInterval)
	m.expect("a victim that can be dropped, once memory is exhausted", m.clients == 0)
	m.after(passInterval)
	m.expect("that writes go on", !m.State.Any(state.Congested))
}

func TestDataStopsGrowingIfNobodyIsToBlame(t *testing.T) {
	m := newModel(t)
	m.data, m.clients, m.commandsRunning = 238, 2, true
	m.after(0)
	m.expect("patience with running commands", !m.dataFrozen)
	m.commandsRunning = false
	m.after(2 * memory.GracePeriod)
	m.expect("frozen data and no victim", m.dataFrozen && m.clients == 2)

	m.data = 230
	m.after(passInterval)
	m.expect("frozen data until there is a margin", m.dataFrozen)
	m.data = 220
	m.after(passInterval)
	m.expect("that the data may grow again", !m.dataFrozen)
}

func TestEndOfExhaustionWakesWaiters(t *testing.T) {
	m := newModel(t)
	m.Limiter.Tightened = m.Tightened
	m.data = 250
	m.after(0)
	changed := m.State.Next().Change
	m.data = 240
	m.after(passInterval)
	m.expect("a change, although memory is still short", changed.Fired())
}

func TestRequestsWaitWhileAnExhaustionIsDealtWith(t *testing.T) {
	m := newModel(t)
	m.Limiter.Tightened = m.Tightened
	m.clients = 50
	m.Limiter.Refresh()
	m.expect("waiting requests before the first pass", m.State.Any(state.Exhausted))
	m.now = clock.Real.Mono()
	m.Limiter.Measure = func() int64 { return 250 * mb } // the victim is not gone yet
	m.after(0)
	m.expect("waiting requests after a drop", m.clients == 0 && m.State.Any(state.Exhausted))
	m.expect("no rest while they wait", m.restAfter(time.Second) == passInterval)

	m.clients = 50
	m.after(memory.GracePeriod)
	m.expect("that requests go on if drops free nothing", !m.State.Any(state.Exhausted))

	m.Limiter.Measure = func() int64 { return 253 * mb }
	m.Limiter.Refresh()
	m.expect("waiting requests once memory grows further", m.State.Any(state.Exhausted))
}

func TestGarbageIsReleasedAgainOnExhaustion(t *testing.T) {
	m := newModel(t)
	m.data = 240
	m.after(0)
	m.garbage = 10
	m.after(passInterval)
	m.expect("no garbage", m.garbage == 0)
}

func TestJitterAroundExhaustionHoldsNoRequests(t *testing.T) {
	m := newModel(t)
	m.Limiter.Tightened = m.Tightened
	m.data = 247
	m.Limiter.Refresh()
	m.now = clock.Real.Mono()
	for _, m.data = range []int64{247, 246, 247, 246} {
		m.after(passInterval)
	}
	m.data = 247
	m.Limiter.Refresh()
	m.expect("that requests go on", m.Limiter.Exhausted() && !m.State.Any(state.Exhausted))
}

func TestDataIsNotBlamedForAVictimThatIsStillBeingFreed(t *testing.T) {
	m := newModel(t)
	m.clients = 50
	m.Limiter.Measure = func() int64 { return 250 * mb }
	m.after(0)
	m.after(passInterval)
	m.expect("waiting writes instead of frozen data", m.clients == 0 && m.State.Any(state.Congested) && !m.dataFrozen)
	m.after(memory.GracePeriod)
	m.expect("frozen data if the memory never comes back", m.dataFrozen && !m.State.Any(state.Congested))
}
