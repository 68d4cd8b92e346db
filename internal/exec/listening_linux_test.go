//go:build linux && !portable

package exec

import (
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/notify/tracking"
	"sigrun/internal/testkit"
)

// TestListenersMove keeps moving subscribers and publishers between loops, and checks that no message is lost,
// duplicated or reordered.
func TestListenersMove(t *testing.T) {
	r := newRig(t, 3, clock.Real)
	checkOneOrder(t, r, r.transferAll)
}

// transferAll keeps moving connections between the three loops of r until over is set.
func (r *rig) transferAll(over *atomic.Bool) {
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	for i := 0; !over.Load(); i++ {
		<-tick.C
		r.net.Transfer(i%3, (i+1+i/3%2)%3)
	}
}

// TestTrackersMove keeps moving tracking clients and a MONITOR client between loops, and checks that their messages
// arrive intact.
func TestTrackersMove(t *testing.T) {
	keys := testkit.Cases(300, 3000)
	r := newRig(t, 3, clock.Real)
	writer := r.dial()
	watchers := map[string]*testkit.Client{"tracks": r.dial(), "tracks too": r.dial(), "monitors": r.dial()}
	for name, c := range watchers {
		r.speak3(c)
		s := r.session(c)
		r.global(func() {
			if name == "monitors" {
				s.Monitor()
			} else {
				r.world().worker.messages.tracker.enable(s, tracking.Broadcast, []string{""}, nil)
			}
		})
	}
	var over atomic.Bool
	moved := make(chan struct{})
	go func() {
		defer close(moved)
		r.transferAll(&over)
	}()
	for i := range keys {
		writer.MustDo("SET", "k"+strconv.Itoa(i), "v")
		for name, c := range watchers {
			reply, err := c.ReceiveAny()
			testkit.NoError(t, err)
			whole := name == "monitors" && reply.Kind == '+' ||
				len(reply.Elems) == 2 && reply.Elems[0].Text == "invalidate"
			if !whole {
				t.Fatalf("client %q, key %d: got %s, want an invalidation or a MONITOR line", name, i, reply)
			}
		}
	}
	over.Store(true)
	<-moved
}
