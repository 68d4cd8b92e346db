package stdlib

import (
	"strings"

	"sigrun/internal/script/lua"
)

const maxCaptures = 32

const (
	captureOpen     = -1
	capturePosition = -2
)

// matcher holds the state for matching a Lua pattern at successive positions of src.
type matcher struct {
	t       *lua.Thread
	src     string
	pat     string
	level   int
	capture [maxCaptures]struct{ at, n int }
	depth   int
}

const maxMatchDepth = 200000

// newMatcher matches src with a pattern, which ends at a NUL as it does in C.
func newMatcher(t *lua.Thread, src, pat string) matcher {
	pat, _, _ = strings.Cut(pat, "\x00")
	return matcher{t: t, src: src, pat: pat}
}

// match returns the end of the match of the pattern from p on at s, or -1.
func (m *matcher) match(s, p int) int {
	m.depth++
	if m.depth > maxMatchDepth {
		m.t.Errorf("pattern too complex")
	}
	defer func() { m.depth-- }()
	for {
		m.t.State.Tick()
		if p == len(m.pat) {
			return s
		}
		switch m.pat[p] {
		case '(':
			if p+1 < len(m.pat) && m.pat[p+1] == ')' {
				return m.open(s, p+2, capturePosition)
			}
			return m.open(s, p+1, captureOpen)
		case ')':
			return m.closeCapture(s, p+1)
		case '%':
			if at, next, special := m.escaped(s, p); special {
				if at < 0 {
					return -1
				}
				s, p = at, next
				continue
			}
		case '$':
			if p+1 == len(m.pat) {
				if s == len(m.src) {
					return s
				}
				return -1
			}
		}
		end := m.classEnd(p)
		var suffix byte
		if end < len(m.pat) {
			suffix = m.pat[end]
		}
		hit := s < len(m.src) && m.single(m.src[s], p, end)
		switch suffix {
		case '?':
			if hit {
				if r := m.match(s+1, end+1); r >= 0 {
					return r
				}
			}
			p = end + 1
		case '*':
			return m.expand(s, p, end)
		case '+':
			if !hit {
				return -1
			}
			return m.expand(s+1, p, end)
		case '-':
			return m.shortest(s, p, end)
		default:
			if !hit {
				return -1
			}
			s, p = s+1, end
		}
	}
}

// escaped matches %b, %f or a back reference at p; special is false for any other escape.
// It returns where the match ends, or -1, and where the pattern goes on.
func (m *matcher) escaped(s, p int) (at, next int, special bool) {
	if p+1 >= len(m.pat) {
		return 0, 0, false
	}
	switch c := m.pat[p+1]; {
	case c == 'b':
		return m.balance(s, p+2), p + 4, true
	case c == 'f':
		next = m.frontier(s, p+2)
		if next < 0 {
			return -1, 0, true
		}
		return s, next, true
	case isDigit(c):
		return m.back(s, c), p + 2, true
	}
	return 0, 0, false
}

func (m *matcher) classEnd(p int) int {
	c := m.pat[p]
	p++
	switch c {
	case '%':
		if p >= len(m.pat) {
			m.t.Errorf("malformed pattern (ends with '%%')")
		}
		return p + 1
	case '[':
		if p < len(m.pat) && m.pat[p] == '^' {
			p++
		}
		for first := true; first || p >= len(m.pat) || m.pat[p] != ']'; first = false {
			if p >= len(m.pat) {
				m.t.Errorf("malformed pattern (missing ']')")
			}
			p++
			if m.pat[p-1] == '%' && p < len(m.pat) {
				p++
			}
		}
		return p + 1
	}
	return p
}

func (m *matcher) single(c byte, p, end int) bool {
	switch m.pat[p] {
	case '.':
		return true
	case '%':
		return classMatch(c, m.pat[p+1])
	case '[':
		return m.set(c, p, end-1)
	}
	return m.pat[p] == c
}

// set matches "[...]" whose closing bracket is at end.
func (m *matcher) set(c byte, p, end int) bool {
	want := true
	m.t.State.Charge((end - p) >> 5)
	p++
	if m.pat[p] == '^' {
		want = false
		p++
	}
	for ; p < end; p++ {
		switch {
		case m.pat[p] == '%' && p+1 < end:
			p++
			if classMatch(c, m.pat[p]) {
				return want
			}
		case p+2 < end && m.pat[p+1] == '-':
			if m.pat[p] <= c && c <= m.pat[p+2] {
				return want
			}
			p += 2
		case m.pat[p] == c:
			return want
		}
	}
	return !want
}

func classMatch(c, class byte) bool {
	var hit bool
	switch class | 0x20 {
	case 'a':
		hit = c|32 >= 'a' && c|32 <= 'z'
	case 'c':
		hit = c < 32 || c == 127
	case 'd':
		hit = isDigit(c)
	case 'l':
		hit = c >= 'a' && c <= 'z'
	case 'p':
		hit = c > 32 && c < 127 && !isDigit(c) && (c|32 < 'a' || c|32 > 'z')
	case 's':
		hit = strings.IndexByte(spaces, c) >= 0
	case 'u':
		hit = c >= 'A' && c <= 'Z'
	case 'w':
		hit = isDigit(c) || c|32 >= 'a' && c|32 <= 'z'
	case 'x':
		hit = isDigit(c) || c|32 >= 'a' && c|32 <= 'f'
	case 'z':
		hit = c == 0
	default:
		return class == c
	}
	return hit == (class >= 'a')
}

func (m *matcher) expand(s, p, end int) int {
	i := 0
	for s+i < len(m.src) && m.single(m.src[s+i], p, end) {
		m.t.State.Tick()
		i++
	}
	for ; i >= 0; i-- {
		if r := m.match(s+i, end+1); r >= 0 {
			return r
		}
	}
	return -1
}

func (m *matcher) shortest(s, p, end int) int {
	for {
		if r := m.match(s, end+1); r >= 0 {
			return r
		}
		if s >= len(m.src) || !m.single(m.src[s], p, end) {
			return -1
		}
		s++
	}
}

func (m *matcher) open(s, p, what int) int {
	if m.level >= maxCaptures {
		m.t.Errorf("too many captures")
	}
	m.capture[m.level].at, m.capture[m.level].n = s, what
	m.level++
	r := m.match(s, p)
	if r < 0 {
		m.level--
	}
	return r
}

func (m *matcher) closeCapture(s, p int) int {
	l := m.level - 1
	for ; l >= 0 && m.capture[l].n != captureOpen; l-- {
	}
	if l < 0 {
		m.t.Errorf("invalid pattern capture")
	}
	m.capture[l].n = s - m.capture[l].at
	r := m.match(s, p)
	if r < 0 {
		m.capture[l].n = captureOpen
	}
	return r
}

func (m *matcher) balance(s, p int) int {
	if p+1 >= len(m.pat) {
		m.t.Errorf("unbalanced pattern")
	}
	if s >= len(m.src) || m.src[s] != m.pat[p] {
		return -1
	}
	open, closing, depth := m.pat[p], m.pat[p+1], 1
	for i := s + 1; i < len(m.src); i++ {
		switch m.src[i] {
		case closing:
			depth--
			if depth == 0 {
				m.t.State.Charge((i - s) >> 8)
				return i + 1
			}
		case open:
			depth++
		}
	}
	m.t.State.Charge((len(m.src) - s) >> 8)
	return -1
}

func (m *matcher) frontier(s, p int) int {
	if p >= len(m.pat) || m.pat[p] != '[' {
		m.t.Errorf("missing '[' after '%%f' in pattern")
	}
	end := m.classEnd(p)
	var before, here byte
	if s > 0 {
		before = m.src[s-1]
	}
	if s < len(m.src) {
		here = m.src[s]
	}
	if m.set(before, p, end-1) || !m.set(here, p, end-1) {
		return -1
	}
	return end
}

func (m *matcher) back(s int, digit byte) int {
	l := int(digit - '1')
	if l < 0 || l >= m.level || m.capture[l].n == captureOpen {
		m.t.Errorf("invalid capture index")
	}
	if m.capture[l].n == capturePosition {
		return -1 // a position capture has no text
	}
	c := m.src[m.capture[l].at : m.capture[l].at+m.capture[l].n]
	m.t.State.Charge(len(c) >> 8)
	if strings.HasPrefix(m.src[s:], c) {
		return s + len(c)
	}
	return -1
}

func (m *matcher) value(i, from, to int) lua.Value {
	if i >= m.level {
		if i != 0 {
			m.t.Errorf("invalid capture index")
		}
		return part(m.t, m.src, from, to)
	}
	c := m.capture[i]
	switch c.n {
	case captureOpen:
		m.t.Errorf("unfinished capture")
	case capturePosition:
		return lua.Number(float64(c.at + 1))
	}
	return part(m.t, m.src, c.at, c.at+c.n)
}

// captures pushes and returns the captures of the match, or the whole match if the pattern has none.
func (m *matcher) captures(from, to int) []lua.Value {
	at := m.t.Keep(m.value(0, from, to))
	for i := 1; i < m.level; i++ {
		m.t.Keep(m.value(i, from, to))
	}
	return m.t.Kept(at)
}

// positions pushes and returns the results of string.find: the first and the last position of the match, and then any
// captures.
func (m *matcher) positions(from, to int) []lua.Value {
	at := m.t.Keep(lua.Number(float64(from + 1)))
	m.t.Keep(lua.Number(float64(to)))
	if m.level > 0 {
		m.captures(from, to)
	}
	return m.t.Kept(at)
}

// isPlain reports whether a pattern has no special character before its end, which may be a NUL.
func isPlain(pattern string) bool {
	special := strings.IndexAny(pattern, "\x00^$*+?.([%-")
	return special < 0 || pattern[special] == 0
}

func strFind(t *lua.Thread, args []lua.Value) []lua.Value  { return find(t, args, true) }
func strMatch(t *lua.Thread, args []lua.Value) []lua.Value { return find(t, args, false) }

func find(t *lua.Thread, args []lua.Value, positions bool) []lua.Value {
	s, p := checkString(t, args, 0), checkString(t, args, 1)
	init := optOffset(t, args, 2, 1)
	if init < 0 {
		init = max(init+len(s)+1, 1)
	}
	init = max(init-1, 0)
	if init > len(s) {
		init = len(s)
	}
	if positions && (arg(args, 3).Truth() || isPlain(p)) {
		t.State.Charge(len(s) >> 8)
		if i := strings.Index(s[init:], p); i >= 0 {
			return t.Return2(lua.Number(float64(init+i+1)), lua.Number(float64(init+i+len(p))))
		}
		return t.Return1(lua.Nil)
	}
	pat, anchored := strings.CutPrefix(p, "^")
	m := newMatcher(t, s, pat)
	for at := init; at <= len(s); at++ {
		m.level = 0
		if e := m.match(at, 0); e >= 0 {
			if positions {
				return m.positions(at, e)
			}
			return m.captures(at, e)
		}
		if anchored {
			break
		}
	}
	return t.Return1(lua.Nil)
}

func strGmatch(t *lua.Thread, args []lua.Value) []lua.Value {
	s, p := checkString(t, args, 0), checkString(t, args, 1)
	at := 0
	next := t.NewFunction(func(t *lua.Thread, _ []lua.Value) []lua.Value {
		m := newMatcher(t, s, p)
		for ; at <= len(s); at++ {
			m.level = 0
			if e := m.match(at, 0); e >= 0 {
				from := at
				at = e
				if e == from {
					at++
				}
				return m.captures(from, e)
			}
		}
		return nil
	}, args[0], args[1])
	return t.Return1(next)
}

func strGsub(t *lua.Thread, args []lua.Value) []lua.Value {
	s, p := checkString(t, args, 0), checkString(t, args, 1)
	repl := arg(args, 2)
	limit := optInt(t, args, 3, len(s)+1)
	switch repl.Kind() {
	case lua.KindString, lua.KindNumber, lua.KindTable, lua.KindFunction:
	default:
		t.ArgError(3, "string/function/table expected")
	}
	pat, anchored := strings.CutPrefix(p, "^")
	m := newMatcher(t, s, pat)
	b := buffer{t: t}
	if repl.IsString() { // a function or a table may call into Lua
		b = newBuffer(t)
	}
	at, n := 0, 0
	for n < limit {
		m.level = 0
		e := m.match(at, 0)
		if e >= 0 {
			n++
			m.replace(&b, repl, at, e)
		}
		switch {
		case e > at:
			at = e
		case at < len(s):
			b.put(s[at])
			at++
		default:
			anchored = true
		}
		if anchored {
			break
		}
	}
	if at < len(s) {
		b.add(s[at:])
	}
	return t.Return2(b.value(), lua.Number(float64(n)))
}

// replace appends gsub's replacement for the match src[from:to].
func (m *matcher) replace(b *buffer, repl lua.Value, from, to int) {
	t := m.t
	var v lua.Value
	switch repl.Kind() {
	case lua.KindTable:
		v = t.Index(repl, m.value(0, from, to))
	case lua.KindFunction:
		at := t.Keep(repl)
		v = first(t.Call(repl, m.captures(from, to)...))
		t.Drop(at)
	default:
		text, _ := repl.ToText()
		m.expandText(b, text, from, to)
		return
	}
	if !v.Truth() {
		b.add(m.src[from:to])
		return
	}
	s, ok := v.ToText()
	if !ok {
		t.Errorf("invalid replacement value (a %s)", v.TypeName())
	}
	b.add(s)
}

func (m *matcher) expandText(b *buffer, text string, from, to int) {
	if strings.IndexByte(text, '%') < 0 {
		b.add(text)
		return
	}
	for i := 0; i < len(text); i++ {
		c := text[i]
		if c != '%' {
			b.put(c)
			continue
		}
		i++
		switch {
		case i >= len(text):
			b.put(0)
		case !isDigit(text[i]):
			b.put(text[i])
		case text[i] == '0':
			b.add(m.src[from:to])
		default:
			s, _ := m.value(int(text[i]-'1'), from, to).ToText()
			b.add(s)
		}
	}
}
