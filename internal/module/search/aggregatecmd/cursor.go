package aggregatecmd

import (
	"cmp"
	"fmt"
	"math"

	"sigrun/internal/command"
	"sigrun/internal/module/search"
	"sigrun/internal/module/search/aggregate"
	"sigrun/internal/module/search/args"
)

// cursor is an aggregation between two chunks. It holds no lock.
type cursor struct {
	entry    search.Cursor
	source   resumable
	pipeline *aggregate.Pipeline
	format   rowFormat
	count    int
	fixed    int // bytes for the cursor itself and its command's arguments
	done     bool
}

// resumable is a source that can continue in a later command, with a new view.
type resumable interface {
	aggregate.Source
	attach(v *search.View)
	// detach forgets the view. It returns about how many bytes the source holds, and the error that ended it early, if
	// any.
	detach() (bytes int, err error)
}

// DefaultCursorCount is how many rows a cursor returns at a time.
const DefaultCursorCount = 1000

// parseCursor reads the options of WITHCURSOR.
func (f Commands) parseCursor(a *command.Args) *cursor {
	maxIdle := f.svc.Config.Int(search.SettingCursorMaxIdle)
	k := &cursor{count: DefaultCursorCount}
	k.entry = search.Cursor{MaxIdle: maxIdle, State: k}
	for {
		switch {
		case a.Flag("count"):
			k.count = int(args.Int(a, "COUNT", 1, math.MaxUint32))
		case a.Flag("maxidle"):
			k.entry.MaxIdle = min(args.Int(a, "MAXIDLE", 1, math.MaxUint32), maxIdle)
		default:
			return k
		}
	}
}

// adopt makes k the cursor of the request in c.
func (k *cursor) adopt(c *command.Ctx, ix *search.Index, r *search.Request, format rowFormat) {
	const cursorBytes, argumentBytes = 2048, 64
	r.Keep(ix.Schema())
	r.Chunk = k.count
	k.entry.Index = ix
	k.entry.Request = r
	k.format = format
	k.fixed = cursorBytes
	for _, arg := range c.Argv {
		k.fixed += argumentBytes + len(arg)
	}
}

// fewDocuments is the index size up to which a cursor simply lists all matching keys at the start.
const fewDocuments = 64

// markStart puts the cursor before all documents of v. That must precede the view's first pause.
func (k *cursor) markStart(v *search.View) {
	k.entry.Close() // release the resume point of an earlier attempt
	k.entry.ResumePoint = v.Index().NewResumePoint()
}

// start writes the first chunk. It lists all matches up front if rerunning the query for each chunk would cost more, or
// would find different documents.
func (k *cursor) start(c *command.Ctx, plan *aggregate.Plan, found *matchSource) (err error) {
	if found.matches.Expensive || found.view.Index().Docs.Len() <= fewDocuments {
		k.entry.Close()
		k.entry.ResumePoint = nil
		k.source, err = listRemaining(found)
	} else {
		k.source = &replanned{matchSource: found, request: k.entry.Request, resumePoint: k.entry.ResumePoint}
	}
	if err == nil {
		k.pipeline, err = plan.Start(k.source)
	}
	if err != nil {
		return err
	}
	return k.read(c, found.view)
}

// read writes the next chunk of rows. The caller appends the cursor id.
func (k *cursor) read(c *command.Ctx, v *search.View) (err error) {
	k.source.attach(v)
	c.W.Array(2)
	k.done, err = rowWriter{c.W, v, k.format}.chunk(k.pipeline, k.count)
	profile(k.entry.Request.Profiler, k.pipeline)
	return cmp.Or(k.endRead(), err)
}

// endRead detaches k from the view and records the memory that k keeps. It returns the error that ended the source
// early, if any.
func (k *cursor) endRead() error {
	held, err := k.source.detach()
	k.entry.Bytes = k.fixed + held + k.pipeline.ReleaseResult()
	return err
}

// park keeps k for the next read, and returns its id.
func (f Commands) park(c *command.Ctx, k *cursor) (id int64, err error) {
	k.entry.Request.Resumed = true
	k.entry.Request.Profiler = nil // FT.PROFILE covers only the first chunk
	return f.svc.Cursors.Park(&k.entry, c.Now(), f.svc.Config.Int(search.SettingIndexCursorLimit))
}

// withCursor runs query. If k is not nil, it then parks k for the next read or closes it, and ends the reply with the
// cursor id.
func (f Commands) withCursor(c *command.Ctx, k *cursor, query func() error) error {
	if k == nil {
		return query()
	}
	mark, id := c.W.Mark(), int64(0)
	defer func() {
		if id == 0 {
			k.entry.Close()
		}
	}()
	err := query()
	if err == nil && !k.done {
		id, err = f.park(c, k)
	}
	if err != nil {
		c.W.Buf = c.W.Buf[:mark]
		return err
	}
	c.W.Int(id)
	return nil
}

// Cursor is FT.CURSOR READ|DEL|GC index id [COUNT n].
func (f Commands) Cursor(c *command.Ctx) error {
	a := c.Args(3)
	id := a.IntOr("Bad cursor ID")
	count := 0
	if a.Option("count") {
		count = int(a.IntIn(0, math.MaxInt64, command.ReplyError(fmt.Sprintf("Bad value for COUNT: `%s`", a.Peek()))))
	}
	if a.More() {
		a.Failf("Unknown argument `%s`", a.Peek())
	}
	ix, err := f.svc.Catalog.Open(c, c.Arg(2))
	if err = cmp.Or(a.Err(), err); err != nil {
		return err
	}

	cursors := &f.svc.Cursors
	switch subcommand := c.Args(1); {
	case subcommand.Flag("read"):
		return f.resume(c, ix, id, count)
	case subcommand.Flag("del"):
		return closeCursor(c, cursors.Take(ix, id, c.Now()))
	case subcommand.Flag("gc"):
		c.W.Int(int64(cursors.Expire(c.Now())))
		return nil
	}
	return command.Errorf("ERR unknown subcommand '%.128s'", c.Arg(1))
}

func closeCursor(c *command.Ctx, entry *search.Cursor) error {
	if entry == nil {
		return command.ReplyError("Cursor does not exist")
	}
	entry.Close()
	c.W.OK()
	return nil
}

// resume writes the next chunk of a cursor. A count of 0 keeps the size of its chunks.
func (f Commands) resume(c *command.Ctx, ix *search.Index, id int64, count int) error {
	entry := f.svc.Cursors.Take(ix, id, c.Now())
	if entry == nil {
		return command.Errorf("Cursor not found, id: %d", id)
	}
	c.ForbidRestart()
	k := entry.State.(*cursor)
	k.count = cmp.Or(count, k.count)
	k.entry.Request.Chunk = k.count
	return f.withCursor(c, k, func() error {
		return f.svc.Read(c, entry.Index, k.entry.Request, func(v *search.View) error { return k.read(c, v) })
	})
}
