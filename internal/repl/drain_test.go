package repl

import (
	"testing"
	"time"
)

func TestDrainHoldsStreamUntilItEnds(t *testing.T) {
	r := newPrimary(t)
	r.core.settings.Primary.PingPeriod = time.Second
	r.attach(1)
	r.attach(2)
	r.write(10)
	r.BeginDrain()
	r.tickAfter(time.Second)
	r.expect(Append{RESP: getAckCommand + getAckCommand})
	equal(t, "writes are held", r.Conditions().HoldWrites, true)
	r.Primary.Ack(1, r.core.at.End, -1)
	equal(t, "drained", r.Drained(), false)
	r.ReportDrain()
	r.expectLog("1 of 2 replicas are in sync")
	r.Primary.Ack(2, r.core.at.End, -1)
	equal(t, "drained", r.Drained(), true)
	r.EndDrain()
	r.Tick()
	r.expect(Append{RESP: pingCommand})
}
