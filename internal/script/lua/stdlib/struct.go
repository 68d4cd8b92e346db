package stdlib

import (
	"math"
	"strings"

	"sigrun/internal/script/lua"
)

var structFunctions = map[string]lua.Native{"pack": structPack, "unpack": structUnpack, "size": structSize}

const (
	maxInteger = 32 // bytes of an integer
	maxAlign   = 8
)

// layout reads a format string of the struct library.
type layout struct {
	t      *lua.Thread
	format string
	pos    int
	big    bool
	align  int
}

func (l *layout) number(d int) int {
	if l.pos >= len(l.format) || !isDigit(l.format[l.pos]) {
		return d
	}
	n := 0
	for l.pos < len(l.format) && isDigit(l.format[l.pos]) {
		c := int(l.format[l.pos] - '0')
		if n > math.MaxInt32/10 || n*10 > math.MaxInt32-c {
			l.t.Errorf("integral size overflow")
		}
		n = n*10 + c
		l.pos++
	}
	return n
}

var structSizes = map[byte]int{'B': 1, 'b': 1, 'H': 2, 'h': 2, 'L': 8, 'l': 8, 'T': 8, 'f': 4, 'd': 8, 'x': 1}

// next returns an option with its size and the padding before it, given the bytes so far. Options that only set
// something have size 0 and no padding.
func (l *layout) next(total int) (opt byte, size, padding int) {
	opt = l.format[l.pos]
	l.pos++
	switch opt {
	case 'c':
		return opt, l.number(1), 0
	case 'i', 'I':
		size = l.number(4)
		if size > maxInteger {
			l.t.Errorf("integral size %d is larger than limit of %d", size, maxInteger)
		}
	default:
		size = structSizes[opt]
	}
	if size == 0 || opt == 'x' {
		return opt, size, 0
	}
	align := min(size, l.align) // not always a power of two, but the padding must match the C library's
	return opt, size, (align - total&(align-1)) & (align - 1)
}

// control handles options that are not data.
func (l *layout) control(opt byte) {
	switch opt {
	case ' ':
	case '>':
		l.big = true
	case '<':
		l.big = false
	case '!':
		a := l.number(maxAlign)
		if a == 0 || a&(a-1) != 0 {
			l.t.Errorf("alignment %d is not a power of 2", a)
		}
		l.align = a
	default:
		l.t.ArgError(1, "invalid format option '"+string(opt)+"'")
	}
}

func structPack(t *lua.Thread, args []lua.Value) []lua.Value {
	l := layout{t: t, format: lua.CString(checkString(t, args, 0)), align: 1}
	b := newBuffer(t)
	n := 1
	for l.pos < len(l.format) {
		opt, size, padding := l.next(len(b.b))
		b.reserve(size + padding)
		b.b = append(b.b, make([]byte, padding)...)
		if n == len(args) {
			args = append(args, lua.Nil) // so that the error says "got nil", not "got no value"
		}
		switch opt {
		case 'b', 'B', 'h', 'H', 'l', 'L', 'T', 'i', 'I':
			b.b = l.appendInt(b.b, checkNumber(t, args, n), size)
			n++
		case 'x':
			b.put(0)
		case 'f':
			b.b = l.appendBits(b.b, uint64(math.Float32bits(float32(checkNumber(t, args, n)))), 4)
			n++
		case 'd':
			b.b = l.appendBits(b.b, math.Float64bits(checkNumber(t, args, n)), 8)
			n++
		case 'c', 's':
			s := checkString(t, args, n)
			n++
			if size == 0 {
				size = len(s)
			}
			if len(s) < size {
				t.ArgError(n+1, "string too short")
			}
			b.add(s[:size])
			if opt == 's' {
				b.put(0)
			}
		default:
			l.control(opt)
		}
	}
	return t.Return1(b.value())
}

func (l *layout) appendInt(b []byte, n float64, size int) []byte {
	var v uint64
	if n < 0 {
		v = uint64(int64(n))
	} else if n >= math.MaxUint64 {
		v = 1 << 63
	} else {
		v = uint64(n)
	}
	return l.appendBits(b, v, size)
}

func (l *layout) appendBits(b []byte, v uint64, size int) []byte {
	at := len(b)
	b = append(b, make([]byte, size)...)
	for i := range min(size, 8) {
		if l.big {
			b[at+size-1-i] = byte(v >> (8 * i))
		} else {
			b[at+i] = byte(v >> (8 * i))
		}
	}
	return b
}

func (l *layout) bits(s string) (v uint64) {
	n := min(len(s), 8)
	for i := range n {
		if l.big {
			v = v<<8 | uint64(s[len(s)-n+i])
		} else {
			v |= uint64(s[i]) << (8 * i)
		}
	}
	return v
}

func structUnpack(t *lua.Thread, args []lua.Value) []lua.Value {
	l := layout{t: t, format: lua.CString(checkString(t, args, 0)), align: 1}
	data := checkString(t, args, 1)
	pos := optOffset(t, args, 2, 1) - 1
	if pos < 0 {
		t.ArgError(3, "offset must be 1 or greater")
	}
	var out []lua.Value
	for l.pos < len(l.format) {
		opt, size, padding := l.next(pos)
		if padding > len(data) || pos > len(data)-padding || size > len(data)-pos-padding {
			t.ArgError(2, "data string too short")
		}
		pos += padding
		if len(out) > maxResults {
			t.Errorf("too many results to unpack")
		}
		field := data[pos : pos+size]
		switch opt {
		case 'b', 'B', 'h', 'H', 'l', 'L', 'T', 'i', 'I':
			out = append(out, lua.Number(l.integer(opt, field)))
		case 'x':
		case 'f':
			out = append(out, lua.Number(float64(math.Float32frombits(uint32(l.bits(field))))))
		case 'd':
			out = append(out, lua.Number(math.Float64frombits(l.bits(field))))
		case 'c':
			if size == 0 {
				size = l.sized(&out, data, pos)
			}
			out = append(out, part(t, data, pos, pos+size))
		case 's':
			i := strings.IndexByte(data[pos:], 0)
			if i < 0 {
				t.Errorf("unfinished string in data")
			}
			out = append(out, part(t, data, pos, pos+i))
			size = i + 1
		default:
			l.control(opt)
		}
		pos += size
	}
	return append(out, lua.Number(float64(pos+1)))
}

// sized returns the length of a "c0" field. That is the previously unpacked value, which it removes from out.
func (l *layout) sized(out *[]lua.Value, data string, pos int) int {
	vals := *out
	n, ok := arg(vals, max(len(vals)-1, 0)).ToNumber()
	if !ok {
		l.t.Errorf("format 'c0' needs a previous size")
	}
	*out = vals[:len(vals)-1]
	if !(n >= 0) || n > float64(len(data)-pos) {
		l.t.ArgError(2, "data string too short")
	}
	return int(n)
}

func (l *layout) integer(opt byte, field string) float64 {
	v := l.bits(field)
	if opt >= 'a' { // signed
		if shift := 64 - 8*len(field); shift > 0 {
			return float64(int64(v<<shift) >> shift)
		}
		return float64(int64(v))
	}
	return float64(v)
}

func structSize(t *lua.Thread, args []lua.Value) []lua.Value {
	l := layout{t: t, format: lua.CString(checkString(t, args, 0)), align: 1}
	pos := 0
	for l.pos < len(l.format) {
		opt, size, padding := l.next(pos)
		if opt == 's' {
			t.ArgError(1, "option 's' has no fixed size")
		}
		if opt == 'c' && size == 0 {
			t.ArgError(1, "option 'c0' has no fixed size")
		}
		if !isLetter(opt) && !isDigit(opt) {
			l.control(opt)
		}
		if pos > math.MaxInt32-padding-size {
			t.Errorf("structure too large")
		}
		pos += padding + size
	}
	return t.Return1(lua.Number(float64(pos)))
}
