package forecast

import (
	"sigrun/internal/base/clock"
	"sigrun/internal/base/rng"
	"sigrun/internal/storage/eviction"
	"sigrun/internal/storage/eviction/adaptive"
)

const (
	// maxMembers limits the keys in a simulated cache while the sampling rate is too high, as after the keys have
	// become much smaller. It is twice what the largest one should hold.
	maxMembers = 8 * sampleKeys / stripes
	// candidates is how many keys a sampling policy compares. It is above the default of maxmemory-samples, to make up
	// for the real evictor's pool.
	candidates = 8
	// expiryChecks is how many members are checked for expiry before each eviction.
	expiryChecks = 16
)

// miniature is a simulated cache without values. It implements adaptive.Table, with indexes of members as keys.
type miniature struct {
	scenario   Scenario
	policy     eviction.Policy
	adaptive   *adaptive.Policy // nil unless the policy is adaptive
	recent     adaptive.Recent  // unused unless the policy is adaptive
	entries    map[ID]*entry    // shared with the other miniatures of the stripe
	members    []member         // the cached keys, unordered
	used, room int64            // current size and capacity, in bytes
	hand       int              // the index at which Next has stopped
	swept      int              // the index at which findExpired has stopped
	random     *rng.Source
}

// member is a key in a miniature.
type member struct {
	entry  *entry
	expiry clock.UnixMilli
	bits   uint32 // access bits; see eviction.Clock
}

func newMiniature(scenario Scenario, p eviction.Policy, entries map[ID]*entry) *miniature {
	m := &miniature{scenario: scenario, policy: p, entries: entries, random: rng.NewRandom()}
	if p.Adaptive() {
		m.adaptive = adaptive.NewPolicy(m)
		m.recent = adaptive.NewGenerations().NewRecent()
	}
	return m
}

// lookup returns the member for e, or nil. It removes a member that has expired.
func (m *miniature) lookup(e *entry, now clock.UnixMilli) *member {
	place := e.places[m.scenario]
	if place == 0 {
		return nil
	}
	if held := &m.members[place-1]; held.expiry >= now {
		return held
	}
	m.remove(e)
	return nil
}

func (e *entry) unused() bool { return e.places == [scenarios]uint16{} }

// add stores e, which is not a member.
func (m *miniature) add(e *entry, a *Access) {
	m.used += int64(e.size)
	m.makeRoom(a)
	if e.unused() {
		m.entries[e.id] = e
	}
	m.members = append(m.members, member{entry: e, expiry: e.expiry(a.Now), bits: a.Clock.Fresh(m.policy)})
	e.places[m.scenario] = uint16(len(m.members))
	if m.adaptive != nil {
		m.adaptive.Added(adaptive.Key(len(m.members)-1), uint64(e.id))
		m.noteRecent(e)
	}
}

func (m *miniature) noteRecent(e *entry) {
	m.recent.Add(uint64(e.id))
	m.recent.Report(len(m.members))
}

// change notes a write to a member, which may have grown.
func (m *miniature) change(held *member, a *Access) {
	held.expiry = held.entry.expiry(a.Now)
	held.bits = a.Clock.Touched(m.policy, held.bits, eviction.Write)
	if m.policy.LRM() {
		held.bits = a.Clock.Fresh(m.policy)
	}
	if m.adaptive != nil {
		m.noteRecent(held.entry)
	}
	m.makeRoom(a)
}

// remove deletes e, which is a member. The last member takes its place.
func (m *miniature) remove(e *entry) {
	place, last := e.places[m.scenario], len(m.members)-1
	bits := m.members[place-1].bits
	m.members[last].entry.places[m.scenario] = place
	m.members[place-1] = m.members[last]
	m.members = m.members[:last]
	m.used -= int64(e.size)
	e.places[m.scenario] = 0
	if e.unused() {
		delete(m.entries, e.id)
	}
	if m.adaptive == nil {
		return
	}
	m.recent.Remove(uint64(e.id))
	if eviction.StateOf(bits).IsNew() {
		m.adaptive.RemovedNew(uint64(e.id))
	}
}

func (m *miniature) makeRoom(a *Access) {
	for len(m.members) > 0 && (m.used > m.room || len(m.members) > maxMembers) {
		m.remove(m.victim(a).entry)
	}
}

// victim returns the member to remove next. Expired ones go first, because the real cache deletes them in the
// background.
func (m *miniature) victim(a *Access) *member {
	if expired := m.findExpired(a.Now); expired != nil {
		return expired
	}
	if m.adaptive == nil {
		return m.sample(a.Clock)
	}
	for {
		if k, ok := m.adaptive.Step(); ok {
			return &m.members[k]
		}
	}
}

// findExpired looks for an expired member among the next few.
func (m *miniature) findExpired(now clock.UnixMilli) *member {
	for range expiryChecks {
		m.swept = m.after(m.swept)
		if c := &m.members[m.swept]; c.expiry < now {
			return c
		}
	}
	return nil
}

// sample returns the best of some random members to evict.
func (m *miniature) sample(clock *eviction.Clock) (best *member) {
	var highest uint64
	for range candidates {
		c := &m.members[m.random.Uint64n(uint64(len(m.members)))]
		if score := clock.ScoreOf(m.policy, c.bits, c.expiry); best == nil || score > highest {
			best, highest = c, score
		}
	}
	return best
}

// after is the index of members that follows i, in a circle.
func (m *miniature) after(i int) int {
	if i+1 < len(m.members) {
		return i + 1
	}
	return 0
}

func (m *miniature) Len() int { return len(m.members) }

func (m *miniature) FindNew(hash uint64) (adaptive.Key, bool) {
	e := m.entries[ID(hash)]
	if e == nil || e.places[m.scenario] == 0 {
		return 0, false
	}
	k := adaptive.Key(e.places[m.scenario] - 1)
	return k, m.State(k).IsNew()
}

func (m *miniature) Next() (adaptive.Key, bool) {
	m.hand = m.after(m.hand)
	return adaptive.Key(m.hand), true
}

// IsRecent spares no key while most are recent, so that there is always a victim.
func (m *miniature) IsRecent(hash uint64) bool {
	return m.recent.Has(hash) && 2*m.recent.Len() < len(m.members)
}

func (m *miniature) Hash(k adaptive.Key) uint64 { return uint64(m.members[k].entry.id) }

func (m *miniature) State(k adaptive.Key) adaptive.State { return eviction.StateOf(m.members[k].bits) }

func (m *miniature) SetState(k adaptive.Key, s adaptive.State) {
	m.members[k].bits = eviction.WithState(m.members[k].bits, s)
}
