package parking

import (
	"container/list"
	"sync"
	"sync/atomic"

	"sigrun/internal/exec/session"
)

// Semaphore lets the requests of all loops run one at a time, in the order in which they first asked. A request that
// is refused keeps its place, and is parked with Queue.ParkForSemaphore. It is safe for concurrent use.
type Semaphore struct {
	// Wake has all loops retry their parked requests. It must not block. Set it before the first use.
	Wake func()

	waiting atomic.Int32 // the length of order, to be read without mu

	mu      sync.Mutex
	holders int
	order   list.List // of sessions, oldest first
	places  map[*session.Session]*list.Element
}

// TryAcquire acquires m for the request of s, if nobody holds it and nobody has asked earlier.
func (m *Semaphore) TryAcquire(s *session.Session) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.enqueue(s)
	if m.holders > 0 || m.order.Front().Value != s {
		return false
	}
	m.dequeue(s)
	m.holders++
	return true
}

// TryShare acquires m beside any other holder, for a request that is running already. It fails while somebody waits,
// or overlapping requests could keep that one waiting for ever.
func (m *Semaphore) TryShare() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.order.Len() > 0 {
		return false
	}
	m.holders++
	return true
}

// Release undoes one acquisition.
func (m *Semaphore) Release() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.holders--
	m.wakeIfFree()
}

// Withdraw gives up the place of s, if it has one.
func (m *Semaphore) Withdraw(s *session.Session) {
	if m.waiting.Load() == 0 {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.places[s] != nil {
		m.dequeue(s)
		m.wakeIfFree()
	}
}

func (m *Semaphore) enqueue(s *session.Session) {
	if m.places[s] != nil {
		return
	}
	if m.places == nil {
		m.places = map[*session.Session]*list.Element{}
	}
	m.places[s] = m.order.PushBack(s)
	m.waiting.Add(1)
}

func (m *Semaphore) dequeue(s *session.Session) {
	m.order.Remove(m.places[s])
	delete(m.places, s)
	m.waiting.Add(-1)
}

func (m *Semaphore) wakeIfFree() {
	if m.holders == 0 && m.order.Len() > 0 {
		m.Wake()
	}
}
