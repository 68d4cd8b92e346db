package bloomcmd

import (
	"strings"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/module/bloom/sketch"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/budget"
	"sigrun/internal/sys/offheap"
)

const (
	errNoTopK = command.ReplyError("TopK: key does not exist")

	maxIncrement    = 100_000
	errBadIncrement = command.ReplyError("TopK: increment must be an integer greater or equal to 0" +
		"                            and smaller or equal to 100,000")
)

func parseDecay(b []byte) (float64, bool) {
	f, ok := num.ParseFloat(b)
	return f, ok && f > 0 && f <= 1
}

// TOPK.RESERVE key k [width depth decay]
func (f *family) topKReserve(c *command.Ctx) error {
	if len(c.Argv) != 3 && len(c.Argv) != 6 {
		return errArity(c)
	}
	if c.Tx.Exists(c.Keys[0]) {
		return command.ReplyError("TopK: key already exists")
	}
	a := c.Args(2)
	s := sketch.TopKState{K: operand(c, &a, parsePositive, "TopK: invalid k"), Grid: sketch.Grid{Width: 8, Depth: 7}, Decay: 0.9}
	if a.More() {
		s.Width = operand(c, &a, parsePositive, "TopK: invalid width")
		s.Depth = operand(c, &a, parsePositive, "TopK: invalid depth")
		s.Decay = operand(c, &a, parseDecay, "TopK: invalid decay value. must be '<= 1' & '> 0'")
	}
	if a.Err() != nil {
		return a.Err()
	}
	t, err := sketch.NewTopK(heap(c), s, new(f.quota(c)))
	if err != nil {
		return tooLargeOr(err, errTooLarge)
	}
	store(c, t.Sketch)
	return replyOK(c)
}

// TOPK.ADD key item ...
func topKAdd(c *command.Ctx) error { return addToTopK(c, 1) }

// TOPK.INCRBY key item increment [item increment ...]
func topKIncrBy(c *command.Ctx) error {
	if len(c.Argv)%2 != 0 {
		return errArity(c)
	}
	return addToTopK(c, 2)
}

// addToTopK adds items that have that many arguments each. The error of a bad increment, or of
// an item that is too much work, ends the reply. The items before it count.
func addToTopK(c *command.Ctx, arguments int) error {
	var m keyspace.Mutable
	t, err := topKs.mutate(c, &m, errNoTopK)
	if err != nil {
		return err
	}
	if err := chargeGrid(c, t.State().Grid, arguments); err != nil {
		return err
	}
	mark, entries, end := c.W.Mark(), 0, 2
	for ; end < len(c.Argv); end += arguments {
		entries++
		err := addOneToTopK(c, t, c.Argv[end:end+arguments])
		if overBudget(err) && end == 2 {
			return err
		}
		if err != nil {
			c.W.Error(err.Error())
			break
		}
	}
	c.W.PatchArray(mark, entries)
	if end > 2 {
		m.Changed(1)
	}
	if end > 2 && end < len(c.Argv) {
		c.Effect(c.Argv[:end]...)
	}
	return nil
}

// addOneToTopK takes an item and perhaps its increment, and replies unless it fails.
func addOneToTopK(c *command.Ctx, t sketch.TopK, args [][]byte) error {
	n, ok := int64(1), true
	if len(args) > 1 {
		n, ok = num.ParseInt(args[1])
	}
	if !ok || n < 0 || n > maxIncrement {
		return errBadIncrement
	}
	if err := charge(c, t.AddSteps(args[0], uint32(n))); err != nil {
		return err
	}
	if !t.Add(args[0], uint32(n), c.W.Bulk) {
		c.W.Null()
	}
	return nil
}

// TOPK.QUERY key item ...
func topKQuery(c *command.Ctx) error {
	t, err := topKs.read(c, 0, errNoTopK)
	if err != nil {
		return err
	}
	if err := charge(c, budget.Product(len(c.Argv)-2, t.FindSteps())); err != nil {
		return err
	}
	for _, item := range items(c) {
		c.W.Bool(t.Has(item))
	}
	return nil
}

// TOPK.COUNT key item ...
func topKCount(c *command.Ctx) error {
	t, err := topKs.read(c, 0, errNoTopK)
	if err != nil {
		return err
	}
	c.Budget().Work(budget.Product(len(c.Argv)-2, t.FindSteps()))
	if err := chargeGrid(c, t.State().Grid, 1); err != nil {
		return err
	}
	for _, item := range items(c) {
		c.W.Int(int64(t.Count(item)))
	}
	return nil
}

// TOPK.LIST key [WITHCOUNT]
func topKList(c *command.Ctx) error {
	withCount := len(c.Argv) == 3
	if len(c.Argv) > 3 {
		return errArity(c)
	}
	if withCount && !strings.HasPrefix("withcount", strings.ToLower(string(c.Arg(2)))) {
		return command.ReplyError("WITHCOUNT keyword expected")
	}
	t, err := topKs.read(c, 0, errNoTopK)
	if err != nil {
		return err
	}
	if !c.Budget().Take(len(t.Leaders()) * offheap.SizeOf[sketch.Leader]()) {
		return c.Budget().Err()
	}
	ranking := t.Ranking()
	if withCount {
		c.W.Array(2 * len(ranking))
	} else {
		c.W.Array(len(ranking))
	}
	for _, l := range ranking {
		if !c.ChargeReply(len(t.Name(l))) {
			return c.Budget().Err()
		}
		c.W.Bulk(t.Name(l))
		if withCount {
			c.W.Int(int64(l.Count))
		}
	}
	return nil
}

// TOPK.INFO key
func topKInfo(c *command.Ctx) error {
	t, err := topKs.read(c, 0, errNoTopK)
	if err != nil {
		return err
	}
	s := t.State()
	c.W.Map(4)
	field(c, "k", s.K)
	field(c, "width", s.Width)
	field(c, "depth", s.Depth)
	c.W.SimpleString("decay")
	c.W.Double(s.Decay)
	return nil
}
