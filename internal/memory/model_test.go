package memory

import (
	"slices"
	"testing"

	"sigrun/internal/base/event"
	"sigrun/internal/base/rng"
)

// form is how a modelled value is stored.
type form uint8

const (
	plain form = iota
	compressed
	cold
)

// item is a modelled value.
type item struct {
	id          int
	size, ratio int64
	expires     bool
	form        form
}

// coldRecord is what a value on the disk leaves in memory.
const coldRecord = 64

func (it *item) bytes() int64 {
	return [...]int64{plain: it.size, compressed: it.size / it.ratio, cold: coldRecord}[it.form]
}

// settings are what a seed chooses, and what a restart keeps.
type settings struct {
	limit, maxMemory, disk      int64
	cache, volatile, compresses bool
	// blindness is the percentage of calls in which compression gives up although values are left, as among counters.
	blindness uint64
	speed     int64 // the bytes that a step or a tick of the background gets through
}

// model is a server with a disk and a compressor that work in ticks. It implements Means.
type model struct {
	settings
	t       *testing.T
	random  *rng.Source
	limiter Limiter
	data    DataLimit

	items              []*item
	used, onDisk, peak int64
	evicted            int
	replica            bool

	searchGoal   int64 // 0 without a search
	searchInVain bool
	searchLevel  int64
	stalledFor   int // the ticks until a slow command ends
	progress     [Run]event.Signal
}

// program is the memory of the empty process.
const program = 10 * mb

func newModel(t *testing.T, s settings, random *rng.Source) *model {
	m := &model{settings: s, t: t, random: random}
	m.limiter.Measure = func() int64 { return program + m.used }
	m.limiter.Configure(s.limit, true)
	m.data.Configure(&m.limiter, uint64(s.maxMemory))
	return m
}

func (m *model) grow(bytes int64) {
	m.used += bytes
	m.peak = max(m.peak, m.used)
	if program+m.used > m.limit {
		m.t.Fatalf("the kernel kills the server at %d MB of data", m.used/mb)
	}
}

func (m *model) add(it item) {
	m.items = append(m.items, &it)
	m.grow(it.bytes())
}

func (m *model) find(id int) int {
	i, found := slices.BinarySearchFunc(m.items, id, func(it *item, id int) int { return it.id - id })
	if !found {
		return -1
	}
	return i
}

func (m *model) remove(i int) {
	if m.items[i].form == cold {
		m.onDisk -= m.items[i].size
	}
	m.grow(-m.items[i].bytes())
	m.items = slices.Delete(m.items, i, i+1)
}

func (m *model) convert(it *item, to form) {
	if it.form == cold {
		m.onDisk -= it.size
	}
	if to == cold {
		m.onDisk += it.size
	}
	before := it.bytes()
	it.form = to
	m.grow(it.bytes() - before)
}

// edit changes a value in place, as keyspace does.
func (m *model) edit(it *item, steady bool) {
	if u := m.Usage(struct{}{}); it.form == compressed && u.MayExpand(it.size-it.bytes(), steady) {
		m.convert(it, plain)
	}
}

func (m *model) shrinks(it *item) bool { return m.compresses && it.form == plain && it.ratio > 1 }
func (m *model) goesCold(it *item) bool {
	return it.form != cold && it.size <= mb && m.onDisk+it.size <= m.disk
}
func (m *model) evictable(it *item) bool {
	return m.cache && (it.expires || !m.volatile)
}

// convertSome changes the form of values until the data is down to goal, or the time is up.
func (m *model) convertSome(wanted func(*item) bool, to form, goal int64) (gained bool) {
	work := m.speed
	for _, it := range m.items {
		if gained && m.used <= goal || work <= 0 {
			break
		}
		if wanted(it) {
			m.convert(it, to)
			work, gained = work-it.size, true
		}
	}
	return gained
}

// diskRoom returns by how much the disk can still lower the memory in use.
func (m *model) diskRoom() (room int64) {
	left := m.disk - m.onDisk
	for _, it := range m.items {
		if left <= 0 {
			break
		}
		if m.goesCold(it) && it.size <= left {
			room, left = room+it.bytes()-coldRecord, left-it.size
		}
	}
	return room
}

func (m *model) Usage(struct{}) Usage {
	m.limiter.Refresh()
	u := m.data.Usage(&m.limiter, m.used)
	u.Cache, u.Volatile, u.Ignored = m.cache, m.volatile, m.replica
	m.searchInVain = m.searchInVain && !u.MovedFrom(m.searchLevel)
	u.Compressible = m.compresses && !m.searchInVain
	if m.disk > 0 {
		u.Disk, u.DiskBatch = m.diskRoom(), mb
	}
	return u
}

func (m *model) Free(_ struct{}, step Step, c Caller, goal int64, _ bool) Result {
	switch step {
	case Offload:
		for c.Replays() && m.used > m.data.Bytes() && m.convertSome(m.goesCold, cold, m.data.Bytes()) {
		}
		return Working
	case Compress:
		if m.random.Uint64n(100) >= m.blindness && m.convertSome(m.shrinks, compressed, goal) {
			return Working
		}
		return Spent
	case Evict:
		return m.evict(goal)
	}
	return Done
}

func (m *model) evict(goal int64) Result {
	if m.stalledFor > 0 {
		return Stalled
	}
	// Eviction has to outrun the writers, as it does in Valkey.
	for work := 8 * mb; m.used-m.diskRoom() > goal; m.evicted++ {
		i := slices.IndexFunc(m.items, m.evictable)
		if i < 0 {
			return Spent
		}
		if work <= 0 {
			return Working
		}
		work -= int(m.items[i].bytes())
		m.remove(i)
	}
	return Done
}

func (m *model) Progress(_ struct{}, step Step, goal int64) event.Event {
	if step == Compress {
		m.searchGoal = goal
	}
	return m.progress[step].Next()
}

func (m *model) Await(_ struct{}, e event.Event) {
	const patience = 1000
	for n := 0; !e.Fired(); n++ {
		if n == patience {
			m.t.Fatal("nothing ends the wait")
		}
		m.tick()
	}
}

// tick lets the background work for a moment.
func (m *model) tick() {
	u := m.Usage(struct{}{})
	m.stalledFor = max(m.stalledFor-1, 0)
	if m.stalledFor == 0 {
		m.progress[Evict].Fire()
	}
	if u.Full() {
		m.convertSome(m.goesCold, cold, m.used-m.speed)
	}
	m.progress[Offload].Fire()
	if m.searchGoal != 0 {
		m.searchLevel = u.Level()
		m.searchInVain = !m.convertSome(m.shrinks, compressed, m.searchGoal-u.Headroom())
		if m.searchInVain || m.used <= m.searchGoal-u.Headroom() {
			m.searchGoal = 0
		}
		m.progress[Compress].Fire()
	}
}
