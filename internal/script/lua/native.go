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

// Results reserves n stack slots for results. A native function must fill them all and return them at once.
func (t *Thread) Results(n int) []Value {
	at := t.push(n)
	return t.stack[at : at+n]
}

// ArgError raises the error of a bad argument, counted from 1, in the words of Lua's library.
func (t *Thread) ArgError(i int, msg string) {
	name, method := "?", false
	if f := t.caller(); f != nil && f.site != nil && f.site.call && !t.fromNative {
		if f.site.name != "" {
			name = f.site.name
		}
		method = f.site.kind == "method"
	}
	if method {
		i--
		if i == 0 {
			t.Errorf("calling '%s' on bad self (%s)", name, msg)
		}
	}
	t.Errorf("bad argument #%d to '%s' (%s)", i, name, msg)
}

// frameAbove returns the frame level calls above the running native function. ok is false if the stack is not that
// deep. f is nil for a native function, and for one that has been replaced by a tail call.
func (t *Thread) frameAbove(level int) (f *frame, ok bool) {
	native := t.fromNative
	for depth := t.depth; depth > 0; depth-- {
		if native {
			level--
		}
		if level < 1 {
			break
		}
		f = t.frames[depth]
		if level == 1 {
			return f, true
		}
		level -= 1 + f.tails
		native = f.outer
	}
	return nil, level < 1
}

// Where returns "script:line: " of the function level calls above the running native one, or "" if
// that is not a Lua function.
func (t *Thread) Where(level int) string {
	if f, _ := t.frameAbove(level); f != nil {
		return f.where()
	}
	return ""
}

// Caller returns the function level calls above the running native one, or Nil if that is not a Lua
// function. ok is false if there are fewer calls.
func (t *Thread) Caller(level int) (fn Value, ok bool) {
	f, ok := t.frameAbove(level)
	if f == nil {
		return Nil, ok
	}
	return Value{o: &f.fn.self}, true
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

// here returns the current source position of f. It is never nil.
func (f *frame) here() *site {
	if f.site == nil {
		return &site{}
	}
	return f.site
}
