package keycmd_test

import (
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/base/invariant"
	"sigrun/internal/testkit"
)

func TestRestoreReusesItsMemoryForCompressedPayloads(t *testing.T) {
	if invariant.Enabled {
		t.Skip("checks of invariants allocate")
	}
	r := newRig(t)
	for i := range 100 {
		r.Do("hset", "h", "field"+strconv.Itoa(i), strings.Repeat("v", 20))
	}
	argv := [][]byte{[]byte("restore"), []byte("h"), []byte("0"), []byte(r.Ask(t, "dump", "h").Text), []byte("replace")}
	r.Ctx.Settings.Events = nil
	testkit.Allocs(t, 0, func() { r.Run(argv) })
	if got := r.Ask(t, "hlen", "h").Text; got != "100" {
		t.Errorf("HLEN = %s, want 100", got)
	}
}
