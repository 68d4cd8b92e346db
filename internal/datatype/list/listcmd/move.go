package listcmd

import (
	"bytes"

	"sigrun/internal/command"
	"sigrun/internal/datatype/list"
)

// runLMove answers LMOVE source destination <LEFT|RIGHT> <LEFT|RIGHT>: the element
// that it moves, or nil if the source is absent.
func runLMove(c *command.Ctx) error {
	from, to, err := ends(c)
	if err != nil {
		return err
	}
	if done, err := move(c, from, to); done || err != nil {
		return err
	}
	c.W.Null()
	return nil
}

// runRPopLPush answers RPOPLPUSH source destination, as LMOVE RIGHT LEFT.
func runRPopLPush(c *command.Ctx) error {
	if done, err := move(c, back, front); done || err != nil {
		return err
	}
	c.W.Null()
	return nil
}

// ends are the ends that LMOVE and BLMOVE name.
func ends(c *command.Ctx) (from, to bool, err error) {
	if from, err = end(c.Arg(3)); err == nil {
		to, err = end(c.Arg(4))
	}
	return from, to, err
}

// longElement is the size in bytes of the stack buffer for a moved element. A longer element allocates.
const longElement = 512

// move moves an element from an end of the first key's list to an end of the
// second's, which may be the same list, and replies with it. It reports whether the
// first key is there.
func move(c *command.Ctx, from, to bool) (done bool, err error) {
	src, dst := c.Keys[0], c.Keys[1]
	var s, d edit
	ok, err := s.open(c, src)
	if !ok || err != nil {
		return false, err
	}
	same, there := bytes.Equal(src.B, dst.B), true
	var room [longElement]byte
	b := list.AppendText(room[:0], s.End(from))
	if !same {
		if there, err = d.open(c, dst); err != nil {
			return false, err
		}
	}
	if !c.ReplyFirst(func() { c.W.Bulk(b) }) {
		return true, nil
	}
	if same {
		s.Drop(1, from)
		s.Grow(c.Settings.Limits, b)
		s.Push(b, to)
		c.Event(command.EventList, wordsOf(to).push, dst.B)
		s.shrunk(c, src, 1, wordsOf(from).pop)
		return true, nil
	}
	pushTo(c, dst, &d, there, to, b)
	_, _ = s.open(c, src) // the push may have invalidated s
	s.Drop(1, from)
	s.shrunk(c, src, 1, wordsOf(from).pop)
	c.Tx.AddChanges(-1) // the pop and the push count as one change
	return true, nil
}

// runBLMove answers BLMOVE source destination <LEFT|RIGHT> <LEFT|RIGHT> timeout, as
// LMOVE, but waits for an element.
func runBLMove(c *command.Ctx) error {
	from, to, err := ends(c)
	if err != nil {
		return err
	}
	return moveOrWait(c, from, to, 5, wordLMove)
}

// runBRPopLPush answers BRPOPLPUSH source destination timeout, as BLMOVE RIGHT LEFT.
func runBRPopLPush(c *command.Ctx) error { return moveOrWait(c, back, front, 3, wordRPopLPush) }

// moveOrWait moves an element or waits for one. The effect is the named command,
// without the timeout.
func moveOrWait(c *command.Ctx, from, to bool, timeout int, name []byte) error {
	until, err := c.TimeoutSeconds(c.Arg(timeout))
	if err != nil {
		return err
	}
	done, err := move(c, from, to)
	switch {
	case err != nil:
		return err
	case done:
		if c.Propagating() {
			c.Effect(append([][]byte{name}, c.Argv[1:timeout]...)...)
		}
		return nil
	case !c.MayBlock(): // a plain null, as in Valkey, where wait would reply with a null array
		c.W.Null()
		return nil
	}
	return wait(c, until, c.Keys[:1])
}
