package lua

// Return1 is the result of a native function that returns one value.
func (t *Thread) Return1(v Value) []Value {
	t.one[0] = v
	return t.one[:]
}

// Return2 is the result of a native function that returns two values.
func (t *Thread) Return2(a, b Value) []Value {
	t.pair[0], t.pair[1] = a, b
	return t.pair[:]
}

// Results returns room for n results. A native function fills all of it and returns it at once.
func (t *Thread) Results(n int) []Value {
	at := t.push(n)
	return t.stack[at : at+n]
}

// Keep has v count as reachable until Drop is called with the result, or an error has
// ended the native function that called it.
func (t *Thread) Keep(v Value) int {
	at := t.push(1)
	t.stack[at] = v
	return at
}

// Drop ends what Keep began, and all that was kept after it.
func (t *Thread) Drop(at int) { t.top = at }

// ArgError raises the error of a bad argument, counted from 1, in the words of Lua's library.
func (t *Thread) ArgError(i int, msg string) {
	name, method := "?", false
	if f := t.caller(); f != nil && f.site != nil && !t.bare {
		if f.site.name != "" {
			name = f.site.name
		}
		method = f.site.method
	}
	if method {
		if i--; i == 0 {
			t.Errorf("calling '%s' on bad self (%s)", name, msg)
		}
	}
	t.Errorf("bad argument #%d to '%s' (%s)", i, name, msg)
}

// Where is the position of the function so many calls above the running native one. Native functions have none, neither
// have those that are gone because they ended with a call.
func (t *Thread) Where(level int) string {
	native := t.bare
	for depth := t.depth; depth > 0; depth-- {
		if native {
			level--
		}
		f := t.frames[depth]
		switch {
		case level < 1:
			return ""
		case level == 1:
			return f.where()
		}
		level -= 1 + f.tails
		native = f.outer
	}
	return ""
}

// Hold makes n more bytes, which a native function keeps in Go's memory, count as reachable.
// A negative n releases them, and so does an error that ends the function.
func (t *Thread) Hold(n int) { t.held += n }

// Index is v[k] with metamethods.
func (t *Thread) Index(v, k Value) Value {
	f := t.frames[t.depth]
	return f.index(v, k, f.here())
}

// Less is a < b with metamethods.
func (t *Thread) Less(a, b Value) bool {
	f := t.frames[t.depth]
	switch {
	case a.IsNumber() && b.IsNumber():
		return a.n < b.n
	case a.Kind() != b.Kind() || !a.IsString() && f.shared(a, b, "__lt").IsNil():
		t.Raise(String(orderText(a, b)))
	}
	return f.less(a, b, f.here())
}

// here is the call in which f stands.
func (f *frame) here() *site {
	if f.site == nil {
		return &site{}
	}
	return f.site
}
