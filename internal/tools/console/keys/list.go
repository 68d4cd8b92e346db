// Package keys does the console's work on keys: it counts them by prefix, lists them, and changes them without
// overwriting anybody else's change. In a cluster it covers all primaries.
//
// It never shows the name of a key that the user may not read, although SCAN would.
package keys

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/glob"
	"sigrun/internal/telemetry/prefixes"
	"sigrun/internal/tools/shared/bulk"
	"sigrun/internal/tools/shared/gateway"
	"sigrun/internal/tools/shared/topology"
)

var errSeparator = errors.New("the separator must have 1 to 8 bytes, and no letter, digit or brace")

func validate(f bulk.Filter) error {
	if !prefixes.ValidSeparator(string(f.Separator)) {
		return errSeparator
	}
	return nil
}

// Key describes a key.
type Key struct {
	Name    gateway.Bytes `json:"name"`
	Memory  int64         `json:"memory"` // 0 if the user may not ask
	expires bool
}

const (
	// scanCount is how many keys one SCAN looks at. All other clients wait meanwhile.
	scanCount = 200
	// timeSlice is how long one request works before it reports what it has.
	timeSlice = 300 * time.Millisecond
)

// scanner iterates over the keys of one node with SCAN.
type scanner struct {
	bulk.Filter
	prefix *gateway.Bytes // unless nil, only the keys of this row of the tree
	cursor string         // "" before the first step, and "0" after the last
	looked int64          // approximate number of keys scanned
}

func (s *scanner) done() bool { return s.cursor == "0" }

// next returns the next keys that the filter selects. It then rests for as long as the server has worked.
func (s *scanner) next(ctx context.Context, g *gateway.Gateway) ([]Key, error) {
	began := clock.Real.Mono()
	match, separator := cmp.Or(string(s.Match), "*"), string(s.Separator)
	pattern := match
	if s.prefix != nil {
		pattern = prefixes.Glob(string(*s.prefix), separator)
	}
	r, err := g.Do(ctx, s.Target, "SCAN", cmp.Or(s.cursor, "0"), "COUNT", strconv.Itoa(scanCount), "MATCH", pattern)
	if err != nil {
		return nil, err
	}
	names := slices.DeleteFunc(r.At(1).Texts(), func(name string) bool {
		inRow := s.prefix == nil || prefixes.Covers(string(*s.prefix), separator, name)
		return !inRow || match != "*" && !glob.Match([]byte(match), []byte(name))
	})
	found, err := s.describe(ctx, g, names)
	if err != nil {
		return nil, err
	}
	s.cursor = r.At(0).Text
	s.looked += scanCount
	clock.Sleep(min(clock.Real.Mono().Sub(began), timeSlice))
	return found, nil
}

// describe leaves out the keys that are gone, that the user may not read, or that the filter does not select.
func (s *scanner) describe(ctx context.Context, g *gateway.Gateway, names []string) (found []Key, err error) {
	if len(names) == 0 {
		return nil, nil
	}
	var commands [][]string
	for _, name := range names {
		commands = append(commands, []string{"TYPE", name}, []string{"PTTL", name}, []string{"MEMORY", "USAGE", name})
	}
	replies, err := g.Run(ctx, s.Target, commands...)
	if err != nil {
		return nil, err
	}
	for i, name := range names {
		kind, ttl, memory := replies[3*i], replies[3*i+1], replies[3*i+2]
		// TYPE is allowed on a key that the user may only write. PTTL is not.
		if err := cmp.Or(kind.Err, ttl.Err); gateway.DeniesKey(err) {
			continue
		} else if err != nil {
			return nil, err
		}
		k := Key{Name: gateway.Bytes(name), Memory: memory.Int(), expires: ttl.Int() >= 0}
		hasType := kind.Text != "none" && strings.EqualFold(kind.Text, cmp.Or(s.Type, kind.Text))
		if hasType && k.Memory >= s.MinMemory && !(s.NoTTL && k.expires) {
			found = append(found, k)
		}
	}
	return found, nil
}

// Position says where a listing goes on. The zero value is the beginning.
type Position struct {
	Primary int    `json:"primary"` // an index into topology.Primaries
	Cursor  string `json:"cursor"`
}

// Page is a part of a listing. It may be empty although more keys follow, and a key may come twice.
type Page struct {
	Keys   []Key     `json:"keys"`
	Looked int64     `json:"looked"` // about how many keys it took to find these
	Next   *Position `json:"next"`   // nil at the end

	Missing []string `json:"missing"` // why some nodes are left out
}

// pageSize is the number of keys at which a page ends.
const pageSize = 100

// List returns the next keys that a filter selects. prefix, unless nil, names a row of the tree that they must be in.
func List(ctx context.Context, g *gateway.Gateway, f bulk.Filter, prefix *gateway.Bytes, at Position) (*Page, error) {
	if err := validate(f); err != nil {
		return nil, err
	}
	primaries, _ := topology.Primaries(ctx, g, f.Node) // the tree says so if some are missing
	page := &Page{Keys: []Key{}, Missing: []string{}}
	until := clock.Real.Mono().Add(timeSlice)
	for at.Primary >= 0 && at.Primary < len(primaries) {
		if len(page.Keys) >= pageSize || clock.Real.Mono() >= until && page.Looked > 0 {
			page.Next = &at
			break
		}
		s := scanner{Filter: f, prefix: prefix, cursor: at.Cursor}
		s.Node = primaries[at.Primary]
		found, err := s.next(ctx, g)
		if err != nil && len(primaries) == 1 {
			return nil, err
		}
		if err != nil { // a shard that is down must not hide the keys of those after it
			page.Missing = append(page.Missing, leftOut(s.Node, err))
		}
		page.Keys = append(page.Keys, found...)
		page.Looked += s.looked
		at.Cursor = s.cursor
		if s.done() || err != nil {
			at = Position{Primary: at.Primary + 1}
		}
	}
	return page, nil
}
