package server

import (
	"strings"
	"sync/atomic"
	"testing"

	"sigrun/internal/command"
	"sigrun/internal/net/netio"
	"sigrun/internal/testkit"
)

// Clients that each write a large value meet this case: one of them still holds the key that has to go for the next.
func TestLargeWriteWaitsForAHeldKeyThatCanBeEvicted(t *testing.T) {
	testkit.NeedModule(t, "bloom")
	r := startSlow(t, netio.DriverAuto, 1,
		"maxmemory", "40mb", "maxmemory-policy", "allkeys-lru", "value-compression", "no")
	r.look.MustDo("SETRANGE", "held", "35000000", "x")
	var tries atomic.Int64
	r.wrap("cms.initbydim", func(c *command.Ctx, run command.Handler) error {
		tries.Add(1)
		return run(c)
	})
	p := r.trap("bitcount")
	holder := r.start(p, "BITCOUNT held")
	r.await("sigrun_slow_commands", 1)

	writer := r.dial()
	send(t, writer, "CMS.INITBYDIM "+r.keyApart("sketch", "held")+" 7500000 1") // 30 MB
	testkit.Eventually(t, "a try after a vain eviction", func() bool {
		wasRefused := strings.Contains(r.look.MustDo("INFO", "errorstats").Text, "OOM")
		return tries.Load() > 2 || wasRefused
	})
	p.letGo()
	receive(t, holder, "4")
	receive(t, writer, "OK")
}
