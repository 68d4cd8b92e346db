package tracking

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"sigrun/internal/acl"
)

// Mode is how a client tracks.
type Mode uint8

// Modes, as the options of CLIENT TRACKING name them.
const (
	Broadcast Mode = 1 << iota // tracks all keys with certain prefixes, read or not
	OptIn                      // tracks only reads that follow CLIENT CACHING YES
	OptOut                     // tracks all reads except after CLIENT CACHING NO
	NoLoop                     // gets no invalidations for its own changes
)

// Client holds a connection's CLIENT TRACKING ON options. Except for the atomic fields it is
// immutable: the next CLIENT TRACKING creates a new Client.
type Client struct {
	ID    uint64
	Owner any // for the caller's use
	Mode  Mode
	// Prefixes are the sorted key prefixes for Broadcast mode. There is at least one, which may be empty.
	Prefixes []string
	// Target receives the notifications. It is nil if the client receives them itself.
	Target *Target
	// Broken is set once Target was found to be gone.
	Broken atomic.Bool
	// Readable is the keys whose names a broadcast may tell the client. nil stands for all.
	Readable atomic.Pointer[acl.Readable]
}

// Is reports whether c has all of these modes.
func (c *Client) Is(m Mode) bool { return c.Mode&m == m }

// Memory estimates c's size in bytes.
func (c *Client) Memory() int {
	n := clientBytes
	for _, p := range c.Prefixes {
		n += prefixBytes + len(p)
	}
	return n
}

// clientBytes is about what a client takes, and prefixBytes one of its prefixes, with
// its places in the tables.
const (
	clientBytes = 160
	prefixBytes = 64
)

// Target is a connection that receives other clients' notifications.
type Target struct {
	ID    uint64
	Owner any
	Gone  atomic.Bool // the connection is closed
}

// Clients is the set of tracking clients.
type Clients struct {
	mu    sync.RWMutex
	byID  map[uint64]*Client
	count atomic.Int64
}

// Len is how many clients track.
func (cs *Clients) Len() int64 { return cs.count.Load() }

// Find is the client with an id, or nil.
func (cs *Clients) Find(id uint64) *Client {
	cs.mu.RLock()
	defer cs.mu.RUnlock()
	return cs.byID[id]
}

// All returns all clients, in no particular order.
func (cs *Clients) All() []*Client {
	cs.mu.RLock()
	defer cs.mu.RUnlock()
	all := make([]*Client, 0, len(cs.byID))
	for _, c := range cs.byID {
		all = append(all, c)
	}
	return all
}

// Enable starts tracking for c, replacing any Client with the same ID.
func (t *Table) Enable(c *Client) {
	cs := &t.Clients
	cs.mu.Lock()
	old := cs.byID[c.ID]
	cs.byID[c.ID] = c
	cs.count.Store(int64(len(cs.byID)))
	cs.mu.Unlock()
	t.prefixes.replace(old, c)
}

// Disable stops tracking for c.
func (t *Table) Disable(c *Client) {
	cs := &t.Clients
	cs.mu.Lock()
	known := cs.byID[c.ID] == c
	if known {
		delete(cs.byID, c.ID)
		cs.count.Store(int64(len(cs.byID)))
	}
	cs.mu.Unlock()
	if known {
		t.prefixes.replace(c, nil)
	}
}

// Overlap is two prefixes of which one begins with the other.
type Overlap struct {
	Prefix, Other string
	Existing      bool // Other is one that the client has already
}

// Overlapping finds the first prefix that overlaps with one of those that the
// client has, or with one that is given after it.
func Overlapping(have, given []string) (o Overlap, found bool) {
	for i, p := range given {
		for _, old := range have {
			if overlap(old, p) {
				return Overlap{p, old, true}, true
			}
		}
		for _, next := range given[i+1:] {
			if overlap(p, next) {
				return Overlap{p, next, false}, true
			}
		}
	}
	return o, false
}

func overlap(a, b string) bool {
	n := min(len(a), len(b))
	return a[:n] == b[:n]
}

// Merge returns the sorted union of both lists of prefixes.
func Merge(have, given []string) []string {
	all := append(slices.Clone(have), given...)
	slices.Sort(all)
	return slices.Compact(all)
}

func errCount(have, counted int64) error {
	return fmt.Errorf("tracking: %d keys, counted %d", have, counted)
}
