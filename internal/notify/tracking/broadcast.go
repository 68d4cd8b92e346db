package tracking

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"sigrun/internal/ds/prefixlen"
	"sigrun/internal/net/resp"
)

// prefixes are the prefixes of all clients in broadcasting mode. A key is looked up
// once for each length that prefixes have, not for each prefix.
type prefixes struct {
	mu      sync.RWMutex
	byName  prefixlen.Lists[*entry]
	entries map[*Client]*entry
	count   atomic.Int64
}

// entry stands for a client in the lists of all its prefixes. It is nil once the client has left.
type entry struct{ atomic.Pointer[Client] }

// Gone implements prefixlen.Member.
func (e *entry) Gone() bool { return e.Load() == nil }

// Prefixes is the number of different prefixes.
func (t *Table) Prefixes() int64 { return t.prefixes.count.Load() }

// replace puts b in a's place; either may be nil, or not in broadcasting mode.
func (ps *prefixes) replace(a, b *Client) {
	had, has := prefixesOf(a), prefixesOf(b)
	if len(had)+len(has) == 0 {
		return
	}
	ps.mu.Lock()
	defer ps.mu.Unlock()
	e := ps.entries[a]
	delete(ps.entries, a)
	added, keepsAll := addedTo(had, has)
	if e == nil || !keepsAll {
		ps.leave(e, had)
		e, added = new(entry), has
	}
	if len(has) > 0 {
		e.Store(b)
		ps.join(e, b, added)
	}
	ps.count.Store(int64(ps.byName.Len()))
}

// addedTo compares two sorted lists. It returns the names that only after has, and whether after has all the others.
func addedTo(before, after []string) (added []string, keepsAll bool) {
	for _, name := range after {
		if len(before) > 0 && before[0] == name {
			before = before[1:]
		} else {
			added = append(added, name)
		}
	}
	return added, len(before) == 0
}

// join adds e, the entry of c, to more prefixes.
func (ps *prefixes) join(e *entry, c *Client, names []string) {
	if ps.entries == nil {
		ps.entries = map[*Client]*entry{}
	}
	ps.entries[c] = e
	for _, name := range names {
		ps.byName.Add(name, e)
	}
}

// leave ends e, and takes it out of all its prefixes. It is nil if there are none.
func (ps *prefixes) leave(e *entry, names []string) {
	for _, name := range names {
		e.Store(nil)
		ps.byName.NoteGone(name)
	}
}

func prefixesOf(c *Client) []string {
	if c == nil || !c.Is(Broadcast) {
		return nil
	}
	return c.Prefixes
}

// clientsOf returns the entries of the clients that track a prefix. The caller must not change the list.
func (ps *prefixes) clientsOf(name string) []*entry {
	ps.mu.RLock()
	defer ps.mu.RUnlock()
	return ps.byName.Of(name)
}

// Changes collects the keys that one goroutine changed during its turn and that clients
// in broadcasting mode track. The zero value is empty.
type Changes struct {
	by map[string]map[dbKey]uint64 // prefix → key → ID of the last client to change the key, or 0
}

// dbKey is a key with its database. Invalidations name no database, but a user's rights depend on it.
type dbKey struct {
	name string
	db   int
}

// Note records that the client with ID by changed a key of database db. 0 means no client.
func (ch *Changes) Note(t *Table, db int, key []byte, by uint64) {
	if t.prefixes.count.Load() == 0 {
		return
	}
	ps := &t.prefixes
	ps.mu.RLock()
	defer ps.mu.RUnlock()
	for prefix := range ps.byName.Covering(key) {
		if ch.by == nil {
			ch.by = map[string]map[dbKey]uint64{}
		}
		keys := ch.by[string(prefix)]
		if keys == nil {
			keys = map[dbKey]uint64{}
			ch.by[string(prefix)] = keys
		}
		keys[dbKey{string(key), db}] = by
	}
}

// Empty reports whether there are no changes to announce.
func (ch *Changes) Empty() bool { return len(ch.by) == 0 }

// Tell announces the changes and empties ch. For each prefix in ascending order, it
// calls send with each interested client and the sorted keys as a RESP array. send must
// not retain the array.
func (ch *Changes) Tell(t *Table, send func(c *Client, keys []byte)) {
	var all, some []byte
	for _, name := range slices.Sorted(maps.Keys(ch.by)) {
		changed := ch.by[name]
		keys := slices.SortedFunc(maps.Keys(changed), func(a, b dbKey) int { return strings.Compare(a.name, b.name) })
		all = appendKeys(all[:0], keys, nil)
		for _, e := range t.prefixes.clientsOf(name) {
			c := e.Load()
			if c == nil {
				continue
			}
			readable := c.Readable.Load()
			readsAll := readable == nil || readable.All()
			if readsAll && !c.Is(NoLoop) {
				send(c, all)
				continue
			}
			some = appendKeys(some[:0], keys, func(k dbKey) bool {
				isOwn := c.Is(NoLoop) && changed[k] == c.ID
				return isOwn || !readsAll && !readable.Has(k.db, []byte(k.name))
			})
			if len(some) > 0 {
				send(c, some)
			}
		}
	}
	ch.by = nil
}

// appendKeys appends a RESP array with the distinct names of the sorted keys that are not left out; nothing if all are.
func appendKeys(dst []byte, keys []dbKey, leaveOut func(dbKey) bool) []byte {
	names := make([]string, 0, 64) // most turns change fewer keys, so this stays on the stack
	for _, k := range keys {
		if leaveOut == nil || !leaveOut(k) {
			names = append(names, k.name)
		}
	}
	if len(names) == 0 {
		return dst
	}
	return resp.AppendCommand(dst, slices.Compact(names)...)
}
