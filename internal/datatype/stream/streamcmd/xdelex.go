package streamcmd

import (
	"sigrun/internal/command"
	"sigrun/internal/datatype/stream/streamlog"
	"sigrun/internal/storage/keyspace"
)

const (
	errDeleteCount = command.ReplyError("ERR Number of IDs must be a positive integer")
	errDeleteIDs   = command.ReplyError("ERR The `numids` parameter must match the number of arguments")
	errDeleteNoIDs = command.ReplyError("ERR IDS option is required")
)

// deleteMode says how deleting or trimming treats the groups. A group needs an entry that is pending in it, or that
// it has yet to deliver.
type deleteMode uint8

const (
	noMode  deleteMode = iota // none was given, which acts as keepRef
	keepRef                   // the entry stays pending
	delRef                    // the entry is acknowledged in all groups
	acked                     // the entry is deleted only if no group needs it
)

// option consumes KEEPREF, DELREF or ACKED if it comes next and no mode is set yet.
func (m *deleteMode) option(a *command.Args) bool {
	switch {
	case *m != noMode:
		return false
	case a.Flag("keepref"):
		*m = keepRef
	case a.Flag("delref"):
		*m = delRef
	case a.Flag("acked"):
		*m = acked
	}
	return *m != noMode
}

func hasEntry(s streamlog.Stream, id streamlog.ID) bool {
	it := s.Range(id, id, false)
	return it.Next()
}

// deliveredToAll is the ID up to which all groups have delivered the entries.
func deliveredToAll(s streamlog.Stream) streamlog.ID {
	id := streamlog.MaxID
	for i := range s.Groups() {
		if last := s.Group(i).LastID(); last.Less(id) {
			id = last
		}
	}
	return id
}

// isPending reports whether an entry is pending in any group.
func isPending(s streamlog.Stream, id streamlog.ID) bool {
	for i := range s.Groups() {
		if _, ok := s.Group(i).FindPending(id); ok {
			return true
		}
	}
	return false
}

// ackEverywhere acknowledges entries in all groups, and records that. It returns how many pending entries have gone.
func ackEverywhere(c *command.Ctx, s streamlog.Stream, ids []streamlog.ID) (n int) {
	var few [fewIDs]streamlog.ID
	for i := 0; i < s.Groups() && len(ids) > 0; i++ {
		g, done := s.Group(i), few[:0]
		for _, id := range ids {
			if g.Ack(id) {
				done = append(done, id)
			}
		}
		propagateIDs(c, done, wordXAck, c.Keys[0].B, g.Name())
		n += len(done)
	}
	return n
}

// The answers of XDELEX and XACKDEL for one ID.
const (
	replyNotFound = -1
	replyDeleted  = 1
	replyNeeded   = 2
)

// deletion is an XDELEX or XACKDEL under way.
type deletion struct {
	c     *command.Ctx
	m     keyspace.Mutable
	s     streamlog.Stream
	mode  deleteMode
	texts [][]byte // the IDs
}

// parse reads [mode] IDS n id … from an argument on. The mode may also come last.
func (d *deletion) parse(from int) error {
	a := d.c.Args(from)
	for a.More() {
		switch {
		case d.mode.option(&a):
		case a.Option("ids"):
			d.texts = takeIDs(&a, errDeleteCount, errDeleteIDs)
		default:
			a.Fail(command.ErrSyntax)
		}
	}
	if d.texts == nil {
		a.Fail(errDeleteNoIDs)
	}
	return a.Err()
}

// replyNothing answers for a key or group that does not exist.
func (d *deletion) replyNothing() error {
	d.c.W.Array(len(d.texts))
	for range d.texts {
		d.c.W.Int(replyNotFound)
	}
	return nil
}

// spares reports whether ACKED protects an entry that a group still needs. delivered is the result of deliveredToAll.
func (d *deletion) spares(id, delivered streamlog.ID) bool {
	return d.mode == acked && (delivered.Less(id) || isPending(d.s, id))
}

// finish applies DELREF to the entries that were named, and accounts for those that have been deleted.
func (d *deletion) finish(named, deleted []streamlog.ID) {
	key := d.c.Keys[0].B
	if d.mode == delRef {
		if n := ackEverywhere(d.c, d.s, named); n > 0 {
			d.m.Amended(n)
		}
	}
	if len(deleted) > 0 {
		d.m.Changed(len(deleted))
		d.c.Event(command.EventStream, "xdel", key)
		propagateIDs(d.c, deleted, wordXDel, key)
	}
}

// runXDelEx answers XDELEX key [mode] IDS n id …: for each ID, what has become of its entry.
func runXDelEx(c *command.Ctx) error {
	m, s, there, err := mutate(c, c.Keys[0])
	if err != nil {
		return err
	}
	d := deletion{c: c, m: m, s: s}
	if err := d.parse(2); err != nil {
		return err
	}
	if !there {
		return d.replyNothing()
	}
	var room [2][fewIDs]streamlog.ID
	ids, err := parseIDs(room[0][:0], d.texts)
	if err != nil {
		return err
	}
	deleted, delivered := room[1][:0], deliveredToAll(d.s)
	c.W.Array(len(ids))
	for _, id := range ids {
		switch {
		case d.spares(id, delivered) && hasEntry(d.s, id):
			c.W.Int(replyNeeded)
		case d.s.Delete(id):
			deleted = append(deleted, id)
			c.W.Int(replyDeleted)
		default:
			c.W.Int(replyNotFound)
		}
	}
	d.finish(ids, deleted)
	return nil
}

// runXAckDel answers XACKDEL key group [mode] IDS n id …. It acknowledges the entries, and deletes those that were
// pending as XDELEX would. An entry that was gone already counts as deleted.
func runXAckDel(c *command.Ctx) error {
	m, s, there, err := readToChange(c, c.Keys[0])
	if err != nil {
		return err
	}
	d := deletion{c: c, m: m, s: s}
	if err := d.parse(3); err != nil {
		return err
	}
	var g streamlog.Group
	if there {
		g, there = s.FindGroup(c.Arg(2))
	}
	if !there {
		return d.replyNothing()
	}
	var room [3][fewIDs]streamlog.ID
	ids, err := parseIDs(room[0][:0], d.texts)
	if err != nil {
		return err
	}
	done, deleted, delivered := room[1][:0], room[2][:0], deliveredToAll(d.s)
	c.W.Array(len(ids))
	for _, id := range ids {
		if !g.Ack(id) {
			c.W.Int(replyNotFound)
			continue
		}
		done = append(done, id)
		if d.spares(id, delivered) {
			c.W.Int(replyNeeded)
			continue
		}
		if d.s.Delete(id) {
			deleted = append(deleted, id)
		}
		c.W.Int(replyDeleted)
	}
	if len(done) > 0 {
		d.m.Amended(len(done))
		propagateIDs(c, done, wordXAck, c.Keys[0].B, g.Name())
	}
	d.finish(done, deleted)
	return nil
}
