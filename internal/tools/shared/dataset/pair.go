package dataset

import (
	"cmp"
	"context"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/remote"
)

// Pair is two servers, and the keys that go from one to the other.
type Pair struct {
	Source, Target *remote.Conn
	// Slots has the hash slots whose keys count. It is nil unless a server is a cluster node.
	Slots     *hashslot.SlotSet
	Selection Selection // restricts the keys further
}

// OnBoth runs f for the two servers at once. side is 0 for the source, and 1 for the target.
func (p Pair) OnBoth(f func(side int, c *remote.Conn) error) error {
	done := make(chan error)
	go func() { done <- f(1, p.Target) }()
	err := f(0, p.Source)
	return cmp.Or(err, <-done)
}

// Select chooses a database on the source, and its counterpart on the target.
func (p Pair) Select(ctx context.Context, db int) error {
	dbs := [...]int{db, p.Selection.TargetOf(db)}
	return p.OnBoth(func(side int, c *remote.Conn) error { return c.Select(ctx, dbs[side]) })
}

// Info returns a section of INFO from the source and from the target.
func (p Pair) Info(ctx context.Context, section string) (src, dst client.Info, err error) {
	if src, err = p.Source.Info(ctx, section); err == nil {
		dst, err = p.Target.Info(ctx, section)
	}
	return src, dst, err
}

// Walk visits the keys of the source, and then those that only the target has. It names the databases as the source
// does. See Scan for sample.
func (p Pair) Walk(ctx context.Context, sample int, visit Visitor) error {
	err := p.Selection.Scan(ctx, p.Source, p.Slots, sample, func(db int, keys []string) error {
		if err := p.Target.Select(ctx, p.Selection.TargetOf(db)); err != nil {
			return err
		}
		return visit(db, keys)
	})
	if err != nil {
		return err
	}
	back := p.Selection.Reversed()
	return back.Scan(ctx, p.Target, p.Slots, sample, func(targetDB int, keys []string) error {
		db := back.TargetOf(targetDB)
		if err := p.Source.Select(ctx, db); err != nil {
			return err
		}
		exists, err := p.Source.DoAll(ctx, remote.ForKeys("EXISTS", keys)...)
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
