package vfs

import (
	"bytes"
	"sort"

	"sigrun/internal/base/rng"
)

// CrashClone returns what the disk could hold if the power were cut now. chance picks
// among the possibilities, and m is unaffected.
//
// Synced bytes and directory entries always survive, and so does some prefix of a
// directory's later edits. A file that has only grown since its Sync keeps the synced
// bytes and part of the rest. A file changed in other ways has either its synced or its
// current bytes. A file whose directory entry is lost disappears, even if its bytes
// were synced.
func (m *Mem) CrashClone(chance *rng.Source) *Mem { return m.crash(chance, survivingData) }

// TornClone returns what a disk that tears and reorders writes could hold after a power cut now. Each 64-byte sector
// that has changed since its file's Sync independently has its synced or its current bytes. The file's length lies
// between the synced and the current one, and a new sector that is lost reads as zeros.
func (m *Mem) TornClone(chance *rng.Source) *Mem { return m.crash(chance, tornData) }

// crash returns a copy of m after a power cut. survive chooses the surviving bytes of each file.
func (m *Mem) crash(chance *rng.Source, survive func(*memNode, *rng.Source) []byte) *Mem {
	m.mu.Lock()
	defer m.mu.Unlock()
	chosen := m.closure(m.lastKept(chance))
	kept := map[*memNode]map[string]*memNode{}
	for i, e := range m.journal {
		if !chosen[i] {
			continue
		}
		for _, s := range e {
			if s.dir == nil {
				continue
			}
			if kept[s.dir] == nil {
				kept[s.dir] = copyEntries(s.dir.durable)
			}
			s.put(kept[s.dir])
		}
	}
	c := cloner{chance: chance, survive: survive, kept: kept, done: map[*memNode]*memNode{}}
	return &Mem{root: c.clone(m.root)}
}

// lastKept chooses for each directory the last of its edits that survives, and
// returns a function that tells whether edit i is one of them. REQUIRES: m.mu.
func (m *Mem) lastKept(chance *rng.Source) func(i int) bool {
	edits := map[*memNode][]int{}
	var order []*memNode // maps iterate in no fixed order; a seed must give one result
	for i, e := range m.journal {
		for _, s := range e {
			if s.dir == nil {
				continue
			}
			if edits[s.dir] == nil {
				order = append(order, s.dir)
			}
			edits[s.dir] = append(edits[s.dir], i)
		}
	}
	last := map[int]bool{}
	for _, dir := range order {
		list := edits[dir]
		if n := int(chance.Uint64n(uint64(len(list) + 1))); n > 0 {
			last[list[n-1]] = true
		}
	}
	return func(i int) bool { return last[i] }
}

// cloner copies the nodes that survive a crash.
type cloner struct {
	chance  *rng.Source
	survive func(*memNode, *rng.Source) []byte
	kept    map[*memNode]map[string]*memNode // surviving entries where they differ from the durable ones
	done    map[*memNode]*memNode
}

func (c *cloner) clone(n *memNode) *memNode {
	if d := c.done[n]; d != nil {
		return d
	}
	d := &memNode{dir: n.dir, mode: n.mode}
	c.done[n] = d
	if !n.dir {
		d.data = c.survive(n, c.chance)
		d.synced = append([]byte(nil), d.data...)
		return d
	}
	entries := n.durable
	if k, ok := c.kept[n]; ok {
		entries = k
	}
	d.entries = map[string]*memNode{}
	for _, name := range sortedNames(entries) {
		d.entries[name] = c.clone(entries[name])
	}
	d.durable = copyEntries(d.entries)
	return d
}

// survivingData returns a fresh copy of the bytes of n that the crash left.
func survivingData(n *memNode, chance *rng.Source) []byte {
	if bytes.HasPrefix(n.data, n.synced) {
		more := uint64(len(n.data) - len(n.synced))
		keep := uint64(len(n.synced)) + chance.Uint64n(more+1)
		return append([]byte(nil), n.data[:keep]...)
	}
	if chance.Uint64n(2) == 0 {
		return append([]byte(nil), n.synced...)
	}
	return append([]byte(nil), n.data...)
}

// tornSector is far smaller than a real sector, so that small files are torn too.
const tornSector = 64

// tornData returns the bytes of n that survive a power cut in which each unsynced sector is written or lost at random.
func tornData(n *memNode, chance *rng.Source) []byte {
	shorter, longer := min(len(n.data), len(n.synced)), max(len(n.data), len(n.synced))
	size := shorter
	if longer > shorter {
		lengths := [...]int{shorter, longer, shorter + int(chance.Uint64n(uint64(longer-shorter)))}
		size = lengths[chance.Uint64n(uint64(len(lengths)))]
	}
	data := make([]byte, size)
	copy(data, n.synced)
	written := min(size, len(n.data))
	for at := 0; at < written; at += tornSector {
		end := min(at+tornSector, written)
		if !bytes.Equal(data[at:end], n.data[at:end]) && chance.Uint64n(2) == 0 {
			copy(data[at:end], n.data[at:end])
		}
	}
	return data
}

// Clone returns an independent copy of m as it is now: what is left after the
// process, but not the machine, has died. What was not durable still isn't.
func (m *Mem) Clone() *Mem {
	m.mu.Lock()
	defer m.mu.Unlock()
	c := copier{nil: nil}
	d := &Mem{root: c.copy(m.root)}
	for _, e := range m.journal {
		for i := range e { // e is a copy
			e[i].dir, e[i].node = c.copy(e[i].dir), c.copy(e[i].node)
		}
		d.journal = append(d.journal, e)
	}
	return d
}

// copier has the copy of each node.
type copier map[*memNode]*memNode

func (c copier) copy(n *memNode) *memNode {
	if d, done := c[n]; done {
		return d
	}
	d := &memNode{dir: n.dir, mode: n.mode, data: bytes.Clone(n.data), synced: bytes.Clone(n.synced)}
	c[n] = d
	if n.dir {
		d.entries, d.durable = c.copyAll(n.entries), c.copyAll(n.durable)
	}
	return d
}

func (c copier) copyAll(entries map[string]*memNode) map[string]*memNode {
	all := make(map[string]*memNode, len(entries))
	for name, n := range entries {
		all[name] = c.copy(n)
	}
	return all
}

func copyEntries(m map[string]*memNode) map[string]*memNode {
	out := make(map[string]*memNode, len(m))
	for k, v := range m {
		out[k] = v
	}
	return out
}

func sortedNames(m map[string]*memNode) []string {
	out := make([]string, 0, len(m))
	for name := range m {
		out = append(out, name)
	}
	sort.Strings(out)
	return out
}
