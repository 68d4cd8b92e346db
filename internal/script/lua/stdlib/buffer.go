package stdlib

import "sigrun/internal/script/lua"

// buffer builds a string for a library function. Its capacity counts as reachable memory until value is called, or an
// error ends the function (see PCall).
type buffer struct {
	t    *lua.Thread
	b    []byte
	held int // the capacity of b when it was last counted
}

// newBuffer returns a buffer that starts in the State's scratch space. The caller must not call into Lua while using
// it.
func newBuffer(t *lua.Thread) buffer {
	return buffer{t: t, b: t.State.Scratch()}
}

// reserve ensures capacity for n more bytes. A larger block is charged before it is allocated, while the old one still
// counts.
func (o *buffer) reserve(n int) {
	if n > cap(o.b)-len(o.b) {
		o.grow(n)
	}
}

func (o *buffer) grow(n int) {
	n = max(len(o.b)+n, cap(o.b)+cap(o.b)/4, 64)
	o.t.State.Alloc(n)
	o.b = append(make([]byte, 0, n), o.b...)
	o.count()
}

// count records the capacity of b as reachable memory. After small appends that did not reserve capacity, it is enough
// to call it now and then.
func (o *buffer) count() {
	o.t.Hold(cap(o.b) - o.held)
	o.held = cap(o.b)
}

func (o *buffer) add(s string) {
	o.reserve(len(s))
	o.b = append(o.b, s...)
}

func (o *buffer) put(c byte) {
	o.reserve(1)
	o.b = append(o.b, c)
}

// value ends the buffer and returns what is in it.
func (o *buffer) value() lua.Value {
	o.count()
	v := o.t.State.CopyString(o.b)
	o.t.Hold(-o.held)
	o.b, o.held = nil, 0
	return v
}

// largeString is the length from which a part of a string does not share its bytes.
const largeString = 64

// part makes a string of a part of s. Go's strings share their bytes: a part of a large
// string is copied, or it would keep the whole.
func part(t *lua.Thread, s string, from, to int) lua.Value {
	p := s[from:to]
	if len(s) > largeString && len(p) < len(s) {
		return t.State.CloneString(p)
	}
	return t.NewString(p)
}

// maxNumberText is more than any number takes, in bytes.
const maxNumberText = 32

const hexDigits = "0123456789abcdef"

const spaces = " \t\n\v\f\r"

func isDigit(c byte) bool  { return c >= '0' && c <= '9' }
func isLetter(c byte) bool { return c|32 >= 'a' && c|32 <= 'z' }
