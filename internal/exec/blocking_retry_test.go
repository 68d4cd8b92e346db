package exec

import (
	"maps"
	"strings"
	"testing"
	"time"

	"sigrun/internal/datatype/stream/streamcmd"
	"sigrun/internal/exec/exectest"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/state"
	"sigrun/internal/testkit"
)

// newClaimRig returns a rig with a stream whose entry 1-0 has just been delivered.
func newClaimRig(t *testing.T) *workerRig {
	r := newWorkerRig(t)
	maps.Copy(r.Handlers, streamcmd.Handlers())
	for _, line := range []string{"xadd s 1 f v", "xgroup create s g 0", "xreadgroup group g first streams s >"} {
		r.start(line)
	}
	return r
}

func (r *workerRig) claim(consumer string) *session.Session {
	return r.start("xreadgroup group g " + consumer + " block 0 claim 1000 streams s >")
}

// awaitReply moves the clock, runs what timers post, and returns the end of the reply: idle time and deliveries.
func (r *workerRig) awaitReply(t *testing.T, s *session.Session, d time.Duration) string {
	t.Helper()
	r.runPosted(r.NextTick(d))
	testkit.Eventually(t, "the end of the wait", func() bool {
		r.runPosted(r.NextTick(0))
		return s.Wait == nil
	})
	_, end, _ := strings.Cut(r.Received(s), "$1 v ")
	return end
}

func TestClaimWakesWhenAnEntryBecomesIdle(t *testing.T) {
	r := newClaimRig(t)
	older, younger := r.claim("older"), r.claim("younger")
	r.runPosted(r.NextTick(999 * time.Millisecond))
	exectest.Equal(t, "too early", r.Received(older), "")
	exectest.Equal(t, "the older client", r.awaitReply(t, older, time.Millisecond), ":1000 :1")
	exectest.Equal(t, "the younger client", r.awaitReply(t, younger, time.Second), ":1000 :2")
}

func TestClaimWakesEarlier(t *testing.T) {
	for line, wait := range map[string]time.Duration{
		"xnack s g fail ids 1 1":                 0,
		"xclaim s g other 0 1 idle 900 justid":   100 * time.Millisecond,
		"xclaim s g other 0 1 idle 99999 justid": 0,
	} {
		r := newClaimRig(t)
		s := r.claim("c")
		r.start(line)
		exectest.Contains(t, line, r.awaitReply(t, s, wait), " :1")
	}
}

// The client finds no pending entry at first, and nothing is added later.
func TestClaimLearnsOfLaterDeliveries(t *testing.T) {
	r := newClaimRig(t)
	r.start("xack s g 1")
	s := r.claim("c")
	r.start("xgroup setid s g 0")
	r.start("xreadgroup group g other streams s >")
	exectest.Equal(t, "reply", r.awaitReply(t, s, time.Second), ":1000 :1")
}

func TestClaimWaitsForTheEndOfAPause(t *testing.T) {
	r := newClaimRig(t)
	s := r.claim("c")
	r.State.Set(state.Paused, true)
	timer := r.NextTick(time.Second)
	testkit.Eventually(t, "the timer", func() bool {
		timer = append(timer, r.NextTick(0)...)
		return len(timer) > 0
	})
	r.runPosted(timer)
	exectest.Equal(t, "during the pause", r.Received(s), "")
	r.State.Set(state.Paused, false)
	exectest.Equal(t, "after it", r.awaitReply(t, s, time.Second), ":2000 :1")
}
