package setcmd

import (
	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/datatype/set"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
)

// runSPop answers SPOP key [count]: one removed member or nil, or with a count up to that many members.
func runSPop(c *command.Ctx) error {
	switch len(c.Argv) {
	case 2:
		return popOne(c)
	case 3:
		return popSome(c)
	}
	return command.ErrSyntax
}

func popOne(c *command.Ctx) error {
	k := c.Keys[0]
	m, s, ok, err := mutate(c, k)
	if err != nil {
		return err
	}
	if !ok {
		c.W.Null()
		return nil
	}
	var room [num.MaxIntLen]byte
	member := s.Random(c.Tx.Rand())
	if !c.ReplyFirst(func() { replyMember(c.W, member) }) {
		return nil
	}
	if member.IsInt {
		c.Effect(wordSRem, k.B, num.AppendInt(room[:0], member.Int))
	} else {
		c.Effect(wordSRem, k.B, member.Bytes())
	}
	s.Remove(member)
	shrunk(c, k, &m, &s, 1, "spop")
	return nil
}

func popSome(c *command.Ctx) error {
	count, ok := num.ParseInt(c.Arg(2))
	if !ok || count < 0 {
		return command.ErrNotPositive
	}
	k := c.Keys[0]
	o, ok := c.Tx.LookupWrite(k)
	switch {
	case !ok:
		c.W.Set(0)
		return nil
	case !set.Is(o):
		return command.ErrWrongType
	case count == 0:
		c.W.Set(0)
		return nil
	}
	m, s, _, _ := mutate(c, k) // existence and type were checked above
	size := s.Len()
	switch {
	case count >= int64(size):
		c.Tx.Stats.Hits++ // all members are read
		if !c.ReplyFirst(func() { replyAll(c, &s) }) {
			return nil
		}
		m.Changed(size)
		c.Event(command.EventSet, "spop", k.B)
		m.Remove()
		c.Event(command.EventGeneric, "del", k.B)
		c.Effect(wordUnlink, k.B)
	case (int64(size)-count)*fewLeft <= count:
		popMost(c, k, &m, &s, int(count))
	case s.Kind == value.KindSetPack && count > 1:
		popPacked(c, k, &m, &s, int(count))
	default:
		popFew(c, k, &m, &s, int(count))
	}
	return nil
}

// fewLeft is the ratio of popped to remaining members from which SPOP moves the remaining ones to a new set.
const fewLeft = 5

// popFew pops n members of s one by one. Choosing them all beforehand would be slower, so if the reply does not fit, it
// puts back those that are in it.
func popFew(c *command.Ctx, k keyspace.Key, m *keyspace.Mutable, s *set.Set, n int) {
	log := removals{c: c, key: k.B}
	c.W.Set(n)
	start := len(c.W.Buf)
	for range n {
		member, end := s.Random(c.Tx.Rand()), len(c.W.Buf)
		if !c.ReplyFirst(func() { replyMember(c.W, member) }) {
			for rest := c.W.Buf[start:end]; len(rest) > 0; {
				var text []byte
				text, rest = resp.CutBulk(rest)
				s.AddNew(c.Settings.Limits, set.Text(text))
			}
			writeBack(m, s)
			return
		}
		log.add(member)
		s.Remove(member)
	}
	log.flush()
	shrunk(c, k, m, s, n, "spop")
}

// popPacked pops n members of a listpack in one pass.
func popPacked(c *command.Ctx, k keyspace.Key, m *keyspace.Mutable, s *set.Set, n int) {
	log := removals{c: c, key: k.B}
	c.W.Set(n)
	fits := s.PopPacked(c.Tx.Rand(), n, func(member set.Member) bool {
		return c.ReplyFirst(func() { replyMember(c.W, member) })
	}, log.add)
	if fits {
		log.flush()
		shrunk(c, k, m, s, n, "spop")
	}
}

// popMost pops n of the members of s, which is nearly all: those that stay get a
// new set, which may have a smaller form.
func popMost(c *command.Ctx, k keyspace.Key, m *keyspace.Mutable, s *set.Set, n int) {
	kind := value.KindSetPack
	if s.Kind == value.KindSetInts {
		kind = value.KindSetInts
	}
	rest := set.New(s.Heap, kind)
	for s.Len() > n {
		member := s.Random(c.Tx.Rand())
		rest.AddNew(c.Settings.Limits, member)
		s.Remove(member)
	}
	if !c.ReplyFirst(func() { replyAll(c, s) }) {
		rest.Each(func(member set.Member) bool {
			s.AddNew(c.Settings.Limits, member)
			return true
		})
		rest.Free()
		writeBack(m, s)
		return
	}
	c.Event(command.EventSet, "spop", k.B)
	log := removals{c: c, key: k.B}
	s.Each(func(member set.Member) bool {
		log.add(member)
		return true
	})
	log.flush()
	writeBack(m, s)
	c.Tx.Store(k, rest.Kind, rest.Word, keyspace.KeepTTL) // frees s, perhaps later
	c.Tx.AddChanges(n - 1)
}

// batch is the most members that one effect removes.
const batch = 1024

// removals records the removal of members from key as effects.
type removals struct {
	c    *command.Ctx
	key  []byte
	text []byte // the members since the last flush, concatenated
	ends []int  // where each ends in text
}

func (r *removals) add(m set.Member) {
	if !r.c.Propagating() {
		return
	}
	r.text = set.AppendText(r.text, m)
	r.ends = append(r.ends, len(r.text))
	if len(r.ends) == batch {
		r.flush()
	}
}

func (r *removals) flush() {
	if len(r.ends) == 0 {
		r.c.NoEffect() // everything is flushed, or effects are not being recorded
		return
	}
	args, from := [][]byte{wordSRem, r.key}, 0
	for _, end := range r.ends {
		args = append(args, r.text[from:end])
		from = end
	}
	r.c.Effect(args...)
	r.text, r.ends = r.text[:0], r.ends[:0]
}
