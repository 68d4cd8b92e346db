package repl

import (
	"testing"
	"time"
)

// survival returns how many seconds, up to 100, peer 1 stays connected with the given progress.
func (r *rig) survival(progress func(second uint64) Progress) (seconds uint64) {
	for ; seconds < 100; seconds++ {
		r.core.at.Now += time.Second
		r.Primary.Observe(1, progress(seconds+1))
		r.Tick()
		if len(r.View().Peers) == 0 {
			break
		}
	}
	return seconds
}

func TestPeerTimeouts(t *testing.T) {
	online, syncing := func(r *rig) { r.attach(1) }, func(r *rig) { r.fullSync(1, valkey9) }
	legacy := func(r *rig) {
		r.sync(Request{Peer: 1, Legacy: true})
		r.Primary.SnapshotTaken(Format{Version: 80, ToDisk: true}, 0)
		r.Primary.SnapshotSent(1)
	}
	for _, c := range []struct {
		name     string
		join     func(r *rig)
		progress func(second uint64) Progress
		want     uint64
	}{
		{"online and silent", online, func(s uint64) Progress { return Progress{Sent: s} }, 60},
		{"online and sending newlines", online, func(s uint64) Progress { return Progress{Received: s} }, 100},
		{"silent after SYNC", legacy, func(uint64) Progress { return Progress{} }, 100},
		{"not reading its snapshot", syncing, func(uint64) Progress { return Progress{Stalled: true} }, 60},
		{"reading it slowly", syncing, func(s uint64) Progress { return Progress{Stalled: true, Sent: s} }, 100},
		{"waiting for more of it", syncing, func(uint64) Progress { return Progress{} }, 100},
	} {
		r := newPrimary(t)
		c.join(r)
		equal(t, c.name, r.survival(c.progress), c.want)
	}
}

func TestOutputLimits(t *testing.T) {
	for _, c := range []struct {
		name                 string
		hard, soft, retained int64
		spilling             bool
		want                 uint64
	}{
		{"no limit", 0, 0, 1 << 40, false, 100},
		{"at the hard limit", 500, 0, 500, false, 100},
		{"over the hard limit", 500, 0, 501, false, 0},
		{"over the soft limit", 500, 200, 201, false, 10},
		{"within the backlog", 10, 10, 100, false, 100},
		{"on its way to the disk", 500, 200, 9000, true, 100},
		{"waiting for a disk that hangs", 500, 0, 10_501, true, 0},
	} {
		r := newPrimary(t)
		s := &r.core.settings.Primary
		s.SpillAllowance = 10_000
		s.HardLimit, s.SoftLimit, s.SoftLimitFor = c.hard, c.soft, 10*time.Second
		r.attach(1)
		got := r.survival(func(s uint64) Progress {
			return Progress{Received: s, Retained: c.retained, Spilling: c.spilling}
		})
		equal(t, c.name, got, c.want)
		equal(t, c.name+": counted", r.View().Stats.OverLimit == 1, c.want < 100)
	}
}

func TestMinReplicasCountsWholeSeconds(t *testing.T) {
	r := newPrimary(t)
	r.core.settings.Primary.MinReplicas = 1
	equal(t, "without a maximal lag", r.Conditions().TooFewReplicas, false)
	r.core.settings.Primary.MaxLag = 10 * time.Second
	equal(t, "alone", r.Conditions().TooFewReplicas, true)
	r.attach(1)
	r.tickAfter(11*time.Second - 1)
	equal(t, "lag 10", r.Conditions().TooFewReplicas, false)
	r.tickAfter(1)
	equal(t, "lag 11", r.Conditions().TooFewReplicas, true)
}

func TestBacklogExpiresWithItsID(t *testing.T) {
	r := newPrimary(t)
	r.core.settings.Primary.BacklogTTL = time.Hour
	old := r.core.history.ID
	r.tickAfter(time.Hour)
	r.expect()
	r.tickAfter(1)
	r.expect(SetHistory{})
	if h := r.View().History; h.ID == old || h.PreviousID != "" {
		t.Fatalf("history = %+v, want a new ID and no previous ID", h)
	}
}

func TestImpossibleDurableOffsetDoesNotCount(t *testing.T) {
	r := newPrimary(t)
	r.attach(1)
	r.Primary.Ack(1, 1000, 1050)
	r.write(50)
	_, durable := r.Primary.Acked(1050)
	equal(t, "replicas for WAITAOF", durable, 0)
}
