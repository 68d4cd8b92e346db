package lua_test

import (
	"runtime"
	"testing"

	"go.uber.org/goleak"

	"sigrun/internal/script/lua"
	"sigrun/internal/script/lua/stdlib"
)

func TestLastingCoroutinesEnd(t *testing.T) {
	before := goleak.IgnoreCurrent()
	runtime.LockOSThread() // as an event loop is
	defer runtime.UnlockOSThread()
	st := lua.New()
	stdlib.Open(st, func() float64 { return 0 })
	run := func(text string) {
		t.Helper()
		if _, err := st.RunLasting(function(t, text)); err != nil {
			t.Fatal(err)
		}
	}

	const suspend = "co = coroutine.wrap(function() while true do pcall(coroutine.yield) end end) co()"
	run(suspend)
	st.Settle()
	run("co() co = nil")
	st.Settle()
	goleak.VerifyNone(t, before)

	run(suspend)
	st.Close()
	goleak.VerifyNone(t, before)
}
