package container

import (
	"testing"

	"sigrun/internal/testkit"
)

// smallSize keeps a cell quick under emulation.
var smallSize = size{128 * mb, 50}

// TestLimits has limits that come in another way than most.
func TestLimits(t *testing.T) {
	needCgroups(t)
	playAll(t, smallSize, noEviction, []cell{
		{"late", lateLimit}, {"removed", removedLimit}, {"removed-tier", removedLimitOfTier}, {"high", highLimit},
	})
}

// startIn starts a server without maxmemory.
func (tr *trial) startIn(b *box) *server {
	return tr.adopt(b.Confine(tr.kind()).Start(tr, "maxmemory 0"))
}

func (tr *trial) newUnlimitedBox() *box {
	b := tr.newBox(tr.limit)
	testkit.NoError(tr, b.RemoveLimit())
	return b
}

// awaitLimit waits until the server believes in a limit, or with 0 in none but that of the test itself.
func (s *server) awaitLimit(limit int) {
	testkit.Eventually(s.tr, "the new limit", func() bool {
		got, total := s.Number("sigrun_memory_limit"), s.Number("total_system_memory")
		if limit == 0 {
			return (got == 0 || got > s.tr.limit) && total > s.tr.limit
		}
		return got == limit && total == limit && s.Field("sigrun_memory_limited") == "1"
	})
}

// expectFull writes too much, and expects refusals if want is set, and otherwise none.
func (s *server) expectFull(want bool) {
	before := s.refused.get("OOM")
	s.add(s.tr.tooMuch(), largeSize)
	if refused := s.refused.get("OOM") - before; (refused > 0) != want {
		s.tr.Errorf("%d writes were refused", refused)
	}
}

func lateLimit(tr *trial) {
	b := tr.newUnlimitedBox()
	s := tr.startIn(b)
	testkit.NoError(tr, b.SetLimit(tr.limit))
	s.awaitLimit(tr.limit)
	s.expectFull(true)
}

func removedLimit(tr *trial) {
	b := tr.newBox(tr.limit)
	s := tr.startIn(b)
	s.expectFull(true)
	testkit.NoError(tr, b.RemoveLimit())
	s.awaitLimit(0)
	s.expectFull(false)
}

// removedLimitOfTier takes from a tier the only limit that it has.
func removedLimitOfTier(tr *trial) {
	b := tr.newBox(tr.limit)
	s := tr.adopt(b.Confine(tr.kind()).Start(tr, "tier-dir tier"))
	s.Expect("+OK", "CONFIG", "SET", "maxmemory", "0")
	first := noise(largeSize)
	s.write([]string{"SET", largeKey, first})
	s.expectFull(false)
	testkit.NoError(tr, b.RemoveLimit())
	s.awaitLimit(0)
	s.expectFull(false)
	if s.Do("GET", largeKey).Text != first {
		tr.Error("the oldest value has changed")
	}
}

func highLimit(tr *trial) {
	b := tr.newUnlimitedBox()
	if !b.IsV2() {
		tr.Skip(noVersion2)
	}
	testkit.NoError(tr, b.Write("memory.high", tr.limit))
	s := tr.startIn(b)
	s.awaitLimit(tr.limit)
	s.expectFull(true)
}
