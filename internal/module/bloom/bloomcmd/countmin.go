package bloomcmd

import (
	"math"
	"slices"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/memory/budget"
	"sigrun/internal/module/bloom/sketch"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/offheap"
)

const (
	errNoCountMin = command.ReplyError("CMS: key does not exist")
	errCellSize   = command.ReplyError("CMS: CELL_SIZE is unsupported, counters always have 32 bits")
)

// CMS.INITBYDIM key width depth
func gridBySize(a *command.Args) sketch.Grid {
	return sketch.Grid{
		Width: command.Parse(a, parsePositive, "CMS: invalid width"),
		Depth: command.Parse(a, parsePositive, "CMS: invalid depth"),
	}
}

// CMS.INITBYPROB key error probability
//
// In a row of width 2/error, a count exceeds the true one by more than error × total with a probability of at most ½.
// So each further row halves that probability.
func gridByError(a *command.Args) sketch.Grid {
	const maxWidth = 1 << 62 // keeps the conversion in range
	excess := command.Parse(a, parseRate, "CMS: invalid overestimation value")
	probability := command.Parse(a, parseRate, "CMS: invalid prob value")
	_, exponent := math.Frexp(probability)
	return sketch.Grid{
		Width: uint64(min(math.Ceil(2/excess), maxWidth)),
		Depth: uint64(1 - exponent), // -log₂ of the probability, rounded up
	}
}

func (in *instance) countMinInit(parse func(*command.Args) sketch.Grid) command.Handler {
	return func(c *command.Ctx) error {
		extra := c.Args(4)
		if extra.Flag("cell_size") {
			return errCellSize
		}
		if extra.More() {
			return command.ErrArity(c.Spec)
		}
		if c.Tx.Exists(c.Keys[0]) {
			return command.ReplyError("CMS: key already exists")
		}
		a := c.Args(2)
		grid := parse(&a)
		if a.Err() != nil {
			return a.Err()
		}
		s, err := sketch.NewCountMin(heap(c), sketch.CountMinState{Grid: grid}, new(in.quota(c)))
		if err != nil {
			return limitErrorOr(err, errTooLarge)
		}
		store(c, s.Sketch)
		return replyOK(c)
	}
}

// CMS.INCRBY key item increment [item increment ...]
func countMinIncrBy(c *command.Ctx) error {
	if len(c.Argv)%2 != 0 {
		return command.ErrArity(c.Spec)
	}
	var m keyspace.Mutable
	s, err := countMins.mutate(c, &m, errNoCountMin)
	if err != nil {
		return err
	}
	increments, err := sumIncrements(c)
	if err != nil {
		return err
	}
	if err := chargeGrid(c, s.State().Grid, 2); err != nil {
		return err
	}

	// No counter exceeds the total, so most commands need no check of each item. A replayed command gets none, because
	// a primary with RedisBloom saturates its counters.
	total := min(s.State().Total, sketch.MaxCount) + increments
	mayOverflow := total >= sketch.MaxCount && !c.Replayed()
	changed := false
	c.W.Array((len(c.Argv) - firstItem) / 2)
	for i := firstItem; i < len(c.Argv); i += 2 {
		item, increment := c.Arg(i), c.Arg(i+1)
		n, _ := num.ParseUint(increment)
		if mayOverflow && uint64(s.Count(item))+n >= sketch.MaxCount {
			c.W.Error("CMS: INCRBY overflow")
			continue
		}
		c.W.Int(int64(s.Add(item, n)))
		changed = changed || n > 0
		if mayOverflow && n > 0 { // the feed must not get the refused items
			c.Effect(c.Arg(0), c.Arg(1), item, increment)
		}
	}
	if changed {
		m.Changed(1)
	}
	return nil
}

// sumIncrements checks the increments of CMS.INCRBY, and adds them up. Each counts as MaxCount at most.
func sumIncrements(c *command.Ctx) (sum uint64, err error) {
	for i := firstItem + 1; i < len(c.Argv); i += 2 {
		n, ok := num.ParseInt(c.Arg(i))
		if !ok {
			return 0, command.ReplyError("CMS: Cannot parse number")
		}
		if n < 0 {
			return 0, command.ReplyError("CMS: Number cannot be negative")
		}
		sum += min(uint64(n), sketch.MaxCount)
	}
	return sum, nil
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
	for _, item := range beginItems(c) {
		c.W.Int(int64(s.Count(item)))
	}
	return nil
}

// parseWeights returns a weight for each source of CMS.MERGE.
func parseWeights(c *command.Ctx) ([]int64, error) {
	numKeys, ok := num.ParseInt(c.Arg(2))
	if !ok {
		return nil, command.ReplyError("CMS: invalid numkeys")
	}
	a := c.Args(3)
	if !a.Seek("weights") {
		if numKeys != int64(a.Left()) {
			return nil, command.ReplyError("CMS: wrong number of keys")
		}
		return slices.Repeat([]int64{1}, a.Left()), nil
	}

	sources := a.Pos() - 1
	if numKeys < 1 || numKeys != int64(sources) || a.Left() != sources {
		return nil, command.ReplyError("CMS: wrong number of keys/weights")
	}
	weights := make([]int64, sources)
	for i := range weights {
		weights[i] = a.IntOr("CMS: invalid weight value")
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

	m.Open(c.Tx, c.Keys[0]) // the lookups of the sources have invalidated m
	if err := into.Merge(sources, weights); err != nil {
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
	writeField(c, "width", s.State().Width)
	writeField(c, "depth", s.State().Depth)
	writeField(c, "count", s.State().Total)
	return nil
}
