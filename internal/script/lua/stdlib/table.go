package stdlib

import (
	"strings"

	"sigrun/internal/script/lua"
)

var tableFunctions = map[string]lua.Native{
	"concat": tableConcat, "foreach": tableForeach, "foreachi": tableForeachi, "getn": tableGetn, "insert": tableInsert,
	"maxn": tableMaxn, "remove": tableRemove, "setn": tableSetn, "sort": tableSort,
}

func tableConcat(t *lua.Thread, args []lua.Value) []lua.Value {
	sep := optString(t, args, 1, "")
	tb := checkTable(t, args, 0)
	i, j := optInt(t, args, 2, 1), optInt(t, args, 3, tb.Len())
	size := 0
	for k := i; k <= j; k++ {
		t.State.Tick()
		v := tb.GetInt(k)
		switch v.Kind() {
		case lua.KindString:
			size += len(v.Str())
		case lua.KindNumber:
			size += maxNumberText
		default:
			t.Errorf("invalid value (%s) at index %d in table for 'concat'", v.TypeName(), k)
		}
		size += len(sep)
	}
	t.AllocString(size)
	var b strings.Builder
	b.Grow(size)
	for k := i; k <= j; k++ {
		if v := tb.GetInt(k); v.IsNumber() {
			b.Write(v.AppendText(t.State.Scratch()))
		} else {
			b.WriteString(v.Str())
		}
		if k < j {
			b.WriteString(sep)
		}
	}
	text := b.String()
	if len(text) < size/2 { // the numbers were much shorter than estimated, so free the excess
		text = strings.Clone(text)
	}
	return t.Return1(lua.String(text))
}

func tableForeach(t *lua.Thread, args []lua.Value) []lua.Value {
	tb, fn := checkTable(t, args, 0), checkFunction(t, args, 1)
	for k, v, ok := tb.Next(lua.Nil); ok && !k.IsNil(); k, v, ok = tb.Next(k) {
		if r := first(t.Call(fn, k, v)); !r.IsNil() {
			return t.Return1(r)
		}
	}
	return nil
}

func tableForeachi(t *lua.Thread, args []lua.Value) []lua.Value {
	tb, fn := checkTable(t, args, 0), checkFunction(t, args, 1)
	for i, n := 1, tb.Len(); i <= n; i++ {
		if r := first(t.Call(fn, lua.Number(float64(i)), tb.GetInt(i))); !r.IsNil() {
			return t.Return1(r)
		}
	}
	return nil
}

func tableGetn(t *lua.Thread, args []lua.Value) []lua.Value {
	return t.Return1(lua.Number(float64(checkTable(t, args, 0).Len())))
}

func tableMaxn(t *lua.Thread, args []lua.Value) []lua.Value {
	tb, top := checkTable(t, args, 0), 0.0
	for k := range tb.All() {
		t.State.Tick()
		if k.IsNumber() {
			top = max(top, k.Num())
		}
	}
	return t.Return1(lua.Number(top))
}

func tableSetn(t *lua.Thread, args []lua.Value) []lua.Value {
	checkTable(t, args, 0)
	t.Errorf("'setn' is obsolete")
	return nil
}

func setInt(t *lua.Thread, tb *lua.Table, i int, v lua.Value) {
	if tb.Readonly() {
		readonly(t)
	}
	if g := tb.SetInt(i, v); g > 0 {
		t.State.Alloc(g)
	}
}

func tableInsert(t *lua.Thread, args []lua.Value) []lua.Value {
	tb := checkTable(t, args, 0)
	e := tb.Len() + 1
	switch len(args) {
	case 2:
		setInt(t, tb, e, args[1])
	case 3:
		pos := checkInt(t, args, 1)
		e = max(e, pos)
		for i := e; i > pos; i-- {
			t.State.Tick()
			setInt(t, tb, i, tb.GetInt(i-1))
		}
		setInt(t, tb, pos, args[2])
	default:
		t.Errorf("wrong number of arguments to 'insert'")
	}
	return nil
}

func tableRemove(t *lua.Thread, args []lua.Value) []lua.Value {
	tb := checkTable(t, args, 0)
	e := tb.Len()
	pos := optInt(t, args, 1, e)
	if pos < 1 || pos > e {
		return nil
	}
	v := tb.GetInt(pos)
	for ; pos < e; pos++ {
		t.State.Tick()
		setInt(t, tb, pos, tb.GetInt(pos+1))
	}
	setInt(t, tb, e, lua.Nil)
	return t.Return1(v)
}

// sorter sorts with the same comparisons as C Lua's quicksort, so an invalid order function gets the same calls and
// causes the same error.
type sorter struct {
	t  *lua.Thread
	tb *lua.Table
	fn lua.Value
}

func tableSort(t *lua.Thread, args []lua.Value) []lua.Value {
	s := sorter{t: t, tb: checkTable(t, args, 0)}
	n := s.tb.Len()
	if !arg(args, 1).IsNil() {
		s.fn = checkFunction(t, args, 1)
	}
	s.sort(1, n)
	return nil
}

func (s *sorter) less(a, b lua.Value) bool {
	s.t.State.Tick()
	if !s.fn.IsNil() {
		return first(s.t.Call(s.fn, a, b)).Truth()
	}
	return s.t.Less(a, b)
}

func (s *sorter) swap(i, j int, a, b lua.Value) {
	setInt(s.t, s.tb, i, b)
	setInt(s.t, s.tb, j, a)
}

func (s *sorter) order(i, j int) {
	if a, b := s.tb.GetInt(i), s.tb.GetInt(j); s.less(b, a) {
		s.swap(i, j, a, b)
	}
}

func (s *sorter) sort(l, u int) {
	for l < u {
		s.order(l, u)
		if u-l == 1 {
			return
		}
		i := (l + u) / 2
		a, b := s.tb.GetInt(i), s.tb.GetInt(l)
		if s.less(a, b) {
			s.swap(i, l, a, b)
		} else {
			b = s.tb.GetInt(u)
			if s.less(b, a) {
				s.swap(i, u, a, b)
			}
		}
		if u-l == 2 {
			return
		}
		p := s.tb.GetInt(i)
		s.swap(i, u-1, p, s.tb.GetInt(u-1))
		i = s.partition(l, u, p)
		if i-l < u-i {
			s.sort(l, i-1)
			l = i + 1
		} else {
			s.sort(i+1, u)
			u = i - 1
		}
	}
}

func (s *sorter) partition(l, u int, p lua.Value) int {
	i, j := l, u-1
	for {
		i++
		for s.less(s.tb.GetInt(i), p) {
			if i > u {
				s.t.Errorf("invalid order function for sorting")
			}
			i++
		}
		j--
		for s.less(p, s.tb.GetInt(j)) {
			if j < l {
				s.t.Errorf("invalid order function for sorting")
			}
			j--
		}
		if j < i {
			break
		}
		s.swap(i, j, s.tb.GetInt(i), s.tb.GetInt(j))
	}
	s.swap(u-1, i, s.tb.GetInt(u-1), s.tb.GetInt(i))
	return i
}
