// Package keys does the console's work on keys: it counts them by prefix, lists them, and changes them without
// overwriting anybody else's change. In a cluster it covers all primaries.
//
// It never shows the name of a key that the user may not read, although SCAN would.
package keys

import (
	"context"
	"errors"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/telemetry/prefixes"
	"sigrun/internal/tools/shared/bulk"
	"sigrun/internal/tools/shared/dataset"
	"sigrun/internal/tools/shared/gateway"
	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/topology"
)

var errSeparator = errors.New("the separator must have 1 to 8 bytes, and no letter, digit or brace")

func validate(f bulk.Filter) error {
	if !prefixes.ValidSeparator(string(f.Separator)) {
		return errSeparator
	}
	return nil
}

// timeSlice is how long one request works before it reports what it has.
const timeSlice = 300 * time.Millisecond

// scanner iterates over the keys of one node.
type scanner struct {
	bulk.Selection
	cursor dataset.Cursor
	looked int64 // approximate number of keys scanned
}

// next returns the next selected keys. It then rests for as long as the server has worked.
func (s *scanner) next(ctx context.Context, g *gateway.Gateway) (found []bulk.Key, err error) {
	began := clock.Real.Mono()
	err = g.With(ctx, s.Target, func(ctx context.Context, c *remote.Conn) (err error) {
		found, err = s.Next(ctx, c, &s.cursor, func(string) {})
		return err
	})
	if err != nil {
		return nil, err
	}
	s.looked += bulk.BatchKeys
	clock.Sleep(min(clock.Real.Mono().Sub(began), timeSlice))
	return found, nil
}

// Position says where a listing goes on. The zero value is the beginning.
type Position struct {
	Primary int            `json:"primary"` // an index into topology.Primaries
	Cursor  dataset.Cursor `json:"cursor"`
}

// Page is a part of a listing. It may be empty although more keys follow, and a key may come twice.
type Page struct {
	Keys   []bulk.Key `json:"keys"`
	Looked int64      `json:"looked"` // about how many keys it took to find these
	Next   *Position  `json:"next"`   // nil at the end

	Missing []string `json:"missing"` // why some nodes are left out
}

// pageSize is the number of keys at which a page ends.
const pageSize = 100

// List returns the next keys that a filter selects. prefix, unless empty, names a row of the tree that they must be in.
func List(ctx context.Context, g *gateway.Gateway, f bulk.Filter, prefix gateway.Bytes, at Position) (*Page, error) {
	if err := validate(f); err != nil {
		return nil, err
	}
	primaries, _ := topology.Primaries(ctx, g, f.Node) // the tree says so if some are missing
	page := &Page{Keys: []bulk.Key{}, Missing: []string{}}
	until := clock.Real.Mono().Add(timeSlice)
	for at.Primary >= 0 && at.Primary < len(primaries) {
		if len(page.Keys) >= pageSize || clock.Real.Mono() >= until && page.Looked > 0 {
			page.Next = &at
			break
		}
		s := scanner{Filter: f, Folder: prefix, cursor: at.Cursor}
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
		if s.cursor.IsDone() || err != nil {
			at = Position{Primary: at.Primary + 1}
		}
	}
	return page, nil
}
