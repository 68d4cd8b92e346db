package listcmd

import (
	"bytes"
	"math"
	"slices"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/datatype/list"
)

// moveMany is LMOVEM and BLMOVEM parsed.
type moveMany struct {
	from, to bool // true for LEFT, false for RIGHT
	count    int
	exactly  bool // move count elements or none
	bulk     bool // the elements keep their order; otherwise they are pushed in the order in which they were popped
}

// parseMoveMany reads the two ends, and [<COUNT n|EXACTLY n> <OBO|BULK>] from argument options on.
func parseMoveMany(c *command.Ctx, options int) (p moveMany, err error) {
	p.count = 1
	p.from, p.to, err = ends(c)
	a := c.Args(options)
	if err != nil || !a.More() {
		return p, err
	}
	p.exactly = a.Option("exactly")
	if !p.exactly && !a.Option("count") {
		return p, command.ErrSyntax
	}
	p.count = int(a.IntIn(1, math.MaxInt64, errCount))
	p.bulk = a.Flag("bulk")
	hasOrdering := p.bulk || a.Flag("obo")
	if !hasOrdering || a.More() {
		a.Fail(command.ErrSyntax)
	}
	return p, a.Err()
}

// runLMoveM answers LMOVEM source destination <LEFT|RIGHT> <LEFT|RIGHT> [<COUNT n|EXACTLY n> <OBO|BULK>]: the elements
// that it moves, in their order in the destination, or nil if it moves none.
func runLMoveM(c *command.Ctx) error {
	p, err := parseMoveMany(c, 5)
	if err != nil {
		return err
	}
	if done, err := p.run(c); done || err != nil {
		return err
	}
	noElements(c.W)
	return nil
}

// runBLMoveM answers BLMOVEM, which has a timeout after the ends. It waits until the source has enough elements.
func runBLMoveM(c *command.Ctx) error {
	p, err := parseMoveMany(c, 6)
	if err != nil {
		return err
	}
	until, err := c.TimeoutSeconds(c.Arg(5))
	if err != nil {
		return err
	}
	if done, err := p.run(c); done || err != nil {
		return err
	}
	return wait(c, until, c.Keys[:1])
}

// run moves the elements and answers, unless it reports that the source has too few.
func (p *moveMany) run(c *command.Ctx) (done bool, err error) {
	src, dst := c.Keys[0], c.Keys[1]
	var s, d edit
	ok, err := s.open(c, src)
	if !ok || p.exactly && s.Len() < p.count {
		return false, err
	}
	n := min(p.count, s.Len())
	same, whole := bytes.Equal(src.B, dst.B), n == s.Len()
	if _, err := d.open(c, dst); err != nil {
		return false, err
	}
	_, _ = s.open(c, src) // opening the destination may have invalidated s
	if !replyFirst(c, p.inNewOrder(&s.List, n), n) {
		return true, nil
	}
	const copies = 2 // pushed, and the destination
	if err := c.Reserve(copies * (len(c.W.Buf) - c.ReplyStart)); err != nil {
		c.W.Buf = c.W.Buf[:c.ReplyStart]
		return false, err
	}
	pushed := p.elementsToPush(&s.List, n)

	if same { // the list must not be saved while it is empty, or it would lose its expiry
		s.Drop(n, p.from)
		s.Grow(c.Settings.Limits, pushed...)
		for _, b := range pushed {
			s.Push(b, p.to)
		}
		c.Event(command.EventList, wordsOf(p.to).push, dst.B)
	} else {
		there, _ := d.open(c, dst)
		pushTo(c, dst, &d, there, p.to, pushed...)
		_, _ = s.open(c, src) // the push may have invalidated s
		s.Drop(n, p.from)
	}
	s.shrunk(c, src, n, wordsOf(p.from).pop)

	if c.Propagating() {
		p.propagate(c, pushed, same && whole)
	}
	return true, nil
}

// inNewOrder returns a reader of the n elements that leave l, in the order in which they will lie in the destination.
func (p *moveMany) inNewOrder(l *list.List, n int) list.Reader {
	first := 0
	if !p.from {
		first = l.Len() - n
	}
	if !p.bulk && p.from == p.to {
		return l.Read(first+n-1, true)
	}
	return l.Read(first, false)
}

// elementsToPush returns copies of the n elements that leave l, in the order in which the destination takes them.
func (p *moveMany) elementsToPush(l *list.List, n int) [][]byte {
	elements := make([][]byte, n)
	r := readFrom(l, p.from)
	for i := range elements {
		e, _ := r.Next()
		elements[i] = list.AppendText(nil, e)
	}
	// Popping from an end and pushing to the same end of another list turns the elements around.
	if p.bulk && p.from == p.to {
		slices.Reverse(elements)
	}
	return elements
}

// effectElements is the most elements that one effect pushes.
const effectElements = 512

// propagate records a pop and pushes, because no Valkey has LMOVEM. If a whole list moves onto itself, the pop would
// delete the key with its expiry. So the pushes then come first, and the pop takes the old elements from the other end.
func (p *moveMany) propagate(c *command.Ctx, pushed [][]byte, replacesItself bool) {
	src, dst, count := c.Arg(1), c.Arg(2), num.AppendInt(nil, int64(len(pushed)))
	if !replacesItself {
		c.Effect(popWord(p.from), src, count)
	}
	for part := range slices.Chunk(pushed, effectElements) {
		c.Effect(append([][]byte{pushWord(p.to), dst}, part...)...)
	}
	if replacesItself {
		c.Effect(popWord(!p.to), src, count)
	}
}
