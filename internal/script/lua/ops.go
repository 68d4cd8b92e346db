package lua

import (
	"math"

	"sigrun/internal/base/num"
)

const maxMetaLoop = 100

// The names of the commonest events are hashed once.
var indexEvent, newindexEvent = Constant("__index"), Constant("__newindex")

// handler returns the __index or __newindex of obj, which is no table, or fails.
// step is how many handlers have led to obj: only the first object has a name.
func (f *frame) handler(obj, event Value, s *site, step int) (h Value) {
	if m := f.t.State.Metatable(obj); m != nil {
		h = m.getStr(event.o)
	}
	if h.o == nil {
		if step > 0 {
			s = s.unnamed()
		}
		f.typeFail(s, "index", obj)
	}
	return h
}

// index is obj[k] with metamethods.
func (f *frame) index(obj, k Value, s *site) Value {
	for step := range maxMetaLoop {
		var h Value
		if obj.o != nil && obj.o.kind == KindTable {
			tb := obj.o.table
			v := tb.Get(k)
			if v.o != nil || tb.meta == nil {
				return v
			}
			h = tb.meta.getStr(indexEvent.o)
			if h.o == nil {
				return Nil
			}
		} else {
			h = f.handler(obj, indexEvent, s, step)
		}
		if h.IsFunction() {
			f.site = s
			return first(f.t.callMeta(h, obj, k))
		}
		obj = h
	}
	f.fail(s, "loop in gettable")
	return Nil
}

// setIndex is obj[k] = v with metamethods.
func (f *frame) setIndex(obj, k, v Value, s *site) {
	for step := range maxMetaLoop {
		var h Value
		if obj.o != nil && obj.o.kind == KindTable {
			tb := obj.o.table
			if tb.readonly {
				f.fail(s, "Attempt to modify a readonly table")
			}
			p := tb.slot(k)
			if p != nil && (p.o != nil || tb.meta == nil) {
				*p = v
				return
			}
			f.checkKey(k, s)
			if tb.meta != nil {
				h = tb.meta.getStr(newindexEvent.o)
			}
			if h.o == nil {
				f.rawSet(tb, k, v, s)
				return
			}
		} else {
			h = f.handler(obj, newindexEvent, s, step)
		}
		if h.IsFunction() {
			f.site = s
			f.t.callMeta(h, obj, k, v)
			return
		}
		obj = h
	}
	f.fail(s, "loop in settable")
}

// checkKey raises an error if k is nil or NaN, which cannot be table keys.
func (f *frame) checkKey(k Value, s *site) {
	if k.o == nil {
		f.fail(s, "table index is nil")
	}
	if k.o == &numberObject && k.n != k.n {
		f.fail(s, "table index is NaN")
	}
}

func (f *frame) rawSet(tb *Table, k, v Value, s *site) {
	f.checkKey(k, s)
	if grown := tb.Set(k, v); grown > 0 {
		f.site = s
		f.t.State.Alloc(grown)
	}
}

var arithEvents = map[byte]string{'+': "__add", '-': "__sub", '*': "__mul", '/': "__div", '%': "__mod", '^': "__pow"}

// Arith applies one of the operators + - * / % ^ to two numbers.
func Arith(op byte, a, b float64) float64 {
	if op == '^' {
		return num.Pow(a, b)
	}
	return compute(int(op), a, b)
}

// modulo is a % b. The conversion keeps Go from fusing two roundings into one.
func modulo(a, b float64) float64 { return a - float64(math.Floor(a/b)*b) }

// arithSlow is arithmetic on values of which one is not a number. The sites name the operands.
func (f *frame) arithSlow(op byte, a, b Value, sa, sb *site) Value {
	x, ok := a.ToNumber()
	if ok {
		if y, ok := b.ToNumber(); ok {
			return Number(Arith(op, x, y))
		}
	}
	event := arithEvents[op]
	h := f.t.Metamethod(a, event)
	if h.o == nil {
		h = f.t.Metamethod(b, event)
	}
	if h.o != nil {
		f.site = sa
		return first(f.t.callMeta(h, a, b))
	}
	if ok {
		f.typeFail(sb, "perform arithmetic on", b)
	}
	f.typeFail(sa, "perform arithmetic on", a)
	return Nil
}

func (f *frame) negate(v Value, s *site) Value {
	if n, ok := v.ToNumber(); ok {
		return Number(-n)
	}
	if h := f.t.Metamethod(v, "__unm"); h.o != nil {
		f.site = s
		return first(f.t.callMeta(h, v, v))
	}
	f.typeFail(s, "perform arithmetic on", v)
	return Nil
}

func (f *frame) length(v Value, s *site) Value {
	switch v.Kind() {
	case KindString:
		return Number(float64(len(v.o.s)))
	case KindTable:
		return Number(float64(v.o.table.Len()))
	}
	if h := f.t.Metamethod(v, "__len"); h.o != nil {
		f.site = s
		return first(f.t.callMeta(h, v, Nil))
	}
	f.typeFail(s, "get length of", v)
	return Nil
}

// equal is a == b with metamethods.
func (f *frame) equal(a, b Value, s *site) bool {
	if RawEqual(a, b) {
		return true
	}
	if k := a.Kind(); k != b.Kind() || k != KindTable && k != KindUserdata {
		return false
	}
	h := f.shared(a, b, "__eq")
	if h.o == nil {
		return false
	}
	f.site = s
	return first(f.t.callMeta(h, a, b)).Truth()
}

// shared returns the handler of a comparison, which both operands must have.
func (f *frame) shared(a, b Value, event string) Value {
	h := f.t.Metamethod(a, event)
	if h.o == nil || !RawEqual(h, f.t.Metamethod(b, event)) {
		return Nil
	}
	return h
}

func (f *frame) less(a, b Value, s *site) bool {
	if a.o == &numberObject && b.o == &numberObject {
		return a.n < b.n
	}
	if a.IsString() && b.IsString() {
		f.t.State.budget -= len(a.o.s) >> 8
		return a.o.s < b.o.s
	}
	if a.Kind() == b.Kind() {
		if h := f.shared(a, b, "__lt"); h.o != nil {
			f.site = s
			return first(f.t.callMeta(h, a, b)).Truth()
		}
	}
	f.orderFail(a, b, s)
	return false
}

func (f *frame) lessEqual(a, b Value, s *site) bool {
	if a.o == &numberObject && b.o == &numberObject {
		return a.n <= b.n
	}
	if a.IsString() && b.IsString() {
		f.t.State.budget -= len(a.o.s) >> 8
		return a.o.s <= b.o.s
	}
	if a.Kind() == b.Kind() {
		f.site = s
		if h := f.shared(a, b, "__le"); h.o != nil {
			return first(f.t.callMeta(h, a, b)).Truth()
		}
		if h := f.shared(b, a, "__lt"); h.o != nil {
			return !first(f.t.callMeta(h, b, a)).Truth()
		}
	}
	f.orderFail(a, b, s)
	return false
}

func (f *frame) orderFail(a, b Value, s *site) {
	f.fail(s, "%s", orderText(a, b))
}

// orderText returns the error message for two values that cannot be compared.
func orderText(a, b Value) string {
	x, y := a.TypeName(), b.TypeName()
	if x == y {
		return "attempt to compare two " + x + " values"
	}
	return "attempt to compare " + x + " with " + y
}

// concat joins the n topmost values of the stack, from the right as metamethods see it.
func (f *frame) concat(n int, sites []*site) Value {
	t := f.t
	vals := t.stack[t.top-n : t.top]
	total := 0
	for _, v := range vals {
		switch v.Kind() {
		case KindString:
			total += len(v.o.s)
		case KindNumber:
			total += 8
		default:
			return f.concatSlow(vals, sites)
		}
	}
	t.State.Alloc(stringBytes + total)
	return t.State.recycler.join(vals, total)
}

func (f *frame) concatSlow(vals []Value, sites []*site) Value {
	acc := vals[len(vals)-1]
	for i := len(vals) - 2; i >= 0; i-- {
		a := vals[i]
		x, okA := a.ToText()
		y, okB := acc.ToText()
		if okA && okB {
			f.t.State.Alloc(stringBytes + len(x) + len(y))
			acc = String(x + y)
			continue
		}
		h := f.t.Metamethod(a, "__concat")
		if h.o == nil {
			h = f.t.Metamethod(acc, "__concat")
		}
		if h.o == nil {
			if okA {
				f.typeFail(sites[i+1], "concatenate", acc)
			}
			f.typeFail(sites[i], "concatenate", a)
		}
		f.site = sites[i]
		acc = first(f.t.callMeta(h, a, acc))
	}
	return acc
}
