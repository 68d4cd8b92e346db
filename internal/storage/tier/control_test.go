package tier

import (
	"testing"

	"sigrun/test/robustness/variants"
)

func TestControlWithoutChecksum(t *testing.T) {
	variants.BreakTest(t, "TestGarbledReadsAreNoticed", "wrong bytes", variants.NoTierChecksum...)
	variants.BreakTest(t, "TestLostWriteShowsNoEarlierValue", "wrong bytes", variants.NoTierChecksum...)
}
