package searchcmd

import (
	"cmp"
	"math"

	"sigrun/internal/command"
	"sigrun/internal/module/search"
	"sigrun/internal/module/search/aggregate"
	"sigrun/internal/module/search/args"
	"sigrun/internal/module/search/index"
)

// cursor is an aggregation between two chunks. It holds no lock.
type cursor struct {
	slot     search.Cursor
	request  *search.Request
	source   resumable
	pipeline *aggregate.Pipeline
	count    int
	fixed    int // bytes that it holds because of its command
	done     bool
}

// resumable is a source that can go on in a later view.
type resumable interface {
	aggregate.Source
	enter(v *search.View)
	// leave forgets the view. It returns about how many bytes the source holds, and what has ended
	// it early.
	leave() (bytes int, err error)
}

func (f aggregator) parseCursor(a *command.Args) *cursor {
	maxIdle := f.svc.Config.Int(search.SettingCursorMaxIdle)
	k := &cursor{count: 1000}
	for k.slot = (search.Cursor{MaxIdle: maxIdle, State: k}); ; {
		switch {
		case a.Flag("count"):
			k.count = int(args.Int(a, "COUNT", 1, math.MaxUint32))
		case a.Flag("maxidle"):
			k.slot.MaxIdle = min(args.Int(a, "MAXIDLE", 1, math.MaxUint32), maxIdle)
		default:
			return k
		}
	}
}

// adopt makes k the cursor of the request in c.
func (k *cursor) adopt(c *command.Ctx, ix *search.Index, r *search.Request) {
	const cursorBytes, argumentBytes = 2048, 64
	r.Keep(ix.Schema())
	r.Chunk = k.count
	k.slot.Index, k.request, k.fixed = ix, r, cursorBytes
	for _, arg := range c.Argv {
		k.fixed += argumentBytes + len(arg)
	}
}

// fewDocuments is the size of an index up to which a list of its keys is small.
const fewDocuments = 64

// start writes the first chunk. It lists the matches first where running the query again for each
// chunk would cost more than that, or give other documents.
func (k *cursor) start(c *command.Ctx, plan *aggregate.Plan, found *matched) (err error) {
	k.slot.Close() // of an attempt that has met a busy shard
	if found.matches.Costly || found.index.Len() <= fewDocuments {
		k.slot.Bookmark = nil
		k.source, err = listRemaining(found)
	} else {
		k.slot.Bookmark = index.NewBookmark(found.index.Index)
		k.source = &followed{matched: found, request: k.request, bookmark: k.slot.Bookmark}
	}
	if err == nil {
		k.pipeline, err = plan.Start(k.source)
	}
	if err != nil {
		return err
	}
	return k.read(c, found.view)
}

// read writes the next chunk, without the id.
func (k *cursor) read(c *command.Ctx, v *search.View) (err error) {
	k.source.enter(v)
	c.W.Array(2)
	k.done, err = replier{c.W, v, k.request.Expand}.chunk(k.pipeline, k.count)
	held, failure := k.source.leave()
	k.slot.Bytes = k.fixed + held + k.pipeline.Suspend()
	return cmp.Or(failure, err)
}

// withCursor runs a query. With a cursor, it then keeps that for the next read or closes it, and
// ends the reply with its id.
func (f aggregator) withCursor(c *command.Ctx, k *cursor, query func() error) error {
	if k == nil {
		return query()
	}
	mark, id := c.W.Mark(), int64(0)
	defer func() {
		if id == 0 {
			k.slot.Close()
		}
	}()
	err := query()
	if err == nil && !k.done {
		k.request.Resumed = true
		id, err = f.svc.Cursors.Park(&k.slot, c.Now(), f.svc.Config.Int(search.SettingIndexCursorLimit))
	}
	if err != nil {
		c.W.Buf = c.W.Buf[:mark]
		return err
	}
	c.W.Int(id)
	return nil
}

// runCursor answers FT.CURSOR READ|DEL|GC index id [COUNT n].
func (f aggregator) runCursor(c *command.Ctx) error {
	a, count := command.NewArgs(c.Argv[3:]), 0
	id := args.IntOr(a, math.MinInt64, math.MaxInt64, "", "Bad cursor ID")
	if a.Left() >= 2 && a.Flag("count") {
		count = int(args.IntOr(a, 0, math.MaxInt64, "", "Bad value for COUNT"))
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
	default:
		return closeCursor(c, f.svc.Cursors.Take(ix, id, c.Now()))
	}
	return nil
}

func closeCursor(c *command.Ctx, slot *search.Cursor) error {
	if slot == nil {
		return command.ReplyError("Cursor does not exist")
	}
	slot.Close()
	c.W.OK()
	return nil
}

func (f aggregator) resume(c *command.Ctx, slot *search.Cursor, count int) error {
	if slot == nil {
		return command.ReplyError("Cursor not found")
	}
	k := slot.State.(*cursor)
	k.count = cmp.Or(count, k.count)
	k.request.Chunk = k.count
	return f.withCursor(c, k, func() error {
		return f.svc.Read(c, slot.Index, k.request, func(v *search.View) error { return k.read(c, v) })
	})
}
