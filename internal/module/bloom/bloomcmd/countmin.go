package bloomcmd

import (
	"math"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/module/bloom/sketch"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/budget"
	"sigrun/internal/sys/offheap"
)

const errNoCountMin = command.ReplyError("CMS: key does not exist")

// CMS.INITBYDIM key width depth
func gridBySize(c *command.Ctx, a *command.Args) sketch.Grid {
	return sketch.Grid{Width: operand(c, a, parsePositive, "CMS: invalid width"), Depth: operand(c, a, parsePositive, "CMS: invalid depth")}
}

// CMS.INITBYPROB key error probability
func gridByError(c *command.Ctx, a *command.Args) sketch.Grid {
	excess := operand(c, a, parseRate, "CMS: invalid overestimation value")
	_, exponent := math.Frexp(operand(c, a, parseRate, "CMS: invalid prob value"))
	// Each row halves the probability.
	return sketch.Grid{Width: uint64(min(math.Ceil(2/excess), 1<<62)), Depth: uint64(1 - exponent)}
}

func (f *family) countMinInit(parse func(*command.Ctx, *command.Args) sketch.Grid) command.Handler {
	return func(c *command.Ctx) error {
		if c.Tx.Exists(c.Keys[0]) {
			return command.ReplyError("CMS: key already exists")
		}
		a := c.Args(2)
		grid := parse(c, &a)
		if a.Err() != nil {
			return a.Err()
		}
		s, err := sketch.NewCountMin(heap(c), sketch.CountMinState{Grid: grid}, new(f.quota(c)))
		if err != nil {
			return tooLargeOr(err, errTooLarge)
		}
		store(c, s.Sketch)
		return replyOK(c)
	}
}

// CMS.INCRBY key item increment [item increment ...]
func countMinIncrBy(c *command.Ctx) error {
	if len(c.Argv)%2 != 0 {
		return errArity(c)
	}
	var m keyspace.Mutable
	s, err := countMins.mutate(c, &m, errNoCountMin)
	if err != nil {
		return err
	}
	sum := min(s.State().Total, sketch.MaxCount)
	for i := 3; i < len(c.Argv); i += 2 {
		n, ok := num.ParseInt(c.Arg(i))
		if !ok {
			return command.ReplyError("CMS: Cannot parse number")
		}
		if n < 0 {
			return command.ReplyError("CMS: Number cannot be negative")
		}
		sum += min(uint64(n), sketch.MaxCount)
	}
	if err := chargeGrid(c, s.State().Grid, 2); err != nil {
		return err
	}
	// No counter exceeds the total. A primary with RedisBloom saturates its counters.
	mayOverflow, changed := sum >= sketch.MaxCount && !c.Replayed(), false
	c.W.Array(len(c.Argv)/2 - 1)
	for i := 2; i < len(c.Argv); i += 2 {
		n, _ := num.ParseUint(c.Arg(i + 1))
		if mayOverflow && uint64(s.Count(c.Arg(i)))+n >= sketch.MaxCount {
			c.W.Error("CMS: INCRBY overflow")
			continue
		}
		c.W.Int(int64(s.Add(c.Arg(i), n)))
		changed = changed || n > 0
		if mayOverflow && n > 0 {
			c.Effect(c.Arg(0), c.Arg(1), c.Arg(i), c.Arg(i+1))
		}
	}
	if changed {
		m.Changed(1)
	}
	return nil
}

// CMS.QUERY key item ...
func countMinQuery(c *command.Ctx) error {
	s, err := countMins.read(c, 0, errNoCountMin)
	if err != nil {
		return err
	}
	if err := chargeGrid(c, s.State().Grid, 1); err != nil {
		return err
	}
	for _, item := range items(c) {
		c.W.Int(int64(s.Count(item)))
	}
	return nil
}

// parseWeights returns a weight for each source of CMS.MERGE.
func parseWeights(c *command.Ctx) ([]int64, error) {
	n, ok := num.ParseInt(c.Arg(2))
	at, rest := keyword(c, 3, "weights"), int64(len(c.Argv)-3)
	switch {
	case !ok:
		return nil, command.ReplyError("CMS: invalid numkeys")
	case at == 0 && n != rest:
		return nil, command.ReplyError("CMS: wrong number of keys")
	case at > 0 && (n < 1 || n != int64(at-3) || rest != 2*n+1):
		return nil, command.ReplyError("CMS: wrong number of keys/weights")
	}
	weights, a := make([]int64, n), c.Args(at+1)
	for i := range weights {
		weights[i] = 1
		if at > 0 {
			weights[i] = operand(c, &a, num.ParseInt, "CMS: invalid weight value")
		}
	}
	return weights, a.Err()
}

// CMS.MERGE destination numkeys source ... [WEIGHTS weight ...]
func countMinMerge(c *command.Ctx) error {
	weights, err := parseWeights(c)
	if err != nil {
		return err
	}
	var m keyspace.Mutable
	into, err := countMins.mutate(c, &m, errNoCountMin)
	if err != nil {
		return err
	}
	sources := make([]sketch.CountMin, len(weights))
	for i := range sources {
		if sources[i], err = countMins.read(c, 1+i, errNoCountMin); err != nil {
			return err
		}
		if sources[i].State().Grid != into.State().Grid {
			return command.ReplyError("CMS: width/depth is not equal")
		}
	}
	distinct := map[offheap.Ref]bool{}
	for _, s := range sources {
		distinct[s.Ref] = true
	}
	repeated := len(sources) - len(distinct) // only the first pass over a source is free
	if err := charge(c, budget.Product(repeated, into.MergeSteps())); err != nil {
		return err
	}
	m.Open(c.Tx, c.Keys[0]) // other lookups end the validity of a Mutable
	if into.Merge(sources, weights) != nil {
		return command.ReplyError("CMS: MERGE overflow")
	}
	m.Changed(1)
	return replyOK(c)
}

// CMS.INFO key
func countMinInfo(c *command.Ctx) error {
	s, err := countMins.read(c, 0, errNoCountMin)
	if err != nil {
		return err
	}
	c.W.Map(3)
	field(c, "width", s.State().Width)
	field(c, "depth", s.State().Depth)
	field(c, "count", s.State().Total)
	return nil
}
