package lua_test

import (
	"runtime"
	"strings"
	"testing"

	"sigrun/internal/script/lua"
)

// compiledSize compiles src and measures the memory that the chunk keeps.
func compiledSize(t *testing.T, src string) (*lua.Chunk, int) {
	t.Helper()
	live := func() int {
		var m runtime.MemStats
		runtime.GC()
		runtime.GC() // sync.Pool contents survive one collection
		runtime.ReadMemStats(&m)
		return int(m.HeapAlloc)
	}
	before := live()
	chunk, err := lua.Compile(src, "script")
	if err != nil {
		t.Fatal(err)
	}
	defer runtime.KeepAlive(src)
	return chunk, live() - before
}

// TestCodeEstimates compares what INFO and the memory limit assume of compiled code with the heap.
func TestCodeEstimates(t *testing.T) {
	const usual = `do local n = tonumber(redis.call('hget', KEYS[1], 'count') or 0)
		for i, v in ipairs(ARGV) do if n + i > 10 then return {err = 'full: ' .. v} end end end `
	if chunk, size := compiledSize(t, strings.Repeat(usual, 1000)); size < chunk.Bytes()*2/3 ||
		size > chunk.Bytes()*3/2 {
		t.Errorf("usual code takes %d bytes, and is estimated at %d", size, chunk.Bytes())
	}
	for _, dense := range []string{
		"x=x+1 ", "x=g+g+g+g+g+g+g+g ", "x=g.a.a.a.a.a.a.a ", "x={g,g,g,g,g,g,g} ", "x=########g ", "x=#g<#g<#g<#g ",
		"g()()()()()", "x=x+x+x+x+x+x+x+x ", "x={x+x,x+x,x+x,x+x} ",
	} {
		src := "local x " + strings.Repeat(dense, 2000)
		if _, size := compiledSize(t, src); size > lua.CodeBytes(len(src)) {
			t.Errorf("%q compiles to %d bytes, want at most %d", dense, size, lua.CodeBytes(len(src)))
		}
	}
}
