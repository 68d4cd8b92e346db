package lua

// field is an access with a constant name, such as t.name or a global.
type field struct {
	name  Value
	at    *site
	cache int // index in Function.caches
}

// fieldCache is an inline cache: it remembers the node in which a field last found its name. The same code mostly meets
// the same table, or tables that were built alike. The caches belong to the closures, because several States may run
// the same code at once.
type fieldCache struct {
	node int
	key  *object // the key of that node, a string equal to the name
}

// emptyCache matches no node. The zero value would match a free one.
var emptyCache = fieldCache{node: -1}

// cached returns the field's place in tb if it is where it was last time, else nil.
func (c *field) cached(f *frame, tb *Table) *Value {
	last := &f.fn.caches[c.cache]
	if uint(last.node) < uint(len(tb.nodes)) && tb.nodes[last.node].key.o == last.key {
		return &tb.nodes[last.node].val
	}
	return nil
}

// find returns the field's place in tb, or nil.
func (c *field) find(f *frame, tb *Table) *Value {
	i := tb.stringNode(c.name.o)
	if i < 0 {
		return nil
	}
	if key := tb.nodes[i].key.o; !key.transient {
		f.fn.caches[c.cache] = fieldCache{i, key}
	}
	return &tb.nodes[i].val
}

func (c *field) get(f *frame, obj Value) Value {
	if tb := obj.Table(); tb != nil {
		p := c.cached(f, tb)
		if p == nil {
			p = c.find(f, tb)
		}
		if p != nil && p.o != nil {
			return *p
		}
		if tb.meta == nil {
			return Nil
		}
	}
	return f.index(obj, c.name, c.at)
}

func (c *field) set(f *frame, obj, v Value) {
	if tb := obj.Table(); tb != nil && !tb.readonly {
		p := c.cached(f, tb)
		if p == nil {
			p = c.find(f, tb)
		}
		if p != nil && p.o != nil {
			*p = v
			return
		}
	}
	f.setIndex(obj, c.name, v, c.at)
}

func (c *field) setGlobal(f *frame, v Value) { c.set(f, f.t.State.envOf(f.fn).Value(), v) }

//go:noinline
func genGlobal(c *field) eval {
	return func(f *frame) Value {
		env := f.t.State.envOf(f.fn)
		if p := c.cached(f, env); p != nil && !p.IsNil() {
			return *p
		}
		return c.get(f, env.Value())
	}
}

//go:noinline
func genField(x *operand, c *field) eval {
	return func(f *frame) Value {
		obj := x.get(f)
		if tb := obj.Table(); tb != nil {
			if p := c.cached(f, tb); p != nil && !p.IsNil() {
				return *p
			}
		}
		return c.get(f, obj)
	}
}

// genGlobalField makes a field of a global, such as redis.call or math.floor, with one closure instead of two.
//
//go:noinline
func genGlobalField(global, c *field) eval {
	return func(f *frame) Value {
		env := f.t.State.envOf(f.fn)
		if obj := global.cached(f, env); obj != nil && obj.Kind() == KindTable {
			if p := c.cached(f, obj.o.table); p != nil && !p.IsNil() {
				return *p
			}
		}
		return c.get(f, global.get(f, env.Value()))
	}
}

// genIndex makes x[y].
//
//go:noinline
func genIndex(b *binary) eval {
	return func(f *frame) Value {
		obj, k := b.x.get(f), b.y.get(f)
		if tb := obj.Table(); tb != nil {
			if p := tb.element(k); p != nil && p.o != nil {
				return *p
			}
		}
		return f.index(obj, k, b.atX)
	}
}

// genElement makes x[i] for a constant i, such as KEYS[1].
//
//go:noinline
func genElement(x *operand, i int, at *site) eval {
	return func(f *frame) Value {
		obj := x.get(f)
		if tb := obj.Table(); tb != nil && i <= len(tb.array) && !tb.array[i-1].IsNil() {
			return tb.array[i-1]
		}
		return f.index(obj, Number(float64(i)), at)
	}
}

// constructor is a table constructor.
type constructor struct {
	items       []item
	rest        multi // the last item, if it is a call or "..."
	array, hash int   // the sizes that the table starts with
	at          *site
}

// item is [x] = y, or only y.
type item struct {
	binary
	keyed bool
}

// batch is how many positional items of a table constructor C Lua collects before it stores them. Items not stored yet
// will overwrite a keyed item: {'x', [1] = 'y'} holds 'x'.
const batch = 50

func (c *constructor) build(f *frame) Value {
	t := f.t
	f.site = c.at
	tb := t.NewTable(c.array, c.hash)
	at := t.Keep(tb.Value())
	n := 0
	for i := range c.items {
		it := &c.items[i]
		if !it.keyed {
			n++
			f.setItem(tb, n, it.y.get(f), c.at)
			continue
		}
		k, v := it.x.get(f), it.y.get(f)
		if waits := tb.element(k) != nil && int(k.n) > n-n%batch && int(k.n) <= n; !waits {
			f.rawSet(tb, k, v, it.atX)
		}
	}
	if c.rest != nil {
		more := c.rest(f)
		if n+len(more) > len(tb.array) {
			t.State.Alloc(len(more) * valueBytes)
			tb.resize(n+len(more), len(tb.nodes))
		}
		copy(tb.array[n:], more)
	}
	t.Drop(at)
	return tb.Value()
}

// setItem stores the nth positional item of a constructor.
func (f *frame) setItem(tb *Table, n int, v Value, at *site) {
	if n <= len(tb.array) {
		tb.array[n-1] = v
		return
	}
	f.rawSet(tb, Number(float64(n)), v, at)
}

var countKey = Constant("n")

// argTable builds the legacy "arg" table: the varargs, and their count in the field n.
func (f *frame) argTable() Value {
	tb := f.t.NewTable(len(f.varargs), 1)
	for i, v := range f.varargs {
		tb.SetInt(i+1, v)
	}
	tb.Set(countKey, Number(float64(len(f.varargs))))
	return tb.Value()
}

// roundSize rounds a constructor's size up to the precision that Lua 5.1 stores: three bits and an exponent.
func roundSize(n int) int {
	e := 0
	x := n
	for x >= 16 {
		x = (x + 1) >> 1
		e++
	}
	return x << e
}
