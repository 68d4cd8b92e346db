package aggregates

import (
	"cmp"
	"math"

	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/search"
	"sigrun/internal/search/aggregate"
	"sigrun/internal/search/args"
	"sigrun/internal/search/expr"
)

// cursor is an aggregation between two chunks. It holds no lock. It knows which keys matched
// at its start, and reads their fields when their turn comes.
type cursor struct {
	slot     search.Cursor
	request  *search.Request
	source   *listed
	pipeline *aggregate.Pipeline
	count    int
	done     bool
}

func (f family) parseCursor(a *args.Reader) *cursor {
	maxIdle := f.svc.Config.Int(config.SearchCursorMaxIdle)
	k := &cursor{count: 1000, request: f.svc.NewRequest(nil)}
	for k.slot = (search.Cursor{MaxIdle: maxIdle, State: k}); ; {
		switch {
		case a.Flag("count"):
			k.count = int(a.Int("COUNT", 1, math.MaxUint32))
		case a.Flag("maxidle"):
			k.slot.MaxIdle = min(a.Int("MAXIDLE", 1, math.MaxUint32), maxIdle)
		default:
			return k
		}
	}
}

func (k *cursor) prepare(q *aggregation, source *listed) {
	r := k.request
	r.Dialect, r.Expand, r.Timeout, r.Once = q.request.Dialect, q.request.Expand, q.request.Timeout, true
	k.slot.Index, k.source = source.index, source
}

// start lists the matches and writes the first chunk.
func (k *cursor) start(c *command.Ctx, q *aggregation, found *matched) (err error) {
	k.prepare(q, newListed(found.index, found.view, found.properties))
	if k.pipeline, err = q.plan.Start(k.source); err != nil {
		return err
	}
	for values := make([]expr.Value, len(found.properties)); k.source.bytes <= aggregate.MaxBytes; clear(values) {
		doc, ok := found.Next(values)
		if !ok {
			return k.read(c, found.view)
		}
		k.source.add(found.find(doc).Key(), values)
	}
	return aggregate.ErrTooLarge
}

// read writes the next chunk, which park must follow.
func (k *cursor) read(c *command.Ctx, v *search.View) (err error) {
	k.source.view, k.source.now = v, c.Now()
	c.W.Array(2)
	k.done, err = replier{c.W, v, k.request.Expand}.chunk(k.pipeline, k.count)
	k.source.view = nil
	return err
}

// park keeps k for the next read, and ends the reply that began at mark with its id.
func (f family) park(c *command.Ctx, k *cursor, mark int) error {
	if k.done {
		c.W.Int(0)
		return nil
	}
	k.slot.Bytes = k.source.bytes + k.pipeline.Bytes()
	id, err := f.svc.Cursors.Park(&k.slot, c.Now(), f.svc.Config.Int(config.SearchIndexCursorLimit))
	if c.W.Int(id); err != nil {
		c.W.Buf = c.W.Buf[:mark]
	}
	return err
}

// runCursor answers FT.CURSOR READ|DEL|GC index id [COUNT n].
func (f family) runCursor(c *command.Ctx) error {
	a, count := args.New(c.Argv[3:]), 0
	id := a.IntOr(math.MinInt64, math.MaxInt64, "", "Bad cursor ID")
	if a.Left() >= 2 && a.Flag("count") {
		count = int(a.IntOr(0, math.MaxInt64, "", "Bad value for COUNT"))
	}
	ix, err := f.svc.Open(c, c.Arg(2))
	switch sub := c.Args(1); {
	case a.Err() != nil || err != nil:
		return cmp.Or(a.Err(), err)
	case sub.Flag("read"):
		return f.resume(c, f.svc.Cursors.Take(ix, id, c.Now()), count)
	case sub.Flag("gc"):
		c.W.Int(int64(f.svc.Cursors.Expire(c.Now())))
	case !sub.Flag("del"):
		return command.ReplyError("Unknown subcommand")
	case f.svc.Cursors.Take(ix, id, c.Now()) == nil:
		return command.ReplyError("Cursor does not exist")
	default:
		c.W.OK()
	}
	return nil
}

func (f family) resume(c *command.Ctx, slot *search.Cursor, count int) error {
	if slot == nil {
		return command.ReplyError("Cursor not found")
	}
	k, mark := slot.State.(*cursor), c.W.Mark()
	k.count = cmp.Or(count, k.count)
	if err := f.svc.Read(c, slot.Index, k.request, func(v *search.View) error { return k.read(c, v) }); err != nil {
		return err
	}
	return f.park(c, k, mark)
}
