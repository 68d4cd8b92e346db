package modules

import (
	"strings"
	"testing"

	"sigrun/test/harness"
)

// The modules of Redis take hexadecimal numbers, and propagate them as they were spelled.
func TestHexadecimalNumbers(t *testing.T) {
	fleet := harness.StartFleet(t, harness.Sigrun, harness.Sigrun)
	primary := fleet.Primary
	digestAfter := func(line string) string {
		primary.Run("FLUSHALL")
		primary.Ask("TDIGEST.CREATE digest")
		primary.Ask(line) // a module may have been removed
		fleet.CatchUp()
		return fleet.Replicas[0].Digest()
	}
	for _, line := range []string{
		"VADD k VALUES 2 # 1 a", "BF.RESERVE k # 10", "BF.INSERT k ERROR # ITEMS a", "CMS.INITBYPROB k # #",
		"TOPK.RESERVE k 1 8 7 #", "TDIGEST.ADD digest #", "TS.INCRBY k # TIMESTAMP 1", "TS.CREATE k IGNORE 1 #",
		"FT.SUGADD k a #",
	} {
		got := digestAfter(strings.ReplaceAll(line, "#", "0x1p-3"))
		want := digestAfter(strings.ReplaceAll(line, "#", "0.125"))
		if got != want {
			t.Errorf("%s: the digest is %s, want %s as with a decimal number", line, got, want)
		}
	}
}
