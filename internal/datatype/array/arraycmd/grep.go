package arraycmd

import (
	"math"

	"sigrun/internal/command"
	"sigrun/internal/datatype/array"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/memory/budget"
)

// The limits of Redis.
const (
	maxPredicates = 250
	maxRegexLen   = 2048 // bytes
)

// freeSteps is the work that each byte of an element may cause without counting against command-work-limit. It covers
// dozens of usual predicates.
const freeSteps = 32

// grep is one ARGREP.
type grep struct {
	predicates []predicate
	all        bool // AND
	fold       bool // NOCASE
	withValues bool
	limit      int64
	lower      []byte // scratch buffer for the current element in lower case
}

// runARGrep answers ARGREP key start end predicate … [option …]: the indexes of the elements that match, or pairs of
// index and value. Predicates and options may come in any order.
func runARGrep(c *command.Ctx) error {
	args := c.Args(2)
	from, to := nextBound(&args), nextBound(&args)
	g := parseGrep(&args)
	for i := range g.predicates {
		if args.Err() == nil {
			args.Fail(g.predicates[i].compile(g.fold, c.Budget()))
		}
	}
	a, err := readAfter(c, &args)
	if err != nil {
		return err
	}

	var room listpack.TextBuffer
	mark, n := c.W.Mark(), 0
	b := c.Budget()
	for index, v := range a.Range(from.in(a), to.in(a)) {
		if g.matches(room.Text(v), b) {
			g.reply(c, index, v)
			n++
		}
		if int64(n) == g.limit || b.Spent() {
			break
		}
	}
	c.W.PatchArray(mark, n)
	return c.Budget().Err()
}

// bound is an index, or highestIndex.
type bound uint64

// highestIndex stands for the index of the last element.
const highestIndex bound = math.MaxUint64

func nextBound(args *command.Args) bound {
	switch {
	case args.Flag("-"):
		return 0
	case args.Flag("+"):
		return highestIndex
	}
	return bound(nextIndex(args))
}

func (b bound) in(a array.Array) uint64 {
	if b == highestIndex {
		return max(a.Length(), 1) - 1
	}
	return uint64(b)
}

func parseGrep(args *command.Args) grep {
	g := grep{limit: math.MaxInt64}
	for args.More() {
		switch {
		case args.Flag("and"):
			g.all = true
		case args.Flag("or"):
			g.all = false
		case args.Flag("nocase"):
			g.fold = true
		case args.Flag("withvalues"):
			g.withValues = true
		case args.Flag("limit"):
			g.limit = nextLimit(args)
		default:
			g.predicates = append(g.predicates, nextPredicate(args))
		}
		if len(g.predicates) > maxPredicates {
			args.Failf("ERR too many predicates, maximum is %d", maxPredicates)
		}
	}
	if len(g.predicates) == 0 {
		args.Fail(command.ErrSyntax)
	}
	return g
}

// matches tries the predicates until one decides. It returns false if b is spent.
func (g *grep) matches(text []byte, b *budget.Budget) bool {
	b.Allow(budget.Product(len(text)+1, freeSteps))
	g.lower = g.lower[:0]
	for i := range g.predicates {
		p := &g.predicates[i]
		matched := p.matches(g.textFor(p, text))
		if b.Spent() {
			return false
		}
		if matched != g.all {
			return matched
		}
	}
	return g.all
}

// textFor returns text in the case that p wants. It converts each element only once.
func (g *grep) textFor(p *predicate, text []byte) []byte {
	if !p.wantsLower {
		return text
	}
	if len(g.lower) == 0 {
		g.lower = appendLower(g.lower, text)
	}
	return g.lower
}

func (g *grep) reply(c *command.Ctx, index uint64, v array.Value) {
	if g.withValues {
		replyPair(c.W, index, v)
	} else {
		replyUint(c.W, index)
	}
}
