package stdlib

import (
	"encoding/binary"
	"math"

	"sigrun/internal/script/lua"
)

const (
	maxPackNesting   = 16
	maxUnpackNesting = 4000 // about what the stack of a native function in C has room for
)

func openCmsgpack(st *lua.State) {
	tb := library(st.Globals(), "cmsgpack", map[string]lua.Native{
		"pack": msgPack, "unpack": msgUnpack, "unpack_one": msgUnpackOne, "unpack_limit": msgUnpackLimit,
	})
	tb.SetString("_NAME", lua.String("cmsgpack"))
	tb.SetString("_VERSION", lua.String("lua-cmsgpack 0.4.0"))
	tb.SetString("_COPYRIGHT", lua.String("Copyright (C) 2012, Redis Ltd."))
	tb.SetString("_DESCRIPTION", lua.String("MessagePack C implementation for Lua"))
}

func msgPack(t *lua.Thread, args []lua.Value) []lua.Value {
	if len(args) == 0 {
		t.ArgError(0, "MessagePack pack needs input.")
	}
	if len(args) > maxResults/2 { // the C version copies the arguments on the Lua stack
		t.ArgError(0, "Too many arguments for MessagePack pack.")
	}
	p := packer{newBuffer(t)}
	for _, v := range args {
		p.any(v, 0)
	}
	return t.Return1(p.value())
}

// packer writes MessagePack.
type packer struct{ buffer }

func (p *packer) any(v lua.Value, depth int) {
	p.t.State.Tick()
	p.reserve(9)
	switch v.Kind() {
	case lua.KindString:
		p.reserve(5 + len(v.Str()))
		p.b = append(packHead(p.b, len(v.Str()), 0xa0, 31, 0xd9, 0xda, 0xdb), v.Str()...)
	case lua.KindBool:
		tag := byte(0xc2)
		if v.Truth() {
			tag = 0xc3
		}
		p.b = append(p.b, tag)
	case lua.KindNumber:
		p.b = packNumber(p.b, v.Num())
	case lua.KindTable:
		if depth < maxPackNesting {
			p.table(v.Table(), depth+1)
			return
		}
		fallthrough
	default:
		p.b = append(p.b, 0xc0)
	}
}

// packHead writes a length: in the tag up to fix, else in 1 (if there is such a tag), 2 or 4 bytes.
func packHead(b []byte, n int, tag byte, fix int, tag8, tag16, tag32 byte) []byte {
	switch {
	case n <= fix:
		return append(b, tag|byte(n))
	case n <= 0xff && tag8 != 0:
		return append(b, tag8, byte(n))
	case n <= 0xffff:
		return binary.BigEndian.AppendUint16(append(b, tag16), uint16(n))
	}
	return binary.BigEndian.AppendUint32(append(b, tag32), uint32(n))
}

func packNumber(b []byte, n float64) []byte {
	if n != math.Trunc(n) || n < -1<<63 || n >= 1<<63 {
		if f := float32(n); float64(f) == n {
			return binary.BigEndian.AppendUint32(append(b, 0xca), math.Float32bits(f))
		}
		return binary.BigEndian.AppendUint64(append(b, 0xcb), math.Float64bits(n))
	}
	i := int64(n)
	be := binary.BigEndian
	switch {
	case i >= -32 && i <= 127:
		return append(b, byte(i))
	case i >= 0 && i <= 0xff:
		return append(b, 0xcc, byte(i))
	case i >= 0 && i <= 0xffff:
		return be.AppendUint16(append(b, 0xcd), uint16(i))
	case i >= 0 && i <= 0xffffffff:
		return be.AppendUint32(append(b, 0xce), uint32(i))
	case i >= 0:
		return be.AppendUint64(append(b, 0xcf), uint64(i))
	case i >= math.MinInt8:
		return append(b, 0xd0, byte(i))
	case i >= math.MinInt16:
		return be.AppendUint16(append(b, 0xd1), uint16(i))
	case i >= math.MinInt32:
		return be.AppendUint32(append(b, 0xd2), uint32(i))
	}
	return be.AppendUint64(append(b, 0xd3), uint64(i))
}

func (p *packer) table(tb *lua.Table, depth int) {
	count, top, array := 0, 0.0, true
	for k := range tb.All() {
		count++
		if !k.IsNumber() || k.Num() < 1 || k.Num() != math.Trunc(k.Num()) {
			array = false
			continue
		}
		top = max(top, k.Num())
	}
	if array && top == float64(count) {
		p.b = packHead(p.b, count, 0x90, 15, 0, 0xdc, 0xdd)
		for i := 1; i <= count; i++ {
			p.any(tb.GetInt(i), depth)
		}
		return
	}
	p.b = packHead(p.b, count, 0x80, 15, 0, 0xde, 0xdf)
	for k, v := range tb.All() {
		p.any(k, depth)
		p.any(v, depth)
	}
}

func msgUnpack(t *lua.Thread, args []lua.Value) []lua.Value {
	out, _ := unpackMany(t, checkString(t, args, 0), 0, math.MaxInt32)
	return out
}

func msgUnpackOne(t *lua.Thread, args []lua.Value) []lua.Value {
	return unpackLimited(t, args, optInt(t, args, 1, 0), 1)
}

func msgUnpackLimit(t *lua.Thread, args []lua.Value) []lua.Value {
	limit := checkInt(t, args, 1)
	return unpackLimited(t, args, optInt(t, args, 2, 0), limit)
}

func unpackLimited(t *lua.Thread, args []lua.Value, offset, limit int) []lua.Value {
	s := checkString(t, args, 0)
	switch {
	case offset < 0 || limit < 0:
		t.Errorf("Invalid request to unpack with offset of %d and limit of %d.", offset, len(s))
	case offset > len(s):
		t.Errorf("Start offset %d greater than input length %d.", offset, len(s))
	}
	decodeAll := limit == 0 && offset == 0
	if decodeAll {
		limit = math.MaxInt32
	}
	out, pos := unpackMany(t, s, offset, limit)
	if decodeAll {
		return out
	}
	if pos == len(s) {
		pos = -1
	}
	return prepend(lua.Number(float64(pos)), out)
}

func unpackMany(t *lua.Thread, s string, offset, limit int) ([]lua.Value, int) {
	u := unpacker{t: t, s: s, pos: offset, build: newBuilder(t, len(s)-offset)}
	below := t.Keep(lua.Nil) // placeholder; the values are pushed above it
	for n := 0; u.pos < len(s) && n < limit; n++ {
		if n >= maxResults {
			t.Errorf("too many values to unpack")
		}
		t.Keep(u.value(0))
	}
	return t.Kept(below + 1), u.pos
}

// unpacker reads MessagePack.
type unpacker struct {
	t     *lua.Thread
	s     string
	pos   int
	build builder
}

// text takes a string of n bytes.
func (u *unpacker) text(n int) lua.Value {
	u.take(n)
	return part(u.t, u.s, u.pos-n, u.pos)
}

func (u *unpacker) take(n int) string {
	if n < 0 || n > len(u.s)-u.pos {
		u.t.Errorf("Missing bytes in input.")
	}
	u.pos += n
	return u.s[u.pos-n : u.pos]
}

func (u *unpacker) uint(n int) (v uint64) {
	s := u.take(n)
	for i := range len(s) {
		v = v<<8 | uint64(s[i])
	}
	return v
}

func (u *unpacker) value(depth int) lua.Value {
	u.t.State.Tick()
	if depth > maxUnpackNesting {
		u.t.Errorf("Bad data format in input.")
	}
	c := u.take(1)[0]
	switch {
	case c <= 0x7f:
		return lua.Number(float64(c))
	case c >= 0xe0:
		return lua.Number(float64(int8(c)))
	case c <= 0x8f:
		return u.object(int(c&15), depth)
	case c <= 0x9f:
		return u.array(int(c&15), depth)
	case c <= 0xbf:
		return u.text(int(c & 31))
	}
	switch c {
	case 0xc0:
		return lua.Nil
	case 0xc2, 0xc3:
		return lua.Bool(c == 0xc3)
	case 0xca:
		return lua.Number(float64(math.Float32frombits(uint32(u.uint(4)))))
	case 0xcb:
		return lua.Number(math.Float64frombits(u.uint(8)))
	case 0xcc, 0xcd, 0xce, 0xcf:
		return lua.Number(float64(int64(u.uint(1 << (c - 0xcc))))) // values from 2^63 wrap, as in Valkey
	case 0xd0, 0xd1, 0xd2, 0xd3:
		n := 1 << (c - 0xd0)
		shift := 64 - 8*n
		return lua.Number(float64(int64(u.uint(n)<<shift) >> shift))
	case 0xd9, 0xda, 0xdb:
		return u.text(int(u.uint(1 << (c - 0xd9))))
	case 0xdc, 0xdd:
		return u.array(int(u.uint(2<<(c-0xdc))), depth)
	case 0xde, 0xdf:
		return u.object(int(u.uint(2<<(c-0xde))), depth)
	}
	u.t.Errorf("Bad data format in input.")
	return lua.Nil
}

func (u *unpacker) array(n, depth int) lua.Value {
	var tb draft
	for range n {
		u.build.append(&tb, u.value(depth+1))
	}
	return u.build.array(&tb)
}

func (u *unpacker) object(n, depth int) lua.Value {
	var tb draft
	for range n {
		k := u.key(depth + 1)
		at := u.t.Keep(k)
		v := u.value(depth + 1)
		u.t.Drop(at)
		checkKey(u.t, k)
		u.build.set(&tb, k, v)
	}
	return u.build.object(&tb)
}

// key decodes a map key. Short strings are shared with earlier equal keys.
func (u *unpacker) key(depth int) lua.Value {
	if u.pos < len(u.s) && u.s[u.pos]&0xe0 == 0xa0 {
		return u.build.key(u.take(int(u.uint(1) & 31)))
	}
	return u.value(depth)
}
