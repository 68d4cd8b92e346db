package dataset

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"
	"strconv"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/tools/shared/remote"
)

// BatchSize is how many keys to handle in one pipeline.
const BatchSize = 256

// Visitor gets a batch of keys from database db, which is selected.
type Visitor func(db int, keys []string) error

// Scan visits every key of one server that exists throughout the call, at least once. If sample is positive
// it visits about that many random keys instead, some from every database. Unless slots is nil, only their keys count.
func Scan(ctx context.Context, c *remote.Conn, slots *hashslot.SlotSet, sample int, visit Visitor) error {
	return Selection{}.Scan(ctx, c, slots, sample, visit)
}

// Scan is the function Scan for the selected keys of a source.
func (s Selection) Scan(ctx context.Context, c *remote.Conn, slots *hashslot.SlotSet, sample int, visit Visitor) error {
	info, err := c.Info(ctx, "keyspace")
	if err != nil {
		return err
	}
	sizes := info.Databases()
	maps.DeleteFunc(sizes, func(db int, _ int64) bool { return !s.HasDB(db) })
	share := float64(sample) / float64(max(s.MaxKeys(info), 1))

	for _, db := range slices.Sorted(maps.Keys(sizes)) {
		next := everyKey(ctx, c)
		if share > 0 && share < 1 {
			draws := int(math.Ceil(share * float64(sizes[db])))
			next = randomKeys(ctx, c, draws)
		}
		if err := visitDatabase(ctx, c, db, s.filter(next, slots), visit); err != nil {
			return err
		}
	}
	return nil
}

func visitDatabase(ctx context.Context, c *remote.Conn, db int, next nextBatch, visit Visitor) error {
	for {
		if err := c.Select(ctx, db); err != nil { // visit may have selected another
			return err
		}
		keys, more, err := next()
		if err != nil {
			return err
		}
		if err := visit(db, keys); err != nil || !more {
			return err
		}
	}
}

// nextBatch is an iterator over batches of keys.
type nextBatch func() (keys []string, more bool, err error)

// filter removes the keys from each batch that are not selected, or not in the slots. slots may be nil.
func (s Selection) filter(next nextBatch, slots *hashslot.SlotSet) nextBatch {
	isOutside := func(key string) bool {
		return !s.matches(key) || slots != nil && !slots.Has(hashslot.Slot([]byte(key)))
	}
	return func() ([]string, bool, error) {
		keys, more, err := next()
		return slices.DeleteFunc(keys, isOutside), more, err
	}
}

// everyKey iterates over the selected database with SCAN.
func everyKey(ctx context.Context, c *remote.Conn) nextBatch {
	var cursor Cursor
	return func() ([]string, bool, error) {
		keys, err := cursor.Next(ctx, c, "*", BatchSize)
		return keys, !cursor.IsDone(), err
	}
}

// randomKeys draws keys from the selected database, and leaves out those that it has drawn before.
func randomKeys(ctx context.Context, c *remote.Conn, draws int) nextBatch {
	seen := map[string]bool{}
	return func() (keys []string, more bool, err error) {
		commands := slices.Repeat([]remote.Command{{"RANDOMKEY"}}, min(draws, BatchSize))
		replies, err := c.DoAll(ctx, commands...)
		for _, key := range replies {
			if !key.Nil && !seen[key.Text] {
				seen[key.Text] = true
				keys = append(keys, key.Text)
			}
		}
		draws -= BatchSize
		return keys, draws > 0, err
	}
}

// Cursor iterates over the selected database with SCAN. The zero value is the beginning.
type Cursor string

// IsDone reports whether Next has returned the last keys.
func (cursor Cursor) IsDone() bool { return cursor == "0" }

// Next returns those among the next count keys or so that match a pattern.
func (cursor *Cursor) Next(ctx context.Context, c *remote.Conn, pattern string, count int) ([]string, error) {
	page, err := c.Do(ctx, "SCAN", cmp.Or(string(*cursor), "0"), "MATCH", pattern, "COUNT", strconv.Itoa(count))
	if err != nil {
		return nil, err
	}
	*cursor = Cursor(page.At(0).Text)
	return page.At(1).Texts(), nil
}
