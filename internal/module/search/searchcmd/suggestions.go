package searchcmd

import (
	"bytes"
	"math"
	"unicode/utf8"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/module/search/args"
	"sigrun/internal/module/search/suggest"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
)

// The FT.SUG* commands complete what a user has begun to type. They have nothing to do with indexes: a suggestion
// dictionary is the value of an ordinary key, and package suggest is its data type.

const errSuggestionScore = command.ReplyError("ERR invalid score")

func parseSugAdd(c *command.Ctx) (e suggest.Entry, incr bool, err error) {
	a := c.Args(4)
	if a.Left() > 3 {
		a.Fail(command.ErrArity(c.Spec))
	}
	for a.More() {
		switch {
		case a.Flag("incr"):
			incr = true
		case a.Option("payload"):
			e.Payload = a.Next()
		case a.Flag("payload"): // PAYLOAD without a value
			a.Failf("Invalid payload: %s", args.Absent)
		default:
			a.Fail(command.Errorf("Unknown argument `%s`", a.Next()))
		}
	}
	score, ok := num.ParseFloatOrHex(c.Arg(3))
	if !ok {
		a.Fail(errSuggestionScore)
	}
	e.Text, e.Score = c.Arg(2), float32(score)
	return e, incr, a.Err()
}

// sugAdd is FT.SUGADD key string score [INCR] [PAYLOAD payload]: the number of entries.
// Like Redis Search, it ignores a string that does not fit.
func sugAdd(c *command.Ctx) error {
	e, incr, err := parseSugAdd(c)
	if err != nil {
		return err
	}
	var m keyspace.Mutable
	if ok, err := c.Mutate(&m, c.Keys[0], suggest.Is); err != nil {
		return err
	} else if !ok {
		empty := suggest.New(c.Tx.Heap(c.Keys[0]))
		c.Tx.Store(c.Keys[0], value.KindSuggestions, uint64(empty.Ref), keyspace.NoExpiry)
		m.Open(c.Tx, c.Keys[0])
	}
	d := suggest.Of(m.Object)
	// Without PAYLOAD, an entry keeps its old payload. INCR can give NaN, by adding opposite infinities.
	if suggest.Fits(e.Text) {
		old, exists := d.Get(e.Text)
		if incr {
			e.Score += old.Score
		}
		if len(e.Payload) == 0 {
			e.Payload = old.Payload
		}
		if math.IsNaN(float64(e.Score)) {
			return errSuggestionScore
		}
		if !exists || e.Score != old.Score || !bytes.Equal(e.Payload, old.Payload) {
			d.Put(e)
			m.Changed(1)
		}
	}
	c.W.Int(int64(d.Len()))
	return nil
}

// sugDel is FT.SUGDEL key string: 1 if the string was there. Removing the last entry deletes the key.
func sugDel(c *command.Ctx) error {
	var m keyspace.Mutable
	if ok, err := c.Mutate(&m, c.Keys[0], suggest.Is); !ok || !suggest.Of(m.Object).Delete(c.Arg(2)) {
		return c.OrZero(err)
	}
	m.Changed(1)
	if suggest.Of(m.Object).Len() == 0 {
		m.Remove()
		c.Event(command.EventGeneric, "del", c.Arg(1))
	}
	c.W.Int(1)
	return nil
}

// sugLen is FT.SUGLEN key.
func sugLen(c *command.Ctx) error {
	o, ok, err := c.Read(c.Keys[0], suggest.Is)
	if !ok {
		return c.OrZero(err)
	}
	c.W.Int(int64(suggest.Of(o).Len()))
	return nil
}

const (
	maxPrefix  = 100 // characters
	foundBytes = 128 // memory per completion, including spare slice capacity
	trimFactor = 10  // TRIM drops entries that score below best/trimFactor
)

type sugGetArgs struct {
	fuzzy, trim, scores, payloads bool
	most                          int
}

func parseSugGet(c *command.Ctx) (sugGetArgs, error) {
	const defaultMax = 5
	p := sugGetArgs{most: defaultMax}
	a := c.Args(3)
	if len(c.Arg(2)) > 2*maxPrefix {
		a.Fail(command.ReplyError("Invalid query length"))
	}
	for a.More() {
		switch {
		case a.Flag("optimize"): // accepted, but without effect
		case a.Flag("fuzzy"):
			p.fuzzy = true
		case a.Flag("trim"):
			p.trim = true
		case a.Flag("withscores"):
			p.scores = true
		case a.Flag("withpayloads"):
			p.payloads = true
		case a.Option("max"):
			n, ok := num.ParseFloatOrHex(a.Next())
			p.most = int(n)
			if !ok {
				a.Fail(command.Errorf("MAX: %s", args.Malformed))
			} else if n < 1 || n > math.MaxUint32 {
				a.Fail(command.Errorf("MAX: %s", args.OutOfBounds))
			}
		case a.Flag("max"): // MAX without a value
			a.Fail(command.Errorf("MAX: %s", args.Absent))
		default:
			a.Fail(command.Errorf("Unrecognized argument: %s", a.Next()))
		}
	}
	return p, a.Err()
}

// sugGet is FT.SUGGET key prefix [option…]: the best completions.
func sugGet(c *command.Ctx) error {
	p, err := parseSugGet(c)
	if err != nil {
		return err
	}
	o, ok, err := c.Read(c.Keys[0], suggest.Is)
	switch {
	case err != nil:
		return err
	case !ok:
		c.W.Array(0)
		return nil
	case utf8.RuneCount(c.Arg(2)) > maxPrefix:
		return command.ReplyError("Invalid query")
	}
	d := suggest.Of(o)
	// MAX may be huge, but the search cannot find more entries than there are.
	if !c.Budget().Take(foundBytes * min(p.most, d.Len())) {
		return c.Budget().Err()
	}
	found := d.Complete(c.Arg(2), p.fuzzy, p.most)
	for p.trim && len(found) > 1 && found[len(found)-1].Score < found[0].Score/trimFactor {
		found = found[:len(found)-1]
	}
	return p.reply(c, found)
}

// reply writes one flat array: each text, followed by its score and its payload if the client has asked for them.
func (p sugGetArgs) reply(c *command.Ctx, found []suggest.Entry) error {
	perEntry := 1 + zeroOrOne(p.scores) + zeroOrOne(p.payloads)
	c.W.Array(perEntry * len(found))
	for _, e := range found {
		c.W.Bulk(e.Text)
		if p.scores {
			c.W.Double(float64(e.Score))
		}
		if p.payloads && len(e.Payload) > 0 {
			c.W.Bulk(e.Payload)
		} else if p.payloads {
			c.W.Null()
		}
	}
	return nil
}
