package quorum

import (
	"bytes"
	"slices"

	"sigrun/internal/quorum/shards"
	"sigrun/test/sim"
)

const (
	oneOwner       sim.Invariant = "no two shards serve a slot"
	keepsSlotData  sim.Invariant = "a committed log always has all data of a slot"
	slotsAreFresh  sim.Invariant = "no reply about a slot is old"
	servesHomeless sim.Invariant = "with the coordinator cut off, the other shards serve, and finish their move"
	clusterSettles sim.Invariant = "after the faults each move ends, the maps agree, and no hidden key remains"
)

// usedSlots have keys. An index into them stands for its slot.
var usedSlots = [...]int{0, 1, 2000, 4095, 4096, 5461, 7000, 8191, 8192, 10923, 12288, 16383}

// effect is what a unit of a group's feed means to its shard.
type effect struct {
	kind   effectKind
	slot   int    // an index into usedSlots
	keys   string // each rune is one
	record *shards.Record
}

type effectKind int

const (
	addKeys    effectKind = iota // a client's write
	expireKey                    // the oldest one
	flushAll                     // a client's too
	importKeys                   // these three come from a move
	importExpiry
	sweepSlot
	setRecord
)

// shardData is what the effects in a group's log add up to.
type shardData struct {
	record *shards.Record
	keys   [len(usedSlots)]string
}

func (d *shardData) apply(e *effect) {
	keys := &d.keys[e.slot]
	switch e.kind {
	case addKeys, importKeys:
		*keys += e.keys
	case expireKey, importExpiry:
		if runes := []rune(*keys); len(runes) > 0 {
			*keys = string(runes[1:])
		}
	case sweepSlot:
		*keys = ""
	case flushAll:
		clear(d.keys[:])
	case setRecord:
		d.record = e.record
	}
}

func (d *shardData) serves(slot int) bool { return d.record.Served().Has(usedSlots[slot]) }

func (d *shardData) hasKeys(in *shards.SlotSet) bool {
	for slot, keys := range d.keys {
		if keys != "" && in.Has(usedSlots[slot]) {
			return true
		}
	}
	return false
}

// eachEffect visits the effects of whole units. begin is the position of the first.
func (s *site) eachEffect(units []byte, begin int, visit func(e *effect, at int)) {
	for at := begin; at < len(units); at += int(units[at]) {
		id := int(units[at+3]) | int(units[at+1])<<8 | int(units[at+2])<<16 // see newUnit
		if e := s.effects[id]; e != nil {
			visit(e, at)
		}
	}
}

// replay returns what a log adds up to. Its first snapshotted bytes come from a snapshot.
func (s *site) replay(units []byte, snapshotted int) shardData {
	flaws := &s.c.flaws
	d, begin := shardData{record: new(shards.Record)}, 0
	for i, end := range append(slices.Clone(s.recoveredAt), len(units)) {
		if i > 0 && !flaws.servesAfterRecovery {
			d.record = d.record.AfterRecovery()
		}
		s.eachEffect(units[:end], begin, func(e *effect, at int) {
			if isOmitted := flaws.snapshotsLackRecord && e.kind == setRecord && at < snapshotted; !isOmitted {
				d.apply(e)
			}
		})
		begin = end
	}
	return d
}

// followCommits judges the effects that the group's oracle has newly seen committed. It accepts nil.
func (s *site) followCommits(g *group) {
	if s == nil || g != s.g {
		return
	}
	data := g.oracle.latest().data
	s.eachEffect(data, s.judged, func(e *effect, _ int) { s.commit(e) })
	s.judged = len(data)
}

// founded follows the first snapshot of a new or a recovered group. It accepts nil.
func (s *site) founded(g *group) {
	histories := g.oracle.histories
	if s == nil || len(histories) < 2 {
		return
	}
	old, data := histories[len(histories)-2].data, g.oracle.latest().data
	if bytes.HasPrefix(data, old) {
		s.followCommits(g)
		s.c.reached["recovered without a loss"]++
	} else {
		s.forgetPromises()
		s.c.reached["recovered with a loss"]++
	}
	s.recoveredAt, s.judged = append(s.recoveredAt, len(data)), len(data)
	s.committed = s.replay(data, 0)
	s.c.checkSlots()
}

// forgetPromises notes the slots whose data may be lost with this group's log.
func (s *site) forgetPromises() {
	s.isLost = true
	for slot := range usedSlots {
		isElsewhere := slices.ContainsFunc(s.c.sites, func(o *site) bool { return o != s && o.committed.serves(slot) })
		if !isElsewhere || s.committed.record.Incoming().Has(usedSlots[slot]) {
			s.mayHaveLost[slot] = true
		}
	}
}

// commit applies a committed effect, and keeps the true history of each slot.
func (s *site) commit(e *effect) {
	c, before := s.c, s.committed
	s.committed.apply(e)
	if isClients := e.kind == addKeys || e.kind == expireKey; isClients && !before.serves(e.slot) {
		c.w.Failf(oneOwner, "%v has changed slot %d, which its log does not give it", s, usedSlots[e.slot])
	}
	foundsAnew := s.isLost && before.record.Map == nil && s.committed.record.Shard == shards.Coordinator
	wasOutside := before.record.Recovered || foundsAnew
	readmitted := wasOutside && !s.committed.record.Recovered && s.committed.record.Shard != 0
	step := &before.record.Step
	if e.kind == flushAll && step.Phase == shards.Released {
		s.flushedMove = step.Number
	}
	for slot, keys := range s.committed.keys {
		isBack := step.Phase == shards.Released && !before.serves(slot) && s.committed.serves(slot)
		isRegained := readmitted || isBack
		wasFlushed := isRegained && step.Number == s.flushedMove && step.Slots.Has(usedSlots[slot]) && keys == ""
		changed := e.kind <= flushAll && before.serves(slot) || wasFlushed && s.committed.serves(slot)
		startsOver := isRegained && s.committed.serves(slot) && c.mayHaveLost(slot)
		if (changed || startsOver) && keys != c.truth(slot) {
			c.versions[slot] = append(c.versions[slot], keys)
		}
	}
	s.isLost = s.isLost && !readmitted
	c.endExcuses()
	if e.kind == setRecord {
		s.noteRecord(before.record, e.record)
	}
	c.checkSlots()
}

// endExcuses holds a group to its promises again for each slot that is served, once that group is readmitted.
func (c *cluster) endExcuses() {
	for _, s := range c.sites {
		for slot, isExcused := range s.mayHaveLost {
			isServed := func(o *site) bool { return o.committed.serves(slot) }
			s.mayHaveLost[slot] = isExcused && (s.isLost || !slices.ContainsFunc(c.sites, isServed))
		}
	}
}

// noteRecord counts what a committed record has achieved.
func (s *site) noteRecord(before, after *shards.Record) {
	if step := after.Step; step.Phase != "" && step != before.Step {
		s.c.w.Logf("%v commits %s of move %d: %s %s", s, step.Phase, step.Number, step.Slots.Text(), step.Reason)
		s.c.reached[string(step.Phase)]++
		s.c.onStep(s)
	}
}

func (c *cluster) truth(slot int) string { return c.versions[slot][len(c.versions[slot])-1] }

func (c *cluster) mayHaveLost(slot int) bool {
	return slices.ContainsFunc(c.sites, func(s *site) bool { return s.mayHaveLost[slot] })
}

// mayFlushBack reports whether a recovery is about to give a slot back to this site, which has been flushed since it
// released that slot. The flush then counts for the slot.
func (s *site) mayFlushBack(slot int) bool {
	r := s.committed.record
	return r.Recovered && r.Step.Number == s.flushedMove && r.Step.Slots.Has(usedSlots[slot])
}

// checkSlots compares the committed logs with each other, and with the true history.
func (c *cluster) checkSlots() {
	for i, s := range c.sites {
		for _, other := range c.sites[:i] {
			if ours, theirs := s.committed.record.Served(), other.committed.record.Served(); ours.Overlaps(theirs) {
				c.w.Failf(oneOwner, "%v and %v serve %s", s, other, ours.Intersect(theirs).Text())
			}
		}
	}
	for slot := range usedSlots {
		isKept := c.mayHaveLost(slot)
		for _, s := range c.sites {
			hasAll := s.committed.keys[slot] == c.truth(slot)
			if s.committed.serves(slot) && !hasAll {
				c.w.Failf(keepsSlotData, "%v serves %q in slot %d, instead of %q", s, s.committed.keys[slot],
					usedSlots[slot], c.truth(slot))
			}
			isKept = isKept || hasAll || s.mayFlushBack(slot)
		}
		if !isKept {
			c.w.Failf(keepsSlotData, "no log has the keys of slot %d", usedSlots[slot])
		}
	}
}
