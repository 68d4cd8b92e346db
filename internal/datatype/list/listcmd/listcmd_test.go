package listcmd_test

import (
	"fmt"
	"strings"
	"testing"

	"sigrun/internal/datatype/cmdtest"
	"sigrun/internal/datatype/keycmd"
	"sigrun/internal/datatype/list/listcmd"
	"sigrun/internal/datatype/stringcmd"
	"sigrun/internal/storage/value"
)

func newRig(t testing.TB) *cmdtest.Rig {
	r := cmdtest.New(t, stringcmd.Handlers(), keycmd.Handlers(), listcmd.Handlers())
	r.Ctx.Settings.Limits = &value.Limits{ListSize: -2}
	return r
}

func TestScripts(t *testing.T) { cmdtest.Scripts(t, "testdata", newRig) }

// TestAllocs checks that the hot commands do not allocate.
func TestAllocs(t *testing.T) {
	r := newRig(t)
	for range 2000 {
		r.Do("rpush", "long", "some element")
	}
	r.Do("rpush", "short", "a", "b", "1")
	cmdtest.Allocs(t, r,
		"rpush long x", "lpush long 12345", "lpop long", "rpop long", "lpop long 2",
		"lrange long 500 600", "lindex long -700", "llen long", "lset long 700 y",
		"lmove long long left right", "lmove long short left right", "rpoplpush short long",
		"rpush short x", "lpush short x", "lpop short", "rpop short", "lrange short 0 -1",
		"lrem short 0 x", "lpos long y", "rpush short a b c", "blpop short long 0",
		"lmpop 1 long left count 2",
	)
}

// TestRemovingNothing looks for elements that aren't there in short lists of all
// sizes, whose blocks have more or less room to spare.
func TestRemovingNothing(t *testing.T) {
	r := newRig(t)
	for n := 1; n < 500; n++ {
		r.Do("rpush", "l", "an element of some length")
		r.Do("lrem", "l", "0", "nothing")
		r.Do("set", "other", strings.Repeat("x", 10*n)) // reuses any block that was freed by mistake
		if got, want := r.Do("llen", "l"), fmt.Sprintf(":%d\r\n", n); got != want {
			t.Fatalf("%q elements are left of %q", got, want)
		}
	}
}
