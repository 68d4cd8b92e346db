package verify

import (
	"context"
	"maps"
	"math"
	"slices"
	"strconv"

	"sigrun/internal/tools/migrate/remote"
)

// Batch is how many keys to handle in one pipeline.
const Batch = 256

// Visitor gets a batch of keys from database db, which is selected.
type Visitor func(db int, keys []string) error

// Walk visits the keys of the source, and then those that only the target has. See Scan for
// sample.
func (p Pair) Walk(ctx context.Context, sample int, visit Visitor) error {
	err := Scan(ctx, p.Source, sample, func(db int, keys []string) error {
		if err := p.Target.Select(ctx, db); err != nil {
			return err
		}
		return visit(db, keys)
	})
	if err != nil {
		return err
	}
	return Scan(ctx, p.Target, sample, func(db int, keys []string) error {
		if err := p.Source.Select(ctx, db); err != nil {
			return err
		}
		exists, err := p.Source.All(ctx, remote.ForKeys("EXISTS", keys)...)
		if err != nil {
			return err
		}
		var extra []string
		for i, key := range keys {
			if exists[i].Int() == 0 {
				extra = append(extra, key)
			}
		}
		return visit(db, extra)
	})
}

// Scan visits every key that exists throughout the call, at least once. If sample is positive
// it visits about that many random keys instead, some from every database.
func Scan(ctx context.Context, c *remote.Conn, sample int, visit Visitor) error {
	info, err := c.Info(ctx, "keyspace")
	if err != nil {
		return err
	}
	sizes, share := info.Databases(), float64(sample)/float64(max(info.Keys(), 1))
	for _, db := range slices.Sorted(maps.Keys(sizes)) {
		next := everyKey(ctx, c)
		if share > 0 && share < 1 {
			next = randomKeys(ctx, c, int(math.Ceil(share*float64(sizes[db]))))
		}
		for more := true; more; {
			var keys []string
			if err = c.Select(ctx, db); err != nil { // visit may have selected another
				return err
			}
			if keys, more, err = next(); err != nil {
				return err
			}
			if err = visit(db, keys); err != nil {
				return err
			}
		}
	}
	return nil
}

type nextBatch func() (keys []string, more bool, err error)

func everyKey(ctx context.Context, c *remote.Conn) nextBatch {
	cursor := "0"
	return func() ([]string, bool, error) {
		page, err := c.Do(ctx, "SCAN", cursor, "COUNT", strconv.Itoa(Batch))
		cursor = page.At(0).Text
		return page.At(1).Texts(), cursor != "0", err
	}
}

func randomKeys(ctx context.Context, c *remote.Conn, draws int) nextBatch {
	seen := map[string]bool{}
	return func() (keys []string, more bool, err error) {
		replies, err := c.All(ctx, slices.Repeat([]remote.Command{{"RANDOMKEY"}}, min(draws, Batch))...)
		for _, r := range replies {
			if !r.Nil && !seen[r.Text] {
				keys, seen[r.Text] = append(keys, r.Text), true
			}
		}
		draws -= Batch
		return keys, draws > 0, err
	}
}
