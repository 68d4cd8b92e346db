package stdlib

import (
	"fmt"
	"math"
	"math/bits"

	"sigrun/internal/script/lua"
)

// toBits converts as LuaBitOp does: modulo 2^32.
func toBits(t *lua.Thread, args []lua.Value, i int) uint32 {
	n := checkNumber(t, args, i)
	if math.Abs(n) < 1<<51 {
		return uint32(int64(math.RoundToEven(n)))
	}
	return uint32(math.Float64bits(n + 6755399441055744.0))
}

func bits1(fn func(uint32) uint32) lua.Native {
	return func(t *lua.Thread, args []lua.Value) []lua.Value {
		return t.Return1(lua.Number(float64(int32(fn(toBits(t, args, 0))))))
	}
}

func bitsFold(fn func(a, b uint32) uint32) lua.Native {
	return func(t *lua.Thread, args []lua.Value) []lua.Value {
		acc := toBits(t, args, 0)
		for i := len(args) - 1; i > 0; i-- {
			acc = fn(acc, toBits(t, args, i))
		}
		return t.Return1(lua.Number(float64(int32(acc))))
	}
}

func bitsShift(fn func(x uint32, n int) uint32) lua.Native {
	return func(t *lua.Thread, args []lua.Value) []lua.Value {
		x := toBits(t, args, 0)
		return t.Return1(lua.Number(float64(int32(fn(x, int(toBits(t, args, 1)&31))))))
	}
}

var bitFunctions = map[string]lua.Native{
	"tobit":   bits1(func(x uint32) uint32 { return x }),
	"bnot":    bits1(func(x uint32) uint32 { return ^x }),
	"bswap":   bits1(bits.ReverseBytes32),
	"band":    bitsFold(func(a, b uint32) uint32 { return a & b }),
	"bor":     bitsFold(func(a, b uint32) uint32 { return a | b }),
	"bxor":    bitsFold(func(a, b uint32) uint32 { return a ^ b }),
	"lshift":  bitsShift(func(x uint32, n int) uint32 { return x << n }),
	"rshift":  bitsShift(func(x uint32, n int) uint32 { return x >> n }),
	"arshift": bitsShift(func(x uint32, n int) uint32 { return uint32(int32(x) >> n) }),
	"rol":     bitsShift(func(x uint32, n int) uint32 { return bits.RotateLeft32(x, n) }),
	"ror":     bitsShift(func(x uint32, n int) uint32 { return bits.RotateLeft32(x, -n) }),
	"tohex":   bitToHex,
}

func bitToHex(t *lua.Thread, args []lua.Value) []lua.Value {
	x := toBits(t, args, 0)
	n := int32(8)
	if len(args) > 1 {
		n = int32(toBits(t, args, 1))
	}
	format := "%08x"
	if n < 0 {
		format = "%08X"
		n = -max(n, -8)
	}
	n = min(n, 8)
	return retString(t, fmt.Sprintf(format, x)[8-n:])
}
