package streamcmd

import (
	"sigrun/internal/base/num"
	"sigrun/internal/base/version"
	"sigrun/internal/command"
	"sigrun/internal/datatype/stream"
	"sigrun/internal/datatype/stream/streamlog"
	"sigrun/internal/net/resp"
)

// described looks up the stream that an XINFO command is about.
func described(c *command.Ctx) (s streamlog.Stream, err error) {
	s, ok, err := read(c, c.Keys[0])
	if err == nil && !ok {
		err = command.ErrNoKey
	}
	return s, err
}

// infoCount is how many entries XINFO STREAM FULL shows of each list by default.
const infoCount = 10

// infoArgs is XINFO STREAM parsed.
type infoArgs struct {
	full  bool
	count int64 // 0: all
}

// parseInfo reads XINFO STREAM key [FULL [COUNT n]].
func parseInfo(c *command.Ctx) (p infoArgs, err error) {
	p.count = infoCount
	if len(c.Argv) == 3 {
		return p, nil
	}
	a := c.Args(3)
	p.full = a.Flag("full")
	if !p.full || a.Left() != 0 && (a.Left() != 2 || !a.Flag("count")) {
		return p, c.ErrUsage()
	}
	if a.Left() == 0 {
		return p, nil
	}
	n, ok := num.ParseInt(a.Next())
	switch {
	case !ok:
		return p, command.ErrNotInteger
	case n >= 0:
		p.count = n
	}
	return p, nil
}

// runInfoStream answers XINFO STREAM. It looks up the key before it parses the options.
func runInfoStream(c *command.Ctx) error {
	s, err := described(c)
	if err != nil {
		return err
	}
	p, err := parseInfo(c)
	if err != nil {
		return err
	}
	w, producers := c.W, s.Producers().Summary()
	fields := 10
	if p.full {
		fields = 9
	}
	// Some clients fail on a field that they do not know. So a newer field appears only for a stream that uses its
	// feature, or if the server claims to be a Redis that has the field.
	withProducers := producers.InUse || version.AtLeast(c.Settings.RedisVersion, version.Redis86)
	if withProducers {
		fields += producerFields
	}
	w.Map(fields)
	infoInt(w, "length", int64(s.Len()))
	infoInt(w, "radix-tree-keys", int64(s.Nodes()))
	infoInt(w, "radix-tree-nodes", int64(s.RadixNodes()))
	infoID(w, "last-generated-id", s.LastID())
	infoID(w, "max-deleted-entry-id", s.MaxDeletedID())
	infoInt(w, "entries-added", int64(s.Added()))
	infoID(w, "recorded-first-entry-id", s.FirstID())
	if withProducers {
		infoProducers(w, producers)
	}
	if p.full {
		withReleased := stream.HasReleased(s) || version.AtLeast(c.Settings.RedisVersion, version.Redis88)
		p.entries(w, s, withReleased)
		return nil
	}
	infoInt(w, "groups", int64(s.Groups()))
	infoEdge(w, "first-entry", s, false)
	infoEdge(w, "last-entry", s, true)
	return nil
}

// producerFields is the number of fields that infoProducers writes.
const producerFields = 6

func infoProducers(w *resp.Writer, sum streamlog.Summary) {
	infoInt(w, "idmp-duration", int64(sum.Seconds))
	infoInt(w, "idmp-maxsize", int64(sum.Records))
	infoInt(w, "pids-tracked", int64(sum.Producers))
	infoInt(w, "iids-tracked", int64(sum.Tracked))
	infoInt(w, "iids-added", int64(sum.Added))
	infoInt(w, "iids-duplicates", int64(sum.Duplicates))
}

func infoInt(w *resp.Writer, name string, n int64) {
	w.BulkString(name)
	w.Int(n)
}

func infoID(w *resp.Writer, name string, id streamlog.ID) {
	w.BulkString(name)
	replyID(w, id)
}

// infoEdge writes the first entry or, with back set, the last one.
func infoEdge(w *resp.Writer, name string, s streamlog.Stream, back bool) {
	w.BulkString(name)
	it := s.Range(streamlog.ID{}, streamlog.MaxID, back)
	if !it.Next() {
		w.Null()
		return
	}
	replyEntry(w, &it)
}

// entries writes the "entries" and "groups" fields of XINFO STREAM FULL.
func (p *infoArgs) entries(w *resp.Writer, s streamlog.Stream, withReleased bool) {
	w.BulkString("entries")
	replyRange(w, s.Range(streamlog.ID{}, streamlog.MaxID, false), p.count)
	w.BulkString("groups")
	w.Array(s.Groups())
	for i := range s.Groups() {
		p.group(w, s.Group(i), withReleased)
	}
}

func (p *infoArgs) group(w *resp.Writer, g streamlog.Group, withReleased bool) {
	if withReleased {
		w.Map(8)
	} else {
		w.Map(7)
	}
	w.BulkString("name")
	w.Bulk(g.Name())
	infoPosition(w, g)
	infoInt(w, "pel-count", int64(g.Pending()))
	if withReleased {
		infoInt(w, "nacked-count", int64(g.Released().Len()))
	}
	w.BulkString("pending")
	p.pending(w, g.PendingFrom(streamlog.ID{}), true)
	w.BulkString("consumers")
	w.Array(g.Consumers())
	for i := range g.Consumers() {
		o := g.Consumer(i)
		w.Map(5)
		w.BulkString("name")
		w.Bulk(o.Name())
		infoInt(w, "seen-time", int64(o.Seen()))
		infoInt(w, "active-time", int64(o.Active()))
		infoInt(w, "pel-count", int64(o.Pending()))
		w.BulkString("pending")
		p.pending(w, g.PendingOf(o, streamlog.ID{}), false)
	}
}

// infoPosition writes how far a group has read.
func infoPosition(w *resp.Writer, g streamlog.Group) {
	infoID(w, "last-delivered-id", g.LastID())
	w.BulkString("entries-read")
	intOrNull(w, g.EntriesRead(), g.EntriesRead() != streamlog.Unknown)
	w.BulkString("lag")
	n, ok := g.Lag()
	intOrNull(w, n, ok)
}

func intOrNull(w *resp.Writer, n int64, ok bool) {
	if !ok {
		w.Null()
		return
	}
	w.Int(n)
}

// pending writes a list of pending entries. If named is set, each includes its consumer's name.
func (p *infoArgs) pending(w *resp.Writer, it streamlog.PendingIter, named bool) {
	mark, n := w.Mark(), 0
	for ; it.Ok() && (p.count == 0 || int64(n) < p.count); it.Next() {
		n++
		nack := it.Nack()
		if named {
			w.Array(4)
		} else {
			w.Array(3)
		}
		replyID(w, it.ID())
		if named {
			w.Bulk(ownerOf(nack))
		}
		w.Int(int64(nack.Time()))
		w.Int(int64(nack.Count()))
	}
	w.PatchArray(mark, n)
}

// runInfoGroups answers XINFO GROUPS key.
func runInfoGroups(c *command.Ctx) error {
	s, err := described(c)
	if err != nil {
		return err
	}
	w := c.W
	w.Array(s.Groups())
	for i := range s.Groups() {
		g := s.Group(i)
		w.Map(6)
		w.BulkString("name")
		w.Bulk(g.Name())
		infoInt(w, "consumers", int64(g.Consumers()))
		infoInt(w, "pending", int64(g.Pending()))
		infoPosition(w, g)
	}
	return nil
}

// runInfoConsumers answers XINFO CONSUMERS key group.
func runInfoConsumers(c *command.Ctx) error {
	s, err := described(c)
	if err != nil {
		return err
	}
	g, ok := s.FindGroup(c.Arg(3))
	if !ok {
		return errNoGroup(c.Arg(2), c.Arg(3))
	}
	w := c.W
	w.Array(g.Consumers())
	for i := range g.Consumers() {
		o := g.Consumer(i)
		inactive := int64(streamlog.Never)
		if o.Active() != streamlog.Never {
			inactive = max(c.Now().MillisSince(o.Active()), 0)
		}
		w.Map(4)
		w.BulkString("name")
		w.Bulk(o.Name())
		infoInt(w, "pending", int64(o.Pending()))
		infoInt(w, "idle", max(c.Now().MillisSince(o.Seen()), 0))
		infoInt(w, "inactive", inactive)
	}
	return nil
}

func runInfoHelp(c *command.Ctx) error {
	c.Help(
		"CONSUMERS <key> <group>",
		"    Describe the consumers of a group.",
		"GROUPS <key>",
		"    Describe the groups of a stream.",
		"STREAM <key> [FULL [COUNT <n>]]",
		"    Describe a stream. FULL shows up to <n> items of each list (0 for all).",
	)
	return nil
}
