package memory

import (
	"flag"
	"fmt"
	"slices"
	"testing"

	"sigrun/internal/base/rng"
)

var seeds = flag.Uint64("seeds", 100, "how many seeds the simulation tries")

// write is a command that a model has accepted.
type write struct {
	stored  item  // a new value, if it has a size
	edited  []int // the ids of the values that one transaction changes
	removed int   // an id
}

func (m *model) apply(w write) {
	if w.stored.size > 0 {
		m.add(w.stored)
	}
	for _, id := range w.edited {
		if i := m.find(id); i >= 0 {
			m.edit(m.items[i], id%2 == 0)
		}
	}
	if i := m.find(w.removed); i >= 0 {
		m.remove(i)
	}
}

func pick[T any](r *rng.Source, choices ...T) T { return choices[r.Uint64n(uint64(len(choices)))] }

// simulation is a model, and the clients that fill it.
type simulation struct {
	*model
	ratios  []int64
	log     []write
	largest int64 // the largest value that was stored
	lastID  int
	waits   int // since the last command began
}

func newSimulation(t *testing.T, seed uint64) *simulation {
	r := rng.New(seed)
	s := settings{
		limit: pick[int64](r, 96*mb, 128*mb), disk: pick[int64](r, 0, 0, 0, 50*mb),
		cache: pick(r, true, false), volatile: pick(r, true, false, false), compresses: pick(r, true, true, false),
		blindness: pick[uint64](r, 0, 50, 100), speed: pick[int64](r, mb/8, 4*mb),
	}
	s.maxMemory = pick(r, 0, s.limit/8*7-48*mb, 20*mb)
	t.Logf("%+v", s)
	return &simulation{model: newModel(t, s, r), ratios: pick(r, []int64{1}, []int64{1, 3, 30}, []int64{8})}
}

// next returns what a client sends.
func (s *simulation) next() (w write) {
	r := s.random
	switch n := r.Uint64n(100); {
	case n < 2:
		for _, it := range s.items {
			w.edited = append(w.edited, it.id)
		}
	case n < 15:
		w.removed = int(r.Uint64n(uint64(s.lastID + 1)))
	default:
		size := pick[int64](r, mb/16, mb/4, mb/4, mb/2)
		if n < 17 {
			size = pick(r, s.data.Bytes()/5, 2*s.data.Bytes())
		}
		w.stored = item{size: size, ratio: pick(r, s.ratios...), expires: pick(r, true, false)}
	}
	return w
}

// send runs one command to its end. Other clients write while it waits.
func (s *simulation) send(w write, others int) {
	before, evictedBefore := slices.Clone(s.items), s.evicted
	need := w.stored.size
	if need < mb/8 { // the server does not add up a small request
		need = 0
	}
	verdict := MakeRoom(s.model, struct{}{}, Writer, need)
	s.logEvictions(before)
	isTooLarge := w.stored.size >= 2*s.data.Bytes()
	switch {
	case isTooLarge && (verdict.Step != Refuse || s.evicted > evictedBefore):
		s.t.Fatalf("twice the limit gets %+v, and evicts %d keys", verdict, s.evicted-evictedBefore)
	case verdict.Step == Run && !s.limiter.Fits(w.stored.size):
	case verdict.Step == Run || w.stored.size == 0: // only a write that adds data heeds the verdict
		s.lastID++
		w.stored.id = s.lastID
		s.apply(w)
		s.log, s.largest = append(s.log, w), max(s.largest, w.stored.size)
		for before = slices.Clone(s.items); verdict.Behind; {
			verdict = MakeRoom(s.model, struct{}{}, Housekeeper, 0)
		}
		s.logEvictions(before)
	case verdict.Step == Wait:
		if others > 0 {
			s.send(s.next(), others-1)
		}
		s.Await(struct{}{}, verdict.Until)
		s.waits++
		if s.waits > 10_000 {
			s.t.Fatalf("%+v waits for ever", w.stored)
		}
		s.send(w, 0)
	case !isTooLarge:
		s.checkRefusal(w.stored.size)
	}
}

// logEvictions logs the removal of those values that are gone.
func (s *simulation) logEvictions(values []*item) {
	if len(values) == len(s.items) {
		return
	}
	for _, it := range values {
		if s.find(it.id) < 0 {
			s.log = append(s.log, write{removed: it.id})
		}
	}
}

// checkRefusal fails the test if room could have been made for a write of that size.
func (s *simulation) checkRefusal(size int64) {
	u := s.Usage(struct{}{})
	switch {
	case u.Used+size <= u.MaxMemory+u.Disk:
		s.t.Fatalf("%d bytes are refused, although they fit: %+v", size, u)
	case slices.ContainsFunc(s.items, s.evictable):
		s.t.Fatal("a write is refused, although a key could be evicted")
	case slices.ContainsFunc(s.items, s.shrinks) && !s.searchInVain:
		s.t.Fatal("a write is refused, although nobody has searched for the values that shrink")
	}
}

// restart has a new model with the same settings replay the writes. It has to end with the same values.
func (s *simulation) restart(caller Caller, writes []write) {
	m := newModel(s.t, s.settings, s.random)
	m.replica = caller == Stream
	for _, w := range writes {
		m.apply(w)
		if verdict := MakeRoom(m, struct{}{}, caller, 0); verdict.Step != Run {
			s.t.Fatalf("caller %d gets %+v", caller, verdict)
		}
	}
	if m.evicted > 0 || len(m.items) != len(s.items) {
		s.t.Errorf("caller %d has %d of %d values, and has evicted %d", caller, len(m.items), len(s.items), m.evicted)
	}
	s.checkPeak(m, caller)
}

func (s *simulation) checkPeak(m *model, c Caller) {
	u := m.Usage(struct{}{})
	if most := u.MaxMemory + u.Margin() + s.largest; m.peak > most {
		s.t.Errorf("caller %d has let the data take %d bytes, want at most %d", c, m.peak, most)
	}
}

// TestSimulation checks that the data stays near its limit, that each wait ends, that no write is refused while there
// is a way to make room, and that whatever has run can be loaded and followed.
func TestSimulation(t *testing.T) {
	for seed := range *seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s := newSimulation(t, seed)
			for range 1500 {
				if s.random.Uint64n(200) == 0 {
					s.stalledFor = 20
				}
				if s.random.Uint64n(4) == 0 {
					s.tick()
				}
				s.waits = 0
				s.send(s.next(), 2)
			}
			s.checkPeak(s.model, Writer)

			var snapshot []write
			for _, it := range s.items {
				snapshot = append(snapshot, write{stored: item{it.id, it.size, it.ratio, it.expires, plain}})
			}
			s.restart(CacheLoader, snapshot)
			s.restart(Loader, s.log)
			s.restart(Stream, s.log)
		})
	}
}
