package repl

import (
	"testing"
	"time"
)

func TestReplaced(t *testing.T) {
	replica := valkey9.Addr
	stranger := Addr{"elsewhere", 1}
	promoted := func(r *rig) {
		r.Primary.Closed(1)
		r.SentinelHello(replica, 6)
	}
	for name, c := range map[string]struct {
		events func(r *rig)
		want   bool
	}{
		"a replica is promoted":      {promoted, true},
		"during a long freeze":       {func(r *rig) { r.tickAfter(time.Hour); r.SentinelHello(replica, 6) }, true},
		"its link is only silent":    {func(r *rig) { r.SentinelHello(replica, 6); r.tickAfter(ackGap) }, true},
		"another Sentinel is behind": {func(r *rig) { promoted(r); r.SentinelHello(primaryAddr, 5) }, true},
		"the replica still follows":  {func(r *rig) { r.SentinelHello(replica, 6) }, false},
		"the hello is old":           {func(r *rig) { r.Primary.Closed(1); r.SentinelHello(replica, 4) }, false},
		"the address is unknown":     {func(r *rig) { r.Primary.Closed(1); r.SentinelHello(stranger, 6) }, false},
		"the role comes back":        {func(r *rig) { promoted(r); r.SentinelHello(primaryAddr, 7) }, false},
		"the Sentinels are gone":     {func(r *rig) { promoted(r); r.tickAfter(helloLife + 1) }, false},
		"the address is its own too": {func(r *rig) {
			r.SentinelHello(replica, 6)
			r.tickAfter(4 * time.Second)
			r.Primary.Ack(1, r.core.at.End, -1)
			r.SentinelHello(replica, 6)
			promoted(r)
		}, false},
	} {
		r := newPrimary(t)
		r.core.settings.Primary.StopWhenReplaced = true
		r.attach(1)
		r.SentinelHello(primaryAddr, 5)
		c.events(r)
		equal(t, name, r.Conditions().Replaced, c.want)
	}
}
