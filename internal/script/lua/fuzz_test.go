package lua_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"sigrun/internal/script/lua"
	"sigrun/internal/script/lua/stdlib"
)

// seeds are scripts that between them use every statement, operator and library.
var seeds = []string{
	`local t = {} for i = 1, 20 do t[#t+1] = i % 3 == 0 and "x" or i end return table.concat(t, ",", 2, 9)`,
	`local a, b = 1, "2" while a < 9 do a = a + b if a > 5 then break end end repeat a = a - 1 until a <= 0 return a .. b, -a ^ 2`,
	`local m = setmetatable({}, {__index = function(t, k) return k * 2 end, __call = function(_, ...) return select("#", ...) end}) return m[4] + m(1, nil)`,
	`local co = coroutine.wrap(function(...) for _, v in ipairs({...}) do coroutine.yield(v) end end) return co(1, 2), co()`,
	`return string.format("%5.2f %q %x", 3.14159, "a\n\0b", 255), ("abc"):gsub("(%w)", "%1%1"), string.find("a.b", ".", 2, true)`,
	`return cjson.encode(cjson.decode('{"a":[1,2.5,null,true],"b":"\\u00e9"}')), cjson.decode("[]")`,
	`return cmsgpack.unpack(cmsgpack.pack({1, 2, {a = "b"}}, -1, 1e100)), struct.unpack(">I2s", struct.pack(">I2s", 7, "z"))`,
	`local ok, e = pcall(error, {code = 1}) return bit.band(0xff, bit.lshift(1, 4)), ok, e.code, tostring(nil), tonumber("0x10")`,
	`local t = {5, 2, 8} table.sort(t, function(a, b) return a > b end) return unpack(t), next(t), loadstring("return ...")(1)`,
}

// hangTimeout is how long a script may run before the test reports a hang.
const hangTimeout = 5 * time.Second

// FuzzRun runs any text as a script. Whatever it is, it has to end when it is told to,
// within its memory, and to leave a state that others can use.
func FuzzRun(f *testing.F) {
	for _, s := range seeds {
		f.Add(s)
	}
	late := errors.New("late")
	f.Fuzz(func(t *testing.T, text string) {
		chunk, err := lua.Compile(text, "script")
		if err != nil {
			return
		}
		st := lua.New()
		stdlib.Open(st, func() float64 { return 0 })
		st.MemoryLimit = 8 << 20
		began := time.Now()
		st.Interrupt = func() error {
			if time.Since(began) > 100*time.Millisecond {
				return late
			}
			return nil
		}
		watch := time.AfterFunc(hangTimeout, func() { panic(fmt.Sprintf("does not end: %q", text)) })
		_, _ = st.Run(chunk.Function())
		watch.Stop()
		again, err := lua.Compile("return #'abc' + 1", "again")
		if err != nil {
			t.Fatal(err)
		}
		st.Interrupt = nil
		if ret, failure := st.Run(again.Function()); failure != nil || len(ret) != 1 || ret[0] != lua.Number(4) {
			t.Errorf("the next script returned %v, %v; want 4", ret, failure)
		}
	})
}
