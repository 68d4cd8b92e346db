package tracking

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"sigrun/internal/net/resp"
)

// prefixes are the prefixes of all clients in broadcasting mode. A key is looked up
// once for each length that prefixes have, not for each prefix.
type prefixes struct {
	mu      sync.RWMutex
	byName  map[string]*prefix
	lengths []int // the distinct prefix lengths, ascending
	count   atomic.Int64
}

type prefix struct {
	clients []*Client // in order of arrival; copy-on-write
}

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
	for _, name := range has {
		p := ps.byName[name]
		if p == nil {
			p = &prefix{}
			ps.byName[name] = p
		}
		if i := slices.Index(p.clients, a); i >= 0 && a != nil {
			p.clients = slices.Clone(p.clients)
			p.clients[i] = b
		} else {
			p.clients = append(p.clients[:len(p.clients):len(p.clients)], b)
		}
	}
	for _, name := range had {
		p := ps.byName[name]
		i := slices.Index(p.clients, a)
		if i < 0 {
			continue // b has replaced a above
		}
		p.clients = slices.Delete(slices.Clone(p.clients), i, i+1)
		if len(p.clients) == 0 {
			delete(ps.byName, name)
		}
	}
	ps.count.Store(int64(len(ps.byName)))
	ps.lengths = ps.lengths[:0]
	for name := range ps.byName {
		ps.lengths = append(ps.lengths, len(name))
	}
	slices.Sort(ps.lengths)
	ps.lengths = slices.Compact(ps.lengths)
}

func prefixesOf(c *Client) []string {
	if c == nil || !c.Is(Broadcast) {
		return nil
	}
	return c.Prefixes
}

// clientsOf returns the clients that track a prefix. The caller must not change the list.
func (ps *prefixes) clientsOf(name string) []*Client {
	ps.mu.RLock()
	defer ps.mu.RUnlock()
	if p := ps.byName[name]; p != nil {
		return p.clients
	}
	return nil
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
	for _, n := range ps.lengths {
		if n > len(key) {
			return
		}
		if ps.byName[string(key[:n])] == nil {
			continue
		}
		if ch.by == nil {
			ch.by = map[string]map[dbKey]uint64{}
		}
		keys := ch.by[string(key[:n])]
		if keys == nil {
			keys = map[dbKey]uint64{}
			ch.by[string(key[:n])] = keys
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
		for _, c := range t.prefixes.clientsOf(name) {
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
