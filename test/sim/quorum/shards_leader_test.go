package quorum

import (
	"fmt"
	"slices"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/quorum"
	"sigrun/internal/quorum/recovery"
	"sigrun/internal/quorum/shards"
	"sigrun/internal/sys/logs"
	"sigrun/test/sim"
)

// shardLeader is the model of package sharding, for one leadership.
type shardLeader struct {
	s       *site
	k       *keyspace
	machine *shards.Machine
	data    shardData // with uncommitted effects

	announced *shards.Record // the newest that is committed
	recordEnd uint64         // the offset after the newest record
	seq       uint64
	links     []*shardLink
	export    *shardStream
	ticking   bool
	calledBy  [maxSites]bool
}

// lead begins a leadership.
func (s *site) lead(k *keyspace) *shardLeader {
	c := s.c
	l := &shardLeader{s: s, k: k, data: s.replay(k.bytes, int(k.p.log.Snapshot().Offset)), recordEnd: k.offset()}
	l.announced = l.data.record
	l.machine = shards.New(shards.Config{
		Timeout: s.g.set.timeout, MoveSize: func() int64 { return c.moveSize }, HasKeys: l.data.hasKeys,
		NewName: func() string { return fmt.Sprint(c.w.Rand.Uint64()) },
		Logf: func(_ logs.Level, format string, args ...any) {
			c.w.Logf("%v logs: "+format, append([]any{k.p.m}, args...)...)
			c.reached[format]++
		},
	}, l.data.record, k.p.now())
	k.p.after(0, l.everySecond)
	return l
}

func (l *shardLeader) leads() bool { return l.k.shard == l && !l.k.p.dead }

// after calls f with all shards of the keyspace locked, unless the leadership ends first.
func (l *shardLeader) after(d time.Duration, f func()) {
	l.k.p.after(d, func() {
		switch {
		case !l.leads():
		case l.k.inScript:
			l.after(20*time.Millisecond, f)
		default:
			f()
		}
	})
}

func (l *shardLeader) everySecond() {
	if l.leads() {
		l.after(0, func() { l.step(func() {}) })
		l.announce()
		l.k.p.after(time.Second, l.everySecond)
	}
}

// run applies an effect, and appends it to the feed.
func (l *shardLeader) run(e *effect) {
	l.data.apply(e)
	l.k.appendUnit()
	l.s.effects[l.s.g.units] = e
	l.k.p.ask(func() {})
	l.export.follow(e)
}

// afterCommit calls output once all effects so far are committed, or never.
func (l *shardLeader) afterCommit(output func()) {
	k := l.k
	k.held = append(k.held, reply{barrier: k.offset(), then: output})
	k.sendReplies()
}

func (l *shardLeader) self() shards.Self {
	status := l.k.p.node.Status()
	self := shards.Self{Databases: 1, Bytes: int64(l.data.record.Slots.Len())}
	self.Membership = shards.Membership{Group: recovery.Origin(l.k.group), Term: l.k.term,
		Leader: l.s.addrOf(l.k.p.m.addr)}
	for _, m := range status.Members {
		self.Members = append(self.Members, shards.Member{Addr: l.s.addrOf(m.Addr), Down: m.Role == quorum.RoleDown})
	}
	return self
}

func (l *shardLeader) step(event func()) {
	p, self := l.k.p, l.self()
	synced := p.node.Synced(nil)
	lacksRecord := func(offset uint64) bool { return offset < l.recordEnd }
	l.machine.At(shards.Conditions{
		Now: p.now(), Wall: clock.UnixMilli((epoch + p.g.w.Now()).Milliseconds()), Self: self, Committed: l.announced,
		Stored: len(synced) == len(self.Members)-1 && !slices.ContainsFunc(synced, lacksRecord),
	})
	event()
	l.commitBugs()
	if record := l.machine.Advance(); record != l.data.record {
		l.setRecord(record)
	}
	l.followExport()
	l.followContacts()
	hasGarbage := l.garbage() >= 0
	if !l.ticking && (hasGarbage || !l.machine.Idle()) {
		l.ticking = true
		l.after(quorum.Beat, func() {
			l.ticking = false
			l.step(l.sweep)
		})
	}
}

func (l *shardLeader) setRecord(record *shards.Record) {
	l.run(&effect{kind: setRecord, record: record})
	l.recordEnd = l.k.offset()
	announce := func() {
		l.announced = record
		l.announce()
	}
	if l.s.c.flaws.tellsBeforeCommit {
		announce()
	} else {
		l.afterCommit(announce)
	}
}

// garbage returns a slot that has keys to delete, or -1.
func (l *shardLeader) garbage() int {
	kept := l.data.record.Kept()
	for slot, keys := range l.data.keys {
		if keys != "" && !kept.Has(usedSlots[slot]) {
			return slot
		}
	}
	return -1
}

func (l *shardLeader) sweep() {
	for slot := l.garbage(); slot >= 0 && !l.s.c.w.OneIn(4); slot = l.garbage() {
		l.run(&effect{kind: sweepSlot, slot: slot})
	}
}

// admits reports whether a command on a slot runs now.
func (l *shardLeader) admits(slot int) bool {
	r := l.data.record
	serves := l.data.serves(slot)
	if own := r.Map.Shard(r.Shard); l.s.c.flaws.servesByMap && own != nil {
		serves = own.Slots.Has(usedSlots[slot])
	}
	return serves && !l.machine.Holding().Has(usedSlots[slot])
}

// serve runs a client's command on a slot, or lets one of its keys expire.
func (l *shardLeader) serve(slot int) {
	c := l.s.c
	switch choice := c.w.Intn(60); {
	case choice == 0:
		l.flush()
	case choice < 12:
		isHeld := l.machine.Holding().Has(usedSlots[slot])
		if l.admits(slot) || isHeld && c.flaws.expiresDuringHold {
			l.run(&effect{kind: expireKey, slot: slot})
		}
	case !l.admits(slot):
	case choice < 36:
		c.writes++
		l.run(&effect{kind: addKeys, slot: slot, keys: string(rune('a' + c.writes%2000))})
		l.reply(slot)
	default:
		if k := l.k; k.p.now() >= k.leaseUntil {
			k.appendUnit() // simulates a PING
			k.p.ask(func() {})
		}
		l.reply(slot)
	}
}

// reply shows the client the keys of a slot. They must be the true ones at some time after its request.
func (l *shardLeader) reply(slot int) {
	c, asked := l.s.c, l.s.c.w.Now()
	saw, since := l.data.keys[slot], len(c.versions[slot])-1
	l.afterCommit(func() {
		if !slices.Contains(c.versions[slot][since:], saw) {
			c.w.Failf(slotsAreFresh, "%v answers %q for slot %d", l.k.p.m, saw, usedSlots[slot])
		}
		c.answeredAt[slot] = max(c.answeredAt[slot], asked)
		c.reached["answer about a slot"]++
	})
}

func (l *shardLeader) flush() {
	isHeld := !l.machine.Holding().Empty()
	if isHeld || l.data.record.Recovered { // see keepsSlotData: that would be a flush of slots that nobody serves
		return
	}
	l.step(func() {
		if err := l.machine.Flushing(); err == nil || l.s.c.flaws.flushesReadyCopy {
			l.run(&effect{kind: flushAll})
		} else {
			l.s.c.reached["flush refused"]++
		}
	})
}

// commitBugs feeds the machine with the false events of the controls.
func (l *shardLeader) commitBugs() {
	flaws, m, r := &l.s.c.flaws, l.machine, l.data.record
	if _, overdue := m.Awaiting(); overdue && flaws.afterTimeout != "" {
		if source := r.Map.Shard(r.Step.Source); source != nil {
			lie := &shards.Status{Self: shards.Self{Membership: r.Peer(source).Membership}}
			if last := m.StatusOf(source.ID); last != nil {
				lie.Seq = last.Seq
			}
			lie.Cluster, lie.Shard = r.Map.Cluster, source.ID
			lie.Step = shards.Step{Move: r.Step.Move, Phase: flaws.afterTimeout}
			m.Heard(lie)
		}
	}
	if move := m.Exporting(); move != nil && flaws.trustsAnyReady {
		target := m.StatusOf(move.Target)
		if target != nil && target.Step.Number == move.Number && target.Step.Phase == shards.Ready {
			m.CaughtUp(move.Number)
			m.TargetReady(move.Number, false)
		}
	}
}

// shardLink exchanges statuses with one other shard, one request at a time.
type shardLink struct {
	l          *shardLeader
	contact    shards.Contact
	last       *shards.Status // the latest status from the other shard
	busy, due  bool
	repliedAt  time.Duration
	isDown     bool
	isObsolete bool
}

func (l *shardLeader) followContacts() {
	contacts := l.machine.Contacts()
	l.links = slices.DeleteFunc(l.links, func(link *shardLink) bool {
		isItsShard := func(c shards.Contact) bool { return c.Shard == link.contact.Shard }
		link.isObsolete = !slices.ContainsFunc(contacts, isItsShard)
		return link.isObsolete
	})
	for _, contact := range contacts {
		if link := l.linkTo(contact.Shard); link != nil {
			link.contact = contact
			continue
		}
		link := &shardLink{l: l, contact: contact, repliedAt: l.k.p.now()}
		l.links = append(l.links, link)
		link.request()
	}
}

func (l *shardLeader) linkTo(id shards.ID) *shardLink {
	if i := slices.IndexFunc(l.links, func(link *shardLink) bool { return link.contact.Shard == id }); i >= 0 {
		return l.links[i]
	}
	return nil
}

func (l *shardLeader) announce() {
	for _, link := range l.links {
		link.request()
	}
}

func (l *shardLeader) status(receiver *shards.Status) *shards.Status {
	l.seq++
	return shards.NewStatus(l.announced, l.self(), l.seq, receiver)
}

func (link *shardLink) request() {
	l := link.l
	if link.busy || link.isObsolete || !l.leads() {
		link.due = true
		return
	}
	link.busy, link.due = true, false
	status := l.status(link.last)
	status.To = new(link.contact)
	l.exchange(link.contact.Addrs, status, link.replied)
}

// exchange sends a status to the leader at some addresses. done gets its reply, or nil.
func (l *shardLeader) exchange(to []quorum.Addr, status *shards.Status, done func(*shards.Status)) {
	c, ended := l.s.c, false
	end := func(reply *shards.Status) {
		if !ended {
			ended = true
			done(reply)
		}
	}
	other := c.dial(l, to, c.w.OneIn(50))
	if other == nil {
		l.after(quorum.Beat, func() { end(nil) })
		return
	}
	l.after(3*l.s.g.set.timeout, func() { end(nil) })
	c.send(l, other, func() {
		reply := other.status(status)
		other.afterCommit(func() { c.send(other, l, func() { end(reply) }) })
		other.after(c.w.UpTo(latency), func() {
			other.calledBy[l.s.index] = true
			other.step(func() { other.machine.Heard(status) })
		})
	})
}

func (link *shardLink) replied(reply *shards.Status) {
	l, id := link.l, link.contact.Shard
	if link.isObsolete {
		return
	}
	isNews := reply != nil && !reply.Repeats(l.machine.StatusOf(id))
	link.busy, link.last = false, reply
	switch {
	case isNews:
		l.step(func() { _ = l.machine.Replied(id, reply) })
	case reply == nil && l.k.p.now()-link.repliedAt > 2*l.s.g.set.timeout && !link.isDown:
		link.isDown = true
		l.step(func() { l.machine.Lost(id) })
	}
	if reply != nil {
		link.repliedAt, link.isDown = l.k.p.now(), false
	}
	if link.due {
		link.request()
	}
}

// shardStream is the connection that carries one move.
type shardStream struct {
	source, target *shardLeader
	move           shards.Move
	isCut          bool      // effects on its slots have to be sent
	pending        []*effect // effects not sent yet
	broken         bool
}

// followExport starts and ends the stream, as the machine says.
func (l *shardLeader) followExport() {
	move := l.machine.Exporting()
	if x := l.export; x != nil && (move == nil || move.Number != x.move.Number) {
		l.export = nil
		x.hangUp()
	}
	if move != nil && l.export == nil {
		l.export = &shardStream{source: l, move: *move}
		l.after(l.s.c.w.UpTo(sim.Pick(l.s.c.w, latency, 200*time.Millisecond)), l.export.connect)
	}
}

func (x *shardStream) connect() {
	l := x.source
	if x.broken {
		return
	}
	x.target = l.s.c.dial(l, l.data.record.Contact(l.data.record.Map.Shard(x.move.Target)).Addrs, false)
	if x.target == nil {
		x.fail("cannot connect")
		return
	}
	x.call(x.begin, x.cut)
}

func (x *shardStream) begin(reply func(error)) {
	var err error
	x.target.step(func() { err = x.target.machine.BeginImport(&x.move) })
	switch {
	case err != shards.ErrNotYet:
		x.watchSource()
		reply(err)
	case !x.broken:
		x.target.after(30*time.Millisecond, func() { x.begin(reply) })
	}
}

// watchSource lets the target find out that the connection has ended. That may take long.
func (x *shardStream) watchSource() {
	target := x.target
	target.after(target.s.c.w.UpTo(4*time.Second), func() {
		if x.broken || !x.source.leads() {
			target.step(func() { target.machine.ImportFailed(x.move.Number) })
		} else {
			x.watchSource()
		}
	})
}

// call runs something at the target. After its reply, the source goes on with then.
func (x *shardStream) call(atTarget func(reply func(error)), then func()) {
	c, answered := x.source.s.c, false
	x.source.after(5*x.source.s.g.set.timeout, func() {
		if !answered {
			x.fail("the target does not answer")
		}
	})
	arrive := func(err error) {
		answered = true
		switch {
		case err != nil:
			x.fail(err.Error())
		case !x.broken || c.flaws.releasesAfterCancel:
			then()
		}
	}
	c.send(x.source, x.target, func() {
		atTarget(func(err error) {
			answer := func() { c.send(x.target, x.source, func() { arrive(err) }) }
			if c.flaws.tellsBeforeCommit {
				answer()
			} else {
				x.target.afterCommit(answer)
			}
		})
	})
}

func (x *shardStream) cut() {
	for slot, keys := range x.source.data.keys {
		if x.move.Slots.Has(usedSlots[slot]) {
			x.pending = append(x.pending, &effect{kind: importKeys, slot: slot, keys: keys})
		}
	}
	x.isCut = true
	x.source.after(x.source.s.c.w.UpTo(300*time.Millisecond), func() { x.send(false, x.hold) })
}

// follow sees each effect of the source. It accepts nil.
func (x *shardStream) follow(e *effect) {
	kinds := map[effectKind]effectKind{addKeys: importKeys, expireKey: importExpiry}
	if kind, ok := kinds[e.kind]; x != nil && ok && x.isCut && x.move.Slots.Has(usedSlots[e.slot]) {
		x.pending = append(x.pending, &effect{kind: kind, slot: e.slot, keys: e.keys})
	}
}

// send sends the pending effects, and a mark.
func (x *shardStream) send(isEnd bool, then func()) {
	effects, target := x.pending, x.target
	x.pending = nil
	x.call(func(reply func(error)) {
		var err error
		if target.machine.Importing() != x.move.Number {
			reply(errUnwanted)
			return
		}
		for _, e := range effects {
			target.run(e)
		}
		if isEnd {
			target.step(func() { err = target.machine.EndImport(x.move.Number) })
		}
		reply(err)
	}, then)
}

func (x *shardStream) hold() {
	l := x.source
	l.step(func() { l.machine.CaughtUp(x.move.Number) })
	x.send(true, x.release)
}

func (x *shardStream) release() {
	l := x.source
	flaws := &l.s.c.flaws
	if x.broken { // only with releasesAfterCancel
		r := *l.data.record
		r.Slots, r.Step = *r.Slots.Without(&x.move.Slots), shards.Step{Move: x.move, Phase: shards.Released}
		l.setRecord(&r)
		return
	}
	l.step(func() { l.machine.TargetReady(x.move.Number, len(x.pending) > 0 && !flaws.expiresDuringHold) })
}

func (x *shardStream) fail(reason string) {
	l := x.source
	if !x.broken {
		l.step(func() { l.machine.ExportFailed(x.move.Number, reason) })
	}
}

func (x *shardStream) hangUp() { x.broken = true }
