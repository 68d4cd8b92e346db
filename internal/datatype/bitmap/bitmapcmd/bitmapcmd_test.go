package bitmapcmd_test

import (
	"fmt"
	"strings"
	"testing"

	"sigrun/internal/datatype/bitmap/bitmapcmd"
	"sigrun/internal/datatype/cmdtest"
	"sigrun/internal/datatype/keycmd"
	"sigrun/internal/datatype/stringcmd"
)

func newRig(t testing.TB) *cmdtest.Rig {
	return cmdtest.New(t, bitmapcmd.Handlers(), stringcmd.Handlers(), keycmd.Handlers())
}

func TestScripts(t *testing.T) { cmdtest.Scripts(t, "testdata", newRig) }

// TestAllocs checks that no command allocates.
func TestAllocs(t *testing.T) {
	r := newRig(t)
	r.Do("mset", "small", "abc", "large", strings.Repeat("x", 100000))
	cmdtest.Allocs(t, r,
		"getbit small 3",
		"setbit small 3 1",
		"setbit large 3 1",
		"bitcount large",
		"bitcount large 3 1000 bit",
		"bitpos large 0 3",
		"bitop and d large small large",
		"bitop not d small",
		"bitfield small get u8 0 set i5 3 -1 overflow fail incrby u4 2 3",
		"bitfield large get u8 0",
	)
}

// TestSizes sets bits and combines strings around the size from which on they
// have blocks of their own.
func TestSizes(t *testing.T) {
	r := newRig(t)
	for _, n := range []int{1, 4095, 4096, 4097, 100000} {
		r.Do("del", "k")
		for i := 1; i <= n; i += n/7 + 1 {
			for range 2 {
				r.Do("setbit", "k", fmt.Sprint(i*8-1), "1")
			}
		}
		r.Do("setbit", "k", fmt.Sprint(n*8-1), "1")
		r.Do("bitop", "not", "inverse", "k")
		r.Do("bitop", "or", "all", "k", "inverse")
		if got, want := r.Do("get", "all"), fmt.Sprintf("$%d\r\n%s\r\n", n, strings.Repeat("\xff", n)); got != want {
			t.Errorf("%d bytes: k OR NOT k = %.40q, want %.40q", n, got, want)
		}
		r.Do("bitop", "xor", "k", "k", "inverse", "all")
		if got := r.Do("bitcount", "k"); got != ":0\r\n" {
			t.Errorf("%d bytes: BITCOUNT after XOR = %q, want 0", n, got)
		}
	}
}
