package quorum

import (
	"bytes"
	"cmp"
	"errors"
	"slices"
	"time"

	"sigrun/internal/quorum"
	"sigrun/internal/quorum/wal"
)

var (
	errDirty  = errors.New("the data hold changes without an offset")
	errSaving = errors.New("a background save is in progress")
	errEffect = errors.New("out of memory")
)

// keyspace is the model of a server's data: all units that it has run or applied, one after the other.
type keyspace struct {
	p      *process
	bytes  []byte // append-only, until a load replaces the data
	base   int    // how many of them lie before the offset 0
	dirty  bool   // there are changes without an offset
	group  string
	shared *quorum.Shared

	job, lastJob quorum.Job
	collected    []byte        // the beginning of a unit, from Apply jobs
	heldUntil    time.Duration // a local client's script keeps jobs from ending until then, or until a fence
	visible      bool          // local clients may read
	recovering   bool          // an operator has allowed it to show what may not be committed

	// These belong to a leader.
	term       uint64 // 0 while the server is on its own
	running    bool   // commands run
	fenced     bool
	inScript   bool
	leaseUntil time.Duration
	sent       uint64   // the node has the effects before it
	unitEnds   []uint64 // the offsets after the units that it has yet to get
	released   uint64
	held       []reply
	shard      *shardLeader // nil unless the group is part of a cluster

	knowsOfFork bool // its member had found a fork when the data last changed
}

func (k *keyspace) offset() uint64 { return uint64(len(k.bytes) - k.base) }

func (k *keyspace) upTo(offset uint64) []byte { return k.bytes[:k.base+int(offset)] }

func (k *keyspace) leads() bool { return k.running && k.term != 0 && !k.fenced }

func (k *keyspace) expect(holds bool, what string) {
	if !holds {
		k.p.g.w.Failf(keepsContract, "%v: %s, in %T at offset %d", k.p.m, what, k.job, k.offset())
	}
}

func (k *keyspace) begin(job quorum.Job) {
	p, w := k.p, k.p.g.w
	k.expect(k.job == nil, "a second job begins")
	k.job = job
	delay := w.UpTo(cmp.Or(p.g.set.jobTime, 10*time.Millisecond))
	switch j := job.(type) {
	case quorum.Load, quorum.LoadFiles:
		k.expect(!k.running, "commands run")
		k.visible, delay = false, w.UpTo(p.g.set.timeout/2)
	case quorum.Lead:
		k.group = j.Group
		p.g.oracle.leadBegins(k, j)
	case quorum.Resign:
		p.g.note(p.m, "resigning")
	case quorum.Depose:
		k.expect(k.fenced, "there was no Fence")
		delay = w.UpTo(100 * time.Millisecond)
	}
	if rest := p.g.calmAt - w.Now(); rest > 0 && w.OneIn(40) {
		delay += min(w.UpTo(3*p.g.set.timeout), rest)
	}
	p.after(delay, k.finish)
}

func (k *keyspace) finish() {
	p := k.p
	if _, resigns := k.job.(quorum.Resign); resigns && k.inScript || p.g.w.Now() < k.heldUntil {
		p.after(10*time.Millisecond, k.finish)
		return
	}
	result := k.work()
	if _, configures := k.job.(quorum.Configure); !configures {
		k.lastJob = k.job
	}
	p.g.w.Logf("%v has done %T at offset %d: %v", p.m, k.job, k.offset(), result.Err)
	p.post(func() {
		k.job = nil
		p.node.Done(result)
	})
}

func (k *keyspace) work() (r quorum.Result) {
	switch j := k.job.(type) {
	case quorum.LoadFiles:
		k.bytes, k.base, k.dirty = slices.Clone(k.p.m.files), len(k.p.m.files), false
	case quorum.Load:
		return k.load()
	case quorum.Follow:
		k.follow(j)
	case quorum.Apply:
		if !j.Continues {
			k.collected = nil
		}
		k.collected = append(k.collected, slices.Concat(j.Effects...)...)
		if !j.Unfinished {
			r.Err, k.collected = k.apply(k.collected), nil
		}
		r.Offset = k.offset()
	case quorum.Configure:
		k.shared = j.Shared
		k.p.g.oracle.configured(k)
	case quorum.Lead:
		k.lead(j)
	case quorum.Resign:
		return k.stop()
	case quorum.Depose:
		k.fenced = false
		if !k.p.g.flaws.keepsHeldOutput {
			k.held = nil
		}
		return k.stop()
	case quorum.Rescue:
		r.Err = k.rescue()
	}
	return r
}

func (k *keyspace) loads() bool {
	_, loads := k.job.(quorum.Load)
	return loads
}

func (k *keyspace) load() quorum.Result {
	snapshot, payload, err := k.p.readSnapshot()
	if !errors.Is(err, wal.ErrNoSpace) { // the server opens the snapshot before it frees the old data
		k.bytes, k.base, k.dirty = payload, len(payload)-int(snapshot.Offset), err != nil
	}
	return quorum.Result{Snapshot: snapshot, Err: err}
}

func (k *keyspace) follow(j quorum.Follow) {
	g := k.p.g
	k.expect(j.Offset == k.offset() && !k.running, "the data are not as the node says")
	switch k.lastJob.(type) {
	case quorum.Resign:
		if len(k.held) > 0 && !g.flaws.keepsHeldOutput {
			g.w.Failf(answersAll, "%v has resigned, and still holds %d replies", k.p.m, len(k.held))
		}
		g.note(k.p.m, "resigned with all answered")
	case quorum.Depose:
		if k.released < k.offset() {
			g.note(k.p.m, "kept writes that were committed later")
		}
	}
	k.recovering = k.recovering && j.Group == k.group
	k.group, k.visible = j.Group, true
	g.oracle.shown(k)
}

func (k *keyspace) apply(units []byte) error {
	g := k.p.g
	k.expect(k.visible, "it does not follow")
	g.reached["applying"]++
	at, poisonAt := 0, -1
	for at < len(units) && units[at] > 0 {
		if g.poison != nil && bytes.HasPrefix(units[at:], g.poison) {
			poisonAt = at
		}
		at += int(units[at])
	}
	k.expect(at == len(units), "the effects are not whole units")
	if k.p.m.flaky && g.w.Now() < g.calmAt && g.w.OneIn(15) {
		k.dirty, k.visible = true, false
		return errEffect
	}
	if poisonAt >= 0 {
		k.bytes, k.dirty, k.visible = append(k.bytes, units[:poisonAt]...), true, false
		return errEffect
	}
	k.bytes = append(k.bytes, units...)
	g.oracle.shown(k)
	return nil
}

func (k *keyspace) lead(j quorum.Lead) {
	wasAlone := k.running
	k.expect(j.Offset == k.offset() || wasAlone && j.Offset < k.offset(), "the data are not as the node says")
	k.term, k.sent, k.released = j.Term, j.Offset, j.Offset
	k.running, k.visible = true, false
	k.unitEnds = slices.DeleteFunc(k.unitEnds, func(end uint64) bool { return !wasAlone || end <= j.Offset })
	k.p.g.note(k.p.m, "leading")
	k.p.after(k.p.g.w.UpTo(latency), k.serve)
	if site := k.p.g.site; site != nil {
		k.shard = site.lead(k)
	}
}

func (k *keyspace) stop() quorum.Result {
	k.running, k.shard = false, nil
	if k.dirty {
		k.p.g.note(k.p.m, "stopped with half a script")
		return quorum.Result{Offset: k.offset(), Err: errDirty}
	}
	return quorum.Result{Offset: k.offset()}
}

func (k *keyspace) rescue() error {
	m := k.p.m
	if k.p.g.w.Now() < m.disk.savingUntil {
		return errSaving
	}
	m.disk.rescued = append([]byte{}, k.bytes...) // not nil, even if it is empty
	return nil
}

func (k *keyspace) fence() {
	k.p.g.note(k.p.m, "fenced")
	k.fenced, k.inScript, k.heldUntil = true, false, 0
	if k.p.g.w.OneIn(4) {
		k.p.after(0, k.serve) // commands run until Depose
	}
}

func (k *keyspace) canReplicate() bool {
	return k.term != 0 && len(k.unitEnds) > 0 && k.p.node.Room(k.term) > 0
}

// replicate passes the feed to the node. An entry that cannot take it all ends with a unit, or else just anywhere.
func (k *keyspace) replicate() {
	for k.canReplicate() {
		end := min(k.sent+uint64(k.p.node.Room(k.term)), k.offset())
		count, _ := slices.BinarySearch(k.unitEnds, end+1)
		if count > 0 && k.p.g.w.OneIn(2) {
			end = k.unitEnds[count-1]
		}
		whole := count > 0 && k.unitEnds[count-1] == end
		if !whole {
			k.p.g.reached["entry that ends within a unit"]++
		}
		effects := k.upTo(end)[k.base+int(k.sent):]
		k.sent, k.unitEnds = end, k.unitEnds[count:]
		k.p.node.Replicate([][]byte{effects[:len(effects)/2], effects[len(effects)/2:]}, whole)
	}
}

func (k *keyspace) release(offset uint64) {
	k.expect(!k.fenced && k.released < offset && offset <= k.sent, "a release is out of order")
	k.released = offset
	k.p.g.oracle.released(k, k.upTo(offset))
	k.sendReplies()
}

func (k *keyspace) sendReplies() {
	for len(k.held) > 0 && k.held[0].barrier <= k.released && !k.fenced {
		r := k.held[0]
		k.held = k.held[1:]
		if r.then != nil {
			r.then()
		} else {
			k.p.g.oracle.answered(k, r)
		}
	}
}
