package server

import (
	"testing"

	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

// TestSavesOfLargeValuesGivenUp cancels saves, and flushes the data during saves, while clients change large values. A
// later save must be correct, and no memory may leak.
func TestSavesOfLargeValuesGivenUp(t *testing.T) {
	testkit.Slow(t)
	fsys := vfs.NewMem()
	s := startOn(t, fsys, nil)
	c := client(t, s)
	for _, flush := range [][]string{nil, {"FLUSHALL", "ASYNC"}, {"FLUSHALL", "SYNC"}, {"SWAPDB", "0", "1"}} {
		fillLarge(c)
		c.MustDo("CONFIG", "SET", "rdb-key-save-delay", "20000")
		stop := changeAll(t, s)
		c.MustDo("BGSAVE")
		testkit.Eventually(t, "a save under way", func() bool { return s.persist.Info().KeysSaved > 0 })
		if len(flush) > 0 {
			c.MustDo(flush...)
		}
		c.Do("BGSAVE", "CANCEL") // the save may have ended already
		testkit.Eventually(t, "the end of the save", idle(s))
		c.MustDo("CONFIG", "SET", "rdb-key-save-delay", "0")
		c.MustDo("DEBUG", "RELOAD")
		stop()
		c.MustDo("SAVE")
		want := states(c)
		got := states(client(t, startOn(t, fsys.Clone(), nil)))
		for key := range want {
			if got[key] != want[key] {
				t.Errorf("after %v %s differs: %.200s, want %.200s", flush, key, got[key], want[key])
			}
		}
	}
	c.MustDo("FLUSHALL")
	testkit.Eventually(t, "all to be freed", func() bool { return s.ks.PendingFrees() == 0 })
	if n := s.ks.Used(); n != 0 {
		t.Errorf("%d bytes in use after FLUSHALL, want 0", n)
	}
}
