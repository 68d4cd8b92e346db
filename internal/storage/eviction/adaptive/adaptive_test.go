package adaptive

import (
	"slices"
	"testing"

	"sigrun/internal/base/rng"
)

// mapTable is a Table of small numbers. Its hand goes in ascending order.
type mapTable struct {
	states map[Key]State
	hand   Key
}

const universe = 200

func (t *mapTable) Len() int                { return len(t.states) }
func (t *mapTable) Hash(k Key) uint64       { return uint64(k) << 18 } // all fingerprints differ
func (t *mapTable) IsRecent(uint64) bool    { return false }
func (t *mapTable) State(k Key) State       { return t.states[k] }
func (t *mapTable) SetState(k Key, s State) { t.states[k] = s }

func (t *mapTable) FindNew(hash uint64) (Key, bool) {
	k := Key(hash >> 18)
	return k, t.states[k].IsNew()
}

func (t *mapTable) Next() (Key, bool) {
	t.hand = (t.hand + 1) % universe
	_, exists := t.states[t.hand]
	return t.hand, exists
}

func (t *mapTable) remove(p *Policy, k Key) {
	last := t.states[k]
	delete(t.states, k)
	if last.IsNew() {
		p.RemovedNew(t.Hash(k))
	}
}

// model is the policy in plain slices and maps. It takes from the real one only which word a ghost belongs to.
type model struct {
	hits   map[Key]int
	isNew  map[Key]bool
	queue  []Key
	hand   Key
	target float64
	ghosts map[*uint64][]modelGhost // oldest first
	wordOf func(Key) *uint64
}

type modelGhost struct {
	key    Key
	wasNew bool
}

func (m *model) add(k Key) {
	word := m.wordOf(k)
	i := slices.IndexFunc(m.ghosts[word], func(g modelGhost) bool { return g.key == k })
	m.hits[k], m.isNew[k], m.queue = 0, true, append(m.queue, k)
	if i < 0 {
		return
	}
	m.hits[k] = 3
	count := map[bool]float64{}
	for _, list := range m.ghosts {
		for _, g := range list {
			count[g.wasNew]++
		}
	}
	if m.ghosts[word][i].wasNew {
		m.target = min(0.9, m.target+max(1, count[false]/count[true])/float64(len(m.hits)))
	} else {
		m.target = max(0.25, m.target-max(1, count[true]/count[false])/float64(len(m.hits)))
	}
	m.ghosts[word] = slices.Delete(m.ghosts[word], i, i+1)
}

func (m *model) remove(k Key) {
	delete(m.hits, k)
	delete(m.isNew, k)
	m.queue = slices.DeleteFunc(m.queue, func(queued Key) bool { return queued == k })
}

func (m *model) victim() modelGhost {
	for float64(len(m.isNew)) > m.target*float64(len(m.hits)) {
		k := m.queue[0]
		m.queue = m.queue[1:]
		if m.hits[k] == 0 {
			return modelGhost{k, true}
		}
		delete(m.isNew, k)
		m.hits[k] /= 3
	}
	for {
		m.hand = (m.hand + 1) % universe
		switch hits, exists := m.hits[m.hand]; {
		case !exists || m.isNew[m.hand]:
		case hits == 0:
			return modelGhost{m.hand, false}
		default:
			m.hits[m.hand]--
		}
	}
}

func (m *model) evict() Key {
	g := m.victim()
	list := append(m.ghosts[m.wordOf(g.key)], g)
	m.ghosts[m.wordOf(g.key)] = list[max(len(list)-4, 0):]
	m.remove(g.key)
	return g.key
}

// TestModel expects the same victims as the model, in phases with few and with many deletions.
func TestModel(t *testing.T) {
	const capacity = 60
	table := &mapTable{states: map[Key]State{}}
	p := NewPolicy(table)
	m := &model{hits: map[Key]int{}, isNew: map[Key]bool{}, target: 0.5, ghosts: map[*uint64][]modelGhost{}}
	m.wordOf = func(k Key) *uint64 {
		word, _ := p.ghosts.locate(table.Hash(k))
		return word
	}
	r := rng.New(1)
	for step := range uint64(60_000) {
		k := Key((r.Uint64n(1+r.Uint64n(universe)) + step/100) % universe)
		switch state, exists := table.states[k]; {
		case exists && r.Uint64n(4) < step/2000%4:
			table.remove(p, k)
			m.remove(k)
		case exists:
			table.states[k] = state.Hit()
			m.hits[k] = min(m.hits[k]+1, 3)
		default:
			words := len(p.ghosts.words)
			table.states[k] = Old
			p.Added(k, table.Hash(k))
			if len(p.ghosts.words) != words {
				clear(m.ghosts)
			}
			m.add(k)
		}
		for table.Len() > capacity {
			got, ok := p.Step()
			if !ok {
				continue
			}
			if want := m.evict(); got != want {
				t.Fatalf("step %d evicts %d, want %d", step, got, want)
			}
			table.remove(p, got)
		}
	}
}

func TestShortLivedKeysTakeNoMemory(t *testing.T) {
	table := &mapTable{states: map[Key]State{0: Old, 1: Old}}
	p := NewPolicy(table)
	for range 10_000 {
		table.states[2] = Old
		p.Added(2, table.Hash(2))
		table.remove(p, 2)
	}
	if p.Size() > 300 {
		t.Errorf("two keys take %d bytes, want at most 300", p.Size())
	}
}

func TestForceTakesTheFewestHits(t *testing.T) {
	p := NewPolicy(&mapTable{states: map[Key]State{1: 3, 2: 1, 3: 2}})
	if k, ok := p.Force(); !ok || k != 2 {
		t.Errorf("Force = %d, %v, want 2, true", k, ok)
	}
}

// recentTable is a mapTable in which all keys but one are recent.
type recentTable struct {
	*mapTable
	idle Key
}

func (t recentTable) IsRecent(hash uint64) bool { return hash != t.Hash(t.idle) }

func TestStepsFindTheOnlyKeyThatIsNotRecent(t *testing.T) {
	const keys, maxSteps = 20, 10_000
	for newKeys := range Key(keys + 1) {
		for idle := range Key(keys) {
			table := recentTable{&mapTable{states: map[Key]State{}}, idle}
			p := NewPolicy(table)
			for k := range Key(keys) {
				table.states[k] = Old.Hit()
				if k < newKeys {
					p.Added(k, table.Hash(k))
				}
			}
			victim, found := p.Step()
			for steps := 0; !found && steps < maxSteps; steps++ {
				victim, found = p.Step()
			}
			if !found || victim != idle {
				t.Fatalf("with %d new keys: got the victim %d (found: %v), want %d", newKeys, victim, found, idle)
			}
		}
	}
}
