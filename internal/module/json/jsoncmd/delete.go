package jsoncmd

import (
	"bytes"
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/module/json/jsondoc"
)

// JSON.DEL key [path] | JSON.FORGET key [path]

func del(c *call) error {
	if found, err := c.open(0); !found {
		return c.ctx.OrZero(err)
	}
	if err := c.find(c.pathArg(2)); err != nil {
		return err
	}
	c.target(anyKind)
	c.keepOutermost()
	switch k := c.ctx.Keys[0]; {
	case len(c.targets) == 0:
	case len(c.targets[0].place) == 0:
		c.ctx.Tx.Delete(k)
		c.ctx.Event(command.EventModule, "json.del", k.B)
		c.ctx.Event(command.EventGeneric, "del", k.B)
	default:
		c.deepestFirst()
		for rest := c.targets; len(rest) > 0; {
			n := 1
			for n < len(rest) && slices.Equal(rest[n].parent(), rest[0].parent()) {
				n++
			}
			removeSiblings(&c.editor, rest[:n])
			rest = rest[n:]
		}
		c.commit(0, "json.del")
		if isEmpty(c.editor.Doc.Root()) {
			c.finishEmptied()
		}
	}
	c.w.Int(int64(len(c.targets)))
	return nil
}

func (m *match) parent() jsondoc.Place { return m.place[:len(m.place)-1] }

func (m *match) position() int { return int(m.place[len(m.place)-1]) }

// removeSiblings removes children of one container, which are in document order.
func removeSiblings(e *jsondoc.Editor, children []*match) {
	place := children[0].parent()
	switch parent := e.Doc.Root().At(place); {
	case parent.Len() == len(children):
		e.Clear(place)
	case parent.Kind() == jsondoc.Array:
		last := len(children) - 1 // of the neighbours that go together
		for i, m := range slices.Backward(children) {
			if i == 0 || children[i-1].position()+1 < m.position() {
				e.Delete(place, m.position(), children[last].position()+1)
				last = i - 1
			}
		}
	case len(children) == 1:
		e.RemoveMember(place, children[0].position())
	default:
		// RedisJSON removes members by name, which decides the order of those that remain.
		names := make([][]byte, len(children))
		for i, m := range children {
			names[i] = bytes.Clone(parent.Name(m.position()))
		}
		slices.SortFunc(names, bytes.Compare)
		for _, name := range names {
			_, i := e.Doc.Root().At(place).Find(name)
			e.RemoveMember(place, i)
		}
	}
}

// JSON.CLEAR key [path]

func clearValues(c *call) error {
	if err := c.aim(c.pathArg(2), arrays|objects|numbers); err != nil {
		return err
	}
	c.keepOutermost()
	var cleared int64
	for _, m := range c.targets {
		switch v := c.editor.Doc.Root().At(m.place); {
		case v.Len() > 0:
			c.editor.Clear(m.place)
			cleared++
		case numbers.has(v) && v.Float() != 0:
			c.editor.Replace(m.place, c.parser.Int(0))
			cleared++
		}
	}
	if cleared > 0 {
		c.commit(0, c.ctx.Spec.Name)
	}
	c.w.Int(cleared)
	return nil
}
