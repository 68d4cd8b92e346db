package lua_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"sigrun/internal/script/lua"
	"sigrun/internal/script/lua/stdlib"
	"sigrun/internal/testkit"
)

func sharingState(shared *lua.SharedLimit) *lua.State {
	st := lua.New()
	stdlib.Open(st, func() float64 { return 0 })
	st.MemoryLimit, st.SharedLimit = 16<<20, shared
	return st
}

// The race detector is the main oracle here. Each State lays its tables out differently.
func TestStatesShareAChunk(t *testing.T) {
	chunk, err := lua.Compile(`local id, sum = ..., 0
		for i = 1, 200 do
			local t = cjson.decode('{"id":' .. id .. '}')
			for j = 1, id * 3 do t['k' .. j] = j end
			t[pairs(t)], t[ipairs(t)], t[cjson.null], t[type(t)], t[t] = 1, 2, 3, 4, 5
			t.text = ('%d'):format(t.id):gsub('%d', '%0')
			pcall(function() return t.missing.field end)
			sum = sum + coroutine.wrap(function() return cmsgpack.unpack(cmsgpack.pack(t.text)) end)()
			if i % 50 == 0 then string.rep('x', 1.2e6) collectgarbage() end
		end
		return sum`, "script")
	testkit.NoError(t, err)
	var shared lua.SharedLimit
	var group sync.WaitGroup
	for id := range 4 {
		group.Go(func() {
			ret, err := sharingState(&shared).Run(chunk.Function(), lua.Number(float64(id)))
			if err != nil || ret[0].Num() != float64(200*id) {
				t.Errorf("state %d: got %v, %v; want %d", id, ret, err, 200*id)
			}
		})
	}
	group.Wait()
}

// failureOf runs a script, which may call meanwhile, and returns the text of its error or "".
func failureOf(t *testing.T, st *lua.State, source string, meanwhile func()) string {
	t.Helper()
	chunk, err := lua.Compile(source, "script")
	testkit.NoError(t, err)
	st.Globals().SetString("meanwhile", lua.NewNative(func(*lua.Thread, []lua.Value) []lua.Value {
		meanwhile()
		return nil
	}))
	if _, err := st.Run(chunk.Function()); err != nil {
		return err.Error()
	}
	return ""
}

func TestSharedLimit(t *testing.T) {
	keep := func(megabytes int) string {
		return fmt.Sprintf("local t = {} for i = 1, %d do t[i] = string.rep('x', 1e5) end ", 10*megabytes)
	}
	const garbage = "for i = 1, 150 do string.rep('x', 1e5) end "
	for name, c := range map[string]struct {
		first, second string
		fits          bool
	}{
		"both fit":              {keep(5), keep(5), true},
		"too much together":     {keep(11), keep(11), false},
		"garbage leaves room":   {garbage, keep(11), true},
		"small beside the most": {keep(14), garbage, true},
	} {
		t.Run(name, func(t *testing.T) {
			var shared lua.SharedLimit
			second := func() string { return failureOf(t, sharingState(&shared), c.second, nil) }
			var beside string
			first := failureOf(t, sharingState(&shared), c.first+"meanwhile() error('done')", func() {
				beside = second()
			})
			if !strings.HasSuffix(first, "done") || (beside == "") != c.fits {
				t.Errorf("first script: %q, second: %q; want \"done\", and second fits = %v", first, beside, c.fits)
			}
			if alone := second(); alone != "" {
				t.Errorf("after the first script has ended: %s", alone)
			}
		})
	}
}

// occupyStack takes so many megabytes of the goroutine's stack while f runs.
func occupyStack(megabytes int, f func()) {
	var descend func(n int) byte
	descend = func(n int) byte {
		var room [16 << 10]byte
		room[n%len(room)] = 1
		if n == 0 {
			f()
			return 0
		}
		return descend(n-1) + room[megabytes]
	}
	descend(megabytes * 64)
}

func TestStacksOfOthersDoNotOverflowASmallScript(t *testing.T) {
	testkit.Long(t, "it takes hundreds of megabytes of stack")
	const source = `local function f(n) for i = 1, 2000 do end return n > 0 and f(n - 1) end
		f(50) coroutine.wrap(f)(50)`
	occupyStack(130, func() {
		if failure := failureOf(t, sharingState(nil), source, nil); failure != "" {
			t.Error(failure)
		}
	})
}
