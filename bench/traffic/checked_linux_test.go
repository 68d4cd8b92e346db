package traffic

import (
	"fmt"
	"strings"
	"testing"

	"sigrun/test/harness"
)

func TestCheckedNoticesEveryBadReply(t *testing.T) {
	s := harness.Sigrun.Start(t)
	expect := func(write bool, wantRefused int64, wantError string) {
		t.Helper()
		load := Checked{Protocol: RESP, Write: write, Conns: 2, Pipeline: 4, Total: 10, Keys: &Counting{}}
		refused, err := load.Run(s.Addr, func() {}, func() {})
		asWanted := err == nil && wantError == "" || wantError != "" && strings.Contains(fmt.Sprint(err), wantError)
		if refused != wantRefused || !asWanted {
			t.Errorf("%d refused and the error %v, want %d and %q", refused, err, wantRefused, wantError)
		}
	}
	expect(true, 0, "")
	expect(false, 0, "")
	s.Run("COPY key:000000000001 key:000000000009 REPLACE")
	expect(false, 0, "key 9: got a wrong value")
	s.Run("DEL key:000000000009")
	expect(false, 0, "instead of the value")
	s.Run("CONFIG SET maxmemory 1")
	expect(true, 10, "")
}
