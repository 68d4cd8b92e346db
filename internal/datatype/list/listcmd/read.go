package listcmd

import (
	"sigrun/internal/command"
	"sigrun/internal/datatype/list"
	"sigrun/internal/net/resp"
)

// runLLen answers LLEN key: the length, 0 if the key is absent.
func runLLen(c *command.Ctx) error {
	l, ok, err := read(c, c.Keys[0])
	if !ok {
		return c.OrZero(err)
	}
	c.W.Int(int64(l.Len()))
	return nil
}

// runLIndex answers LINDEX key index: the element, or nil. It checks the key before the index.
func runLIndex(c *command.Ctx) error {
	l, ok, err := read(c, c.Keys[0])
	if err != nil {
		return err
	}
	if !ok {
		c.W.Null()
		return nil
	}
	index, err := integer(c.Arg(2))
	if err != nil {
		return err
	}
	if e, ok := l.At(int(index)); ok {
		view(c.W, e)
	} else {
		c.W.Null()
	}
	return nil
}

// runLRange answers LRANGE key start stop: the elements in between, both inclusive
// and counted from the end if negative.
func runLRange(c *command.Ctx) error {
	start, err := integer(c.Arg(2))
	if err != nil {
		return err
	}
	stop, err := integer(c.Arg(3))
	if err != nil {
		return err
	}
	l, ok, err := read(c, c.Keys[0])
	if err != nil {
		return err
	}
	from, n := 0, 0
	if ok {
		from, n = span(l.Len(), start, stop)
	}
	c.W.Array(n)
	if n == 0 {
		return nil
	}
	r := l.Read(from, false)
	for n > 0 {
		n -= replyRun(c.W, &r, n)
	}
	return nil
}

// replyRun writes up to n elements from r's current node, and returns how many.
func replyRun(w *resp.Writer, r *list.Reader, n int) (done int) {
	lp, p := r.Pack()
	if lp == nil {
		e, _ := r.Next()
		view(w, e)
		return 1
	}
	p, done = w.Listpack(lp, p, n)
	r.Skip(p)
	return done
}
