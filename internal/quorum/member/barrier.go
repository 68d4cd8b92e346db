package member

import (
	"context"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/base/invariant"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/exec/state"
	"sigrun/internal/net/netio"
	"sigrun/internal/repl"
	"sigrun/internal/storage/feed"
	"sigrun/internal/sys/proc"
)

// A leader's data are ahead of what is committed, and anything it sends may reveal them: a reply, a published message,
// an invalidation, the stream to an ordinary replica. Separate checks in all these places would be easy to miss. So
// netio calls guard for all output, and holds that output until the end of the feed is committed. Output that may be
// sent sooner has to opt out; see exec.keyOffsets.
//
// A reply also needs proof that this member was still the leader when the request arrived. A lease is such a proof.
// Without a lease, the reply waits for the commit of an effect appended after the request arrived; see Confirm.
//
// When a leader is deposed, the output that it holds must never leave. That takes two stages, because a step cannot
// wait for the keyspace. In the step, fence gives all further output a barrier that is never released. Later, with all
// partitions locked, depose drops the connections and lifts the fence.

// never is a feed offset that is never committed, so output that waits for it is never sent.
const never = math.MaxUint64

// ping is an effect that changes nothing. Its commit proves that the server was the leader when it was appended.
var ping = []byte("*1\r\n$4\r\nPING\r\n")

// The modes of a barrier.
const (
	following int32 = iota // the feed holds only what is committed
	leading
	resigned // the feed no longer grows, and its tail is being committed
)

// barrier holds back output until the writes that it may reveal are committed. It implements exec.QuorumGroup, and is
// safe for concurrent use. Its offsets are feed offsets.
type barrier struct {
	config     *config.Store
	clock      clock.Clock
	feed       *feed.Feed
	durability *exec.Durability
	local      *exec.LocalChanges
	state      *state.State
	net        *netio.Server
	grown      event.Wakeup // wakes the goroutine that proposes
	tryStep    func()       // proposes inline, unless a step of the node is running
	stepDown   func(reason string)

	maxUncommitted uint64 // writes wait while the feed has this many bytes that are not committed
	groupCommit    groupCommit

	mu   sync.Mutex   // keeps a ping out of the feed once the mode is no longer leading
	mode atomic.Int32 // changes with all partitions locked

	shift         atomic.Uint64 // the group's offset minus the feed's, modulo 2^64
	proposed      atomic.Uint64 // the feed offset up to which effects have been proposed
	lease         atomic.Int64  // when the leader's lease expires, as a proc.Uptime
	fenced        atomic.Bool   // leadership is lost, but the clients are still connected
	hidden        atomic.Bool   // the data may hold what is not committed, although the mode is following
	invalidations atomic.Uint64 // counts how often fenced or hidden was set; see awaitCommit
	stopping      atomic.Bool   // the server is shutting down

	changed event.Signal // fires when the released offset, mode, doubts or stopping has changed
}

// install puts b in charge of all output. The caller has locked all partitions.
func (b *barrier) install() {
	b.net.SetGuard(b.guard)
	b.durability.SetGroup(b)
	b.state.Changed() // a shutdown and a paused stream wait only while there is no group
}

// guard returns the feed offset that must be committed before output that may reveal any data is sent.
func (b *barrier) guard() uint64 {
	switch {
	case b.fenced.Load():
		return never
	case b.mode.Load() == following:
		return 0
	}
	b.Grown()
	return b.feed.End()
}

// Grown implements exec.QuorumGroup.
func (b *barrier) Grown() {
	if b.proposalDue() {
		b.grown.Raise()
	}
}

// Appended implements exec.QuorumGroup. It makes the very next write wait, because all writes until the next proposal
// become one unit, which each follower has to hold in memory several times. The driver's next step after a commit lets
// writes go on.
func (b *barrier) Appended() {
	if b.commitsBehind() {
		b.state.Set(state.Throttled, true)
		// The last commit may have come since the check. Without another step, writes would wait for a heartbeat.
		b.grown.Raise()
	}
}

func (b *barrier) commitsBehind() bool { return b.uncommitted() >= b.maxUncommitted }

func (b *barrier) proposalDue() bool {
	return b.mode.Load() != following && !b.shouldWait(b.feed.End()-b.proposed.Load())
}

// shouldWait reports whether size bytes of pending effects should wait for more before they are proposed.
func (b *barrier) shouldWait(size uint64) bool {
	return size == 0 || b.groupCommit.holds(size, clock.Real.Mono)
}

// Committed implements exec.QuorumGroup.
func (b *barrier) Committed() uint64 {
	if b.mode.Load() == following {
		return b.feed.End()
	}
	return b.net.Released()
}

// IsLocal implements exec.QuorumGroup.
func (b *barrier) IsLocal(c *command.Ctx) bool { return !Public(exec.SessionOf(c)) }

// StepDown implements exec.QuorumGroup.
func (b *barrier) StepDown(reason string) { b.stepDown(reason) }

func (b *barrier) uncommitted() uint64 {
	committed := b.Committed() // read first, or it could exceed the end that is read below
	return b.feed.End() - committed
}

// Leased implements exec.QuorumGroup. A follower needs no lease, because its reads are allowed to be stale.
func (b *barrier) Leased() bool {
	switch {
	case b.fenced.Load():
		return false
	case b.mode.Load() == following:
		return true
	}
	return b.config.Bool(config.QuorumLease) && int64(proc.Uptime()) < b.lease.Load()
}

func (b *barrier) dropLease() { b.lease.Store(0) }

// Confirm implements exec.QuorumGroup. Without a lease, leadership is proved by committing any effect after the offset
// since, including the ping of a resigning leader. If there is no such effect, a leader appends a ping.
func (b *barrier) Confirm(since uint64) uint64 {
	defer b.proposeNow()
	if b.Leased() {
		return 0
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.fenced.Load() {
		return never
	}
	if b.mode.Load() == leading && b.feed.End() <= since {
		b.feed.AppendControl(ping)
	}
	if b.mode.Load() == following {
		return 0
	}
	return b.feed.End()
}

// endProposal returns the feed offset at which the next proposal ends. A proposal must not end inside a command or
// transaction, and the only such boundary that the feed knows is its current end.
//
// With repl-timestamps, each proposal ends with a timestamp. So no write commits without its time, and a restore to a
// time during an outage has the last writes of the failed leader.
func (b *barrier) endProposal() uint64 {
	if !b.config.Bool(config.ReplTimestamps) {
		return b.feed.End()
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.mode.Load() != leading {
		return b.feed.End()
	}
	return b.feed.AppendControlFunc(b.timestamp)
}

func (b *barrier) timestamp() []byte { return []byte(repl.Timestamp(int64(clock.Millis(b.clock)))) }

// maxInline is the most bytes of effects that an event loop proposes itself, which saves waking a goroutine.
const maxInline = 32 << 10

func (b *barrier) proposeNow() {
	if b.proposalDue() && b.feed.End()-b.proposed.Load() <= maxInline {
		b.tryStep()
	}
}

// fence holds back all further output, and aborts scripts. An event loop calls guard after releasing its worker lock,
// so the fence has to stay until depose has revoked the connections.
func (b *barrier) fence() {
	b.fenced.Store(true)
	b.invalidations.Add(1)
	b.changed.Fire()
	b.state.FenceScripts(true)
}

// lead makes output wait for commits. The caller has locked all partitions.
func (b *barrier) lead() {
	b.release(b.feed.End())
	b.setMode(leading)
}

// resign appends this leader's final ping to the feed, and allows no further ones. The caller has locked all
// partitions.
func (b *barrier) resign() {
	invariant.Assert(b.mode.Load() == leading, "member: a resignation without a leadership")
	b.mu.Lock()
	defer b.mu.Unlock()
	b.feed.AppendControl(ping)
	if b.config.Bool(config.ReplTimestamps) { // the last proposal cannot add its own
		b.feed.AppendControlFunc(b.timestamp)
	}
	b.mode.Store(resigned)
}

// depose drops all connections with their held output, and only then lifts the fence. Held output waits for a plain
// offset, so a later release would otherwise send it. The caller has locked all partitions.
func (b *barrier) depose() {
	invariant.Assert(b.fenced.Load(), "member: a deposed leader's output was not fenced")
	b.setMode(following)
	b.net.Revoke()
	b.release(b.feed.End()) // or reads of the last keys written would wait for a commit for ever
	b.fenced.Store(false)
	b.state.FenceScripts(false)
}

// release unblocks the output and the goroutines that wait for the feed to be committed up to offset.
func (b *barrier) release(offset uint64) {
	b.net.Release(offset)
	b.changed.Fire()
}

func (b *barrier) setStopping() {
	b.stopping.Store(true)
	b.changed.Fire()
}

func (b *barrier) setMode(mode int32) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.mode.Store(mode)
	b.changed.Fire()
}

// setHidden records whether the keyspace may contain uncommitted writes. Setting it fails the waits of awaitCommit.
func (b *barrier) setHidden(hidden bool) {
	b.hidden.Store(hidden)
	if hidden {
		b.invalidations.Add(1)
		b.changed.Fire()
	}
}

// end returns the end of the feed as an offset in the group's log.
func (b *barrier) end() uint64 { return b.feed.End() + b.shift.Load() }

// setEnd maps the current end of the feed to offset in the group's log. Nothing may be appended meanwhile.
func (b *barrier) setEnd(offset uint64) { b.shift.Store(offset - b.feed.End()) }

// lastCommitWait limits the total time that a save or MIGRATE waits for its commit, if the server is shutting down. A
// leader whose followers have hung disks commits nothing, and yet stays the leader for many election timeouts.
const lastCommitWait = 5 * time.Second

// awaitCommit returns a function that waits until the current data are committed. The function returns false if they
// may never be committed, or if its context ends first.
func (b *barrier) awaitCommit() (wait func(context.Context) bool) {
	doubts, end := b.invalidations.Load(), b.feed.End()
	sound := !b.fenced.Load() && !b.hidden.Load() && !b.local.Changed()
	return func(ctx context.Context) bool {
		b.Grown()
		if !sound {
			return false
		}
		decided := func() bool { return b.Committed() >= end || b.invalidations.Load() != doubts }
		duringShutdown, cancel := context.WithTimeout(ctx, lastCommitWait)
		defer cancel()
		b.changed.WaitFor(ctx, func() bool { return decided() || b.stopping.Load() })
		// doubts is read last, because a deposed leader reports its whole feed as committed.
		return b.changed.WaitFor(duringShutdown, decided) && b.invalidations.Load() == doubts
	}
}
