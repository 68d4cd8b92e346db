package sharding

import (
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/quorum/shards"
)

// A source's reply waits until its release of the slots is committed, and so races with the newer status that announces
// the release.
func TestLateStatusDoesNotDisplaceANewerOne(t *testing.T) {
	leader := &leadership{wakeup: event.NewWakeup(), inbox: map[shards.ID]*shards.Status{}}
	leader.report.Store(new(report))
	for _, seq := range []uint64{1, 3, 2} {
		leader.deliver(&shards.Status{Progress: shards.Progress{Shard: 2}, Seq: seq})
	}
	if got := leader.takeInbox(); len(got) != 1 || got[0].Seq != 3 {
		t.Errorf("inbox = %+v, want only the status with Seq 3", got)
	}
}

func TestClocksMayDifferByASecond(t *testing.T) {
	for target, agrees := range map[clock.UnixMilli]bool{3999: false, 4000: true, 6200: true, 6201: false} {
		if err := checkClock(5000, target, 5200); (err == nil) != agrees {
			t.Errorf("checkClock with a target at %d = %v, want success: %v", target, err, agrees)
		}
	}
}
