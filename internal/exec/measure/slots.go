package measure

import (
	"sync/atomic"
	"time"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/storage/feed"
	"sigrun/internal/telemetry/hotkeys"
)

// SlotUse is what the requests for one hash slot have cost. All workers add to it.
type SlotUse struct{ Nanos, BytesIn, BytesOut atomic.Int64 }

// Slots returns the statistics of all hash slots, or nil unless both cluster-enabled and cluster-slot-stats-enabled are
// set.
func (m *Server) Slots() *[hashslot.Slots]SlotUse {
	if !m.Config.Bool(config.ClusterSlotStatsEnabled) || !m.Config.Bool(config.ClusterEnabled) {
		return nil
	}
	if m.slots.Load() == nil {
		m.slots.CompareAndSwap(nil, new([hashslot.Slots]SlotUse))
	}
	return m.slots.Load()
}

// ResetSlots clears the statistics of the given slots. The caller has locked all partitions.
func (m *Server) ResetSlots(slots *hashslot.SlotSet) {
	if all := m.slots.Load(); all != nil {
		for slot := range slots.All() {
			all[slot] = SlotUse{}
		}
	}
}

// ChargeSlot adds time and traffic to the statistics of a hash slot. in and out are bytes. It does nothing if slot is
// negative.
func (r *Recorder) ChargeSlot(slot int, elapsed time.Duration, in, out int) {
	if r.slots != nil && slot >= 0 {
		r.slots[slot].add(elapsed, in, out)
	}
}

// ChargeRequest adds the bytes of a request and its reply to the statistics of slot, and to a running HOTKEYS session.
// For EXEC, the slot is also charged the bytes of MULTI, which had no slot.
func (r *Recorder) ChargeRequest(c *command.Ctx, slot, in, out int) {
	if r.slots != nil || r.hotKeys.session != nil {
		r.chargeRequest(c, slot, in, out)
	}
}

func (r *Recorder) chargeRequest(c *command.Ctx, slot, in, out int) {
	r.chargeSession(c, hotkeys.Net, int64(in+out))
	if c.Spec.Name == "exec" {
		in += len(feed.Multi)
	}
	r.ChargeSlot(slot, 0, in, out)
}

func (u *SlotUse) add(elapsed time.Duration, in, out int) {
	u.Nanos.Add(int64(elapsed))
	u.BytesIn.Add(int64(in))
	u.BytesOut.Add(int64(out))
}
