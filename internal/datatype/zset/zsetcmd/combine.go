package zsetcmd

import (
	"math"
	"slices"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/datatype/set"
	"sigrun/internal/datatype/zset"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

const (
	errWeight        = command.ReplyError("ERR weight value is not a float")
	errNegativeLimit = command.ReplyError("ERR LIMIT can't be negative")
)

// operation is how sets are combined.
type operation uint8

const (
	union operation = iota
	inter
	diff
)

// source is a set that is combined with others: a sorted set, or a plain one whose
// members have the score 1.
type source struct {
	exists bool
	plain  bool
	sorted zset.Set
	lookup zset.Lookup // of sorted; see prepareLookups
	set    set.Set
	weight float64
	counts bool // AGGREGATE COUNT: every member has the weight for a score

	undefined bool // weighted has multiplied zero by infinity
}

func (s *source) size() int {
	switch {
	case !s.exists:
		return 0
	case s.plain:
		return s.set.Len()
	}
	return s.sorted.Len()
}

// large reports whether s is a sorted set in the large encoding.
func (s *source) large() bool { return s.exists && !s.plain && !s.sorted.Small() }

// bytes estimates the memory of a large sorted set with these members.
func (s *source) bytes() int {
	const overhead = 32 // bytes per member in the table and the tree
	switch {
	case !s.exists:
		return 0
	case s.plain:
		return s.set.TextSize() + s.size()*overhead
	}
	return s.sorted.TextSize() + s.size()*overhead
}

// each calls visit for the members until it returns false. kept means that member stays valid after the call, which is
// true except for integers.
func (s *source) each(visit func(member []byte, score float64, kept bool) bool) {
	switch {
	case !s.exists:
	case s.plain:
		var room [num.MaxIntLen]byte
		s.set.Each(func(m set.Member) bool {
			if m.IsInt {
				return visit(num.AppendInt(room[:0], m.Int), 1, false)
			}
			return visit(m.Bytes(), 1, true)
		})
	case s.sorted.Small() || s.sorted.Len() <= maxListed: // in order, which often leaves little to sort
		it := s.sorted.Iter(0, s.sorted.Len(), false)
		for it.Next() && visit(it.Member(), it.Score(), !it.IsInt()) {
		}
	default:
		s.sorted.Each(func(member []byte, score float64) bool { return visit(member, score, true) })
	}
}

// score is the score of member, if it is there.
func (s *source) score(member []byte) (float64, bool) {
	switch {
	case !s.exists:
		return 0, false
	case s.plain:
		return 1, s.set.Has(set.Text(member))
	}
	return s.lookup.Score(member)
}

// has reports whether member is there.
func (s *source) has(member []byte) bool {
	switch {
	case !s.exists:
		return false
	case s.plain:
		return s.set.Has(set.Text(member))
	}
	return s.lookup.Has(member)
}

// aggregate makes one score of the two that a member has in two sets.
type aggregate func(a, b float64) float64

// sum returns a + b, or 0 for opposite infinities.
func sum(a, b float64) float64 {
	a += b
	if a == a {
		return a
	}
	return 0
}

func least(a, b float64) float64 {
	if b < a {
		return b
	}
	return a
}

func greatest(a, b float64) float64 {
	if b > a {
		return b
	}
	return a
}

// combineArgs is ZUNION, ZINTER or ZDIFF parsed.
type combineArgs struct {
	op        operation
	sources   []source
	aggregate aggregate
	counts    bool // AGGREGATE COUNT
	scores    bool
	limit     int // ZINTERCARD's LIMIT; 0 means none
}

// flavour distinguishes the plain, STORE and CARD variants of ZUNION, ZINTER and ZDIFF.
type flavour uint8

const (
	replied flavour = iota
	stored          // STORE: the first key is the destination
	counted         // CARD
)

// parse reads numkeys key [key ...] and the options. It looks up the keys first, so WRONGTYPE takes precedence over
// errors in the options.
func (p *combineArgs) parse(c *command.Ctx, op operation, f flavour) error {
	at, keys := 1, c.Keys
	if f == stored {
		at = 2
	}
	n, ok := num.ParseInt(c.Arg(at))
	switch {
	case !ok:
		return command.ErrNotInteger
	case n < 1:
		return command.ReplyError("ERR at least 1 input key is needed for '" + c.Spec.Name + "' command")
	case n > int64(len(c.Argv)-at-1):
		return command.ErrSyntax
	case f == stored:
		keys = keys[1:]
	}
	p.op, p.aggregate = op, sum
	p.sources = make([]source, n)
	for i := range p.sources {
		if err := p.sources[i].read(c, keys[i]); err != nil {
			return err
		}
	}
	a := c.Args(at + 1 + int(n))
	for a.More() {
		if err := p.option(c, &a, f); err != nil {
			a.Fail(err)
		}
	}
	for i := range p.sources {
		p.sources[i].counts = p.counts
	}
	return a.Err()
}

func (s *source) read(c *command.Ctx, k keyspace.Key) error {
	s.weight = 1
	o, ok, err := c.Read(k, func(o value.Object) bool { return zset.Is(o) || set.Is(o) })
	switch {
	case !ok:
		return err
	case zset.Is(o):
		s.sorted = zset.Of(o)
	default:
		s.set, s.plain = set.Of(o), true
	}
	s.exists = true
	return nil
}

// option reads one of WEIGHTS, AGGREGATE, WITHSCORES and LIMIT.
func (p *combineArgs) option(c *command.Ctx, a *command.Args, f flavour) error {
	sums := p.op != diff && f != counted
	switch {
	case sums && a.Left() > len(p.sources) && a.Flag("weights"):
		for i := range p.sources {
			w, ok := c.ParseFloat(a.Next())
			if !ok {
				return errWeight
			}
			p.sources[i].weight = w
		}
	case sums && a.Option("aggregate"):
		p.counts = a.Flag("count")
		switch {
		case p.counts || a.Flag("sum"):
			p.aggregate = sum
		case a.Flag("min"):
			p.aggregate = least
		case a.Flag("max"):
			p.aggregate = greatest
		default:
			return command.ErrSyntax
		}
	case f == replied && a.Flag("withscores"):
		p.scores = true
	case f == counted && a.Option("limit"):
		n, err := positive(a.Next(), 0, errNegativeLimit)
		p.limit = n
		return err
	default:
		return command.ErrSyntax
	}
	return nil
}

// weighted is a score times the weight, or zero if that is NaN.
func (s *source) weighted(score float64) float64 {
	if s.counts {
		return shown(s.weight) // avoid -0, which the propagated ZADD would not preserve
	}
	score = float64(score * s.weight) // the conversion forbids a fused multiply-add
	if score == score {
		return score
	}
	s.undefined = true
	return 0
}

// prepareLookups lets the members of the first source be looked up in the others.
func (p *combineArgs) prepareLookups() {
	for i := range p.sources[1:] {
		if s := &p.sources[1+i]; s.exists && !s.plain {
			s.lookup = s.sorted.Lookup(p.sources[0].size())
		}
	}
}

// into computes the result into o, allocating from heap.
func (p *combineArgs) into(o *outcome, heap *offheap.Heap) {
	if p.op != diff { // starting with the smallest set minimizes lookups
		slices.SortStableFunc(p.sources, func(a, b source) int { return a.size() - b.size() })
	}
	least, most := 0, p.sources[0].size()
	if p.op == union {
		for i := range p.sources[1:] {
			most += p.sources[1+i].size()
		}
		least = p.sources[len(p.sources)-1].size()
	} else {
		p.prepareLookups()
	}
	o.begin(heap, least, most, p.op == union)
	switch p.op {
	case union:
		for i := range p.sources {
			src := &p.sources[i]
			src.each(func(member []byte, score float64, kept bool) bool {
				if i == 0 {
					o.add(member, src.weighted(score), kept)
				} else {
					o.merge(member, src.weighted(score), kept, p.aggregate)
				}
				return true
			})
		}
	case inter:
		p.common(func(member []byte, score float64, kept bool) bool {
			o.add(member, score, kept)
			return true
		})
	case diff:
		p.sources[0].each(func(member []byte, score float64, kept bool) bool {
			if !p.inOthers(member) {
				o.add(member, score, kept)
			}
			return true
		})
	}
	o.order()
}

// common calls visit for each member that all sources have, until it returns
// false.
func (p *combineArgs) common(visit func(member []byte, score float64, kept bool) bool) {
	first := &p.sources[0]
	first.each(func(member []byte, score float64, kept bool) bool {
		score = first.weighted(score)
		for i := range p.sources[1:] {
			src := &p.sources[1+i]
			other, ok := src.score(member)
			if !ok {
				return true
			}
			score = p.aggregate(score, src.weighted(other))
		}
		return visit(member, score, kept)
	})
}

func (p *combineArgs) inOthers(member []byte) bool {
	for i := range p.sources[1:] {
		if p.sources[1+i].has(member) {
			return true
		}
	}
	return false
}

func inAll(sources []source, member []byte) bool {
	for i := range sources {
		if !sources[i].has(member) {
			return false
		}
	}
	return true
}

func runZUnion(c *command.Ctx) error { return combine(c, union) }

func runZInter(c *command.Ctx) error { return combine(c, inter) }

func runZDiff(c *command.Ctx) error { return combine(c, diff) }

// combine answers with the members of the outcome.
func combine(c *command.Ctx, op operation) error {
	var p combineArgs
	if err := p.parse(c, op, replied); err != nil {
		return err
	}
	return c.WithScratchHeap(p.outcomeSize(), func(h *offheap.Heap) {
		var o outcome
		p.into(&o, h)
		o.reply(c, p.scores)
	})
}

// outcomeSize estimates the most bytes that the outcome can take, from those of the sources.
func (p *combineArgs) outcomeSize() int {
	size := p.sources[0].bytes()
	for i := 1; i < len(p.sources); i++ {
		switch p.op {
		case union:
			size += p.sources[i].bytes()
		case inter:
			size = min(size, p.sources[i].bytes())
		}
	}
	return size
}

func runZUnionStore(c *command.Ctx) error { return combineStore(c, union, "zunionstore") }

func runZInterStore(c *command.Ctx) error { return combineStore(c, inter, "zinterstore") }

func runZDiffStore(c *command.Ctx) error { return combineStore(c, diff, "zdiffstore") }

// combineStore answers with how many members it has stored.
func combineStore(c *command.Ctx, op operation, event string) error {
	var p combineArgs
	if err := p.parse(c, op, stored); err != nil {
		return err
	}
	if err := c.Reserve(p.outcomeSize()); err != nil {
		return err
	}
	to := c.Keys[0]
	var o outcome
	p.into(&o, c.Tx.Heap(to))
	s := o.set(c)
	// Valkey and Redis 7 lack COUNT, and their intersections do not always take an undefined product for zero.
	undefined := op == inter && slices.ContainsFunc(p.sources, func(s source) bool { return s.undefined })
	if p.counts || undefined {
		PropagateStored(c, to.B, &s)
	}
	store(c, to, &s, event)
	return nil
}

// runZInterCard answers ZINTERCARD numkeys key [key ...] [LIMIT n]: how many
// members all have, but no more than the limit.
func runZInterCard(c *command.Ctx) error {
	var p combineArgs
	if err := p.parse(c, inter, counted); err != nil {
		return err
	}
	slices.SortStableFunc(p.sources, func(a, b source) int { return a.size() - b.size() })
	p.prepareLookups()
	limit, n := p.limit, 0
	if limit == 0 {
		limit = math.MaxInt
	}
	first, others := &p.sources[0], p.sources[1:]
	count := func(member []byte) bool {
		if inAll(others, member) {
			n++
		}
		return n < limit
	}
	if len(others) > 0 && first.large() && others[0].large() {
		second := &others[0]
		others = others[1:]
		first.sorted.EachCommon(&second.sorted, count)
	} else {
		first.each(func(member []byte, _ float64, _ bool) bool { return count(member) })
	}
	c.W.Int(int64(n))
	return nil
}
