package bloomcmd

import (
	"strings"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/module/bloom/sketch"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/offheap"
)

const (
	errNoTopK = command.ReplyError("TopK: key does not exist")

	maxIncrement    = 100_000
	errBadIncrement = command.ReplyError("TopK: increment must be an integer greater or equal to 0" +
		"                            and smaller or equal to 100,000")
)

// The defaults of TOPK.RESERVE.
const (
	defaultTopKWidth = 8
	defaultTopKDepth = 7
	defaultDecay     = 0.9
)

func parseDecay(b []byte) (float64, bool) {
	f, ok := num.ParseFloatOrHex(b)
	return f, ok && f > 0 && f <= 1
}

// TOPK.RESERVE key k [width depth decay]
func (in *instance) topKReserve(c *command.Ctx) error {
	if len(c.Argv) != 3 && len(c.Argv) != 6 {
		return command.ErrArity(c.Spec)
	}
	if c.Tx.Exists(c.Keys[0]) {
		return command.ReplyError("TopK: key already exists")
	}

	s := sketch.TopKState{Grid: sketch.Grid{Width: defaultTopKWidth, Depth: defaultTopKDepth}, Decay: defaultDecay}
	a := c.Args(2)
	s.K = command.Parse(&a, parsePositive, "TopK: invalid k")
	if a.More() {
		s.Width = command.Parse(&a, parsePositive, "TopK: invalid width")
		s.Depth = command.Parse(&a, parsePositive, "TopK: invalid depth")
		s.Decay = command.Parse(&a, parseDecay, "TopK: invalid decay value. must be '<= 1' & '> 0'")
	}
	if a.Err() != nil {
		return a.Err()
	}

	t, err := sketch.NewTopK(heap(c), s, new(in.quota(c)))
	if err != nil {
		return limitErrorOr(err, errTooLarge)
	}
	store(c, t.Sketch)
	return replyOK(c)
}

// TOPK.ADD key item ...
func topKAdd(c *command.Ctx) error { return addToTopK(c, 1) }

// TOPK.INCRBY key item increment [item increment ...]
func topKIncrBy(c *command.Ctx) error {
	if len(c.Argv)%2 != 0 {
		return command.ErrArity(c.Spec)
	}
	return addToTopK(c, 2)
}

// addToTopK adds the command's items, which take argsPerItem arguments each. A bad increment, or an item that exceeds
// the work budget, ends the reply with an error. Earlier items stay added.
func addToTopK(c *command.Ctx, argsPerItem int) error {
	var m keyspace.Mutable
	t, err := topKs.mutate(c, &m, errNoTopK)
	if err != nil {
		return err
	}
	if err := chargeGrid(c, t.State().Grid, argsPerItem); err != nil {
		return err
	}
	if !c.ChargeReply(t.NameBytes()) { // all may drop out
		return c.Budget().Err()
	}

	mark := c.W.Mark()
	entries := 0
	end := firstItem // index in Argv just past the items added so far
	for ; end < len(c.Argv); end += argsPerItem {
		entries++
		err := addOneToTopK(c, t, c.Argv[end:end+argsPerItem])
		if overBudget(err) && end == firstItem {
			return err
		}
		if err != nil {
			c.W.Error(err.Error())
			break
		}
	}
	c.W.PatchArray(mark, entries)

	if end > firstItem {
		m.Changed(1)
		// A replica gets only the items that were added.
		if end < len(c.Argv) {
			c.Effect(c.Argv[:end]...)
		}
	}
	return nil
}

// addOneToTopK takes an item and perhaps its increment. Unless it fails, it replies with the item that has dropped out
// of the top k, or with null.
func addOneToTopK(c *command.Ctx, t sketch.TopK, args [][]byte) error {
	item := args[0]
	n := int64(1)
	if len(args) > 1 {
		var ok bool
		if n, ok = num.ParseInt(args[1]); !ok || n < 0 || n > maxIncrement {
			return errBadIncrement
		}
	}
	if err := charge(c, t.AddSteps(item, uint32(n))); err != nil {
		return err
	}
	if expelled := t.Add(item, uint32(n), c.W.Bulk); !expelled {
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
	if err := charge(c, stepsForItems(c, t.FindSteps())); err != nil {
		return err
	}
	for _, item := range beginItems(c) {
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
	c.Budget().Work(stepsForItems(c, t.FindSteps()))
	if err := chargeGrid(c, t.State().Grid, 1); err != nil {
		return err
	}
	for _, item := range beginItems(c) {
		c.W.Int(int64(t.Count(item)))
	}
	return nil
}

// TOPK.LIST key [WITHCOUNT]
func topKList(c *command.Ctx) error {
	if len(c.Argv) > 3 {
		return command.ErrArity(c.Spec)
	}
	withCount := len(c.Argv) == 3 // any abbreviation of the keyword will do
	if withCount && !strings.HasPrefix("withcount", strings.ToLower(string(c.Arg(2)))) {
		return command.ReplyError("WITHCOUNT keyword expected")
	}
	t, err := topKs.read(c, 0, errNoTopK)
	if err != nil {
		return err
	}
	if !c.Budget().Take(len(t.HeapEntries()) * offheap.SizeOf[sketch.HeapEntry]()) {
		return c.Budget().Err()
	}

	ranking := t.Ranking()
	if withCount {
		c.W.Array(2 * len(ranking))
	} else {
		c.W.Array(len(ranking))
	}
	for _, l := range ranking {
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
	writeField(c, "k", s.K)
	writeField(c, "width", s.Width)
	writeField(c, "depth", s.Depth)
	writeDoubleField(c, "decay", s.Decay)
	return nil
}
