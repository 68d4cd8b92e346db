package sharding

import (
	"context"
	"slices"
	"sync"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/hashslot"
	"sigrun/internal/quorum/shards"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/proc"
	"sigrun/internal/sys/thread"
)

const (
	// measureKeys is about how many keys are measured while their partition is locked.
	measureKeys = 128
	// measureTimeout is how long an operator's request waits for the sizes of slots. Tools wait 10 s for the reply.
	measureTimeout = 8 * time.Second
	// restPerMeasuring is the pause after measuring slot sizes, as a multiple of the time it took. It keeps a move that
	// fails for hours from costing each leader more than a tenth of a core.
	restPerMeasuring = 9
)

// slotScan iterates over the keys of one slot in all databases.
type slotScan struct {
	slot      int
	databases []int  // the databases that remain to be scanned
	cursor    uint64 // the scan cursor in databases[0]
}

// next visits the next few keys. tx has locked nothing.
func (s *slotScan) next(tx *keyspace.Txn, visit func(value.Object)) {
	keys := tx.HashSlots()
	keys.Lock(s.slot)
	defer tx.Unlock()
	defer tx.Select(tx.DB())
	for hasKeys := false; !hasKeys && len(s.databases) > 0; {
		tx.Select(s.databases[0])
		hasKeys = keys.Len(s.slot) > 0
		s.cursor = keys.Scan(s.slot, s.cursor, measureKeys, visit)
		if s.cursor == 0 {
			s.databases = s.databases[1:]
		}
	}
}

// measure returns the sizes of some slots, or the error of ctx. It visits every key, because a sample would miss a few
// huge values. The caller holds no worker lock.
func (s *Service) measure(ctx context.Context, slots *shards.SlotSet) (*shards.Sizes, error) {
	var pacer thread.Pacer
	sizes, databases, unpaced := new(shards.Sizes), s.Keyspace.InUse(), 0
	for slot := range slots.All() {
		scan := slotScan{slot: slot, databases: databases}
		count := func(o value.Object) {
			sizes.Slots[slot] += int64(s.SizeOf(o))
			unpaced++
		}
		for len(scan.databases) > 0 && ctx.Err() == nil {
			s.Background.Do(func(tx *keyspace.Txn) { scan.next(tx, count) })
			if unpaced >= measureKeys {
				unpaced = 0
				pacer.Yield()
			}
		}
	}
	return sizes, ctx.Err()
}

// measuredStatus returns this shard's status, including the sizes of all slots unless ctx ends first. The caller holds
// no worker lock.
func (t *leadership) measuredStatus(ctx context.Context, receiver *shards.Status) *shards.Status {
	before := t.s.dataBytes()
	sizes, err := t.s.measure(ctx, hashslot.All())
	status := t.status(receiver)
	if err == nil {
		inSlots, _ := sizes.Sum()
		sizes.Overhead = max(min(before, status.Bytes)-inSlots, 0) // keys that came or went meanwhile are no overhead
		status.Sizes = sizes
	}
	return status
}

// measureShards returns the statuses of all shards, with their slot sizes. It leaves out the shards that fail, or have
// not answered when ctx ends.
func (t *leadership) measureShards(ctx context.Context) []*shards.Status {
	links := t.links.list()
	statuses := make([]*shards.Status, len(links))
	var all sync.WaitGroup
	for i, l := range links {
		all.Go(func() { statuses[i], _ = l.measure(ctx) }) // the link itself reports a shard that is down
	}
	own := t.measuredStatus(ctx, nil)
	all.Wait()
	return append(slices.DeleteFunc(statuses, func(s *shards.Status) bool { return s == nil }), own)
}

// measure asks the shard for its sizes. That takes long, and so has a connection of its own.
func (l *link) measure(ctx context.Context) (*shards.Status, error) {
	contact, whileLeading := l.destination()
	last, failure := l.state(contact.Shard)
	if failure != nil {
		return nil, failure
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(whileLeading, cancel)()
	conn, err := l.t.s.dial(ctx, contact.Addrs, contact.Group)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	request := l.t.status(last)
	request.To, request.WantsSizes = &contact, true
	return askStatus(conn, request)
}

// replan measures the shards whenever the machine wants that.
func (t *leadership) replan() {
	for t.sizesWanted.Wait(t.ctx) {
		if !t.report.Load().wantsSizes { // the signal is from before the last round ended
			continue
		}
		began := proc.Uptime()
		statuses := t.measureShards(t.ctx)
		_ = t.event(func(m *shards.Machine) { // the loop ends with the leadership
			m.Measured(statuses)
			m.Replan()
		})
		clock.SleepContext(t.ctx, restPerMeasuring*(proc.Uptime()-began))
	}
}
