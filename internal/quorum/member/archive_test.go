package member

import (
	"math"
	"testing"
)

func TestArchiveLogSize(t *testing.T) {
	const mb = 1 << 20
	for _, c := range []struct{ rewriteMinSize, freeSpace, snapshotSize, want int64 }{
		{0, 9000 * mb, mb, 256 * mb},
		{64 * mb, 9000 * mb, 2000 * mb, 256 * mb},
		{1000 * mb, 9000 * mb, mb, 4000 * mb},
		{math.MaxInt64, 9000 * mb, 0, 9000 * mb},
		{64 * mb, 300 * mb, 200 * mb, 100 * mb},
		{64 * mb, 100 * mb, 200 * mb, 0},
	} {
		if got := archiveLogSize(c.rewriteMinSize, c.freeSpace, c.snapshotSize); got != c.want {
			t.Errorf("archiveLogSize(%+v) = %d, want %d", c, got, c.want)
		}
	}
}
