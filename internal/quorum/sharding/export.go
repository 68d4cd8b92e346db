package sharding

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/invariant"
	"sigrun/internal/cluster/slots"
	"sigrun/internal/exec"
	"sigrun/internal/net/client"
	"sigrun/internal/net/resp"
	"sigrun/internal/persist"
	"sigrun/internal/quorum/shards"
	"sigrun/internal/sys/proc"
)

// A slot move is streamed as ordinary commands between these stages of QUORUM IMPORT. The target replies only to the
// stages, each time after its commit, and to the first command that fails. The reply to a stage is the target's Unix
// time in milliseconds, 1 if it has search indexes or else 0, and its free capacity in bytes. A capacity of 0 means no
// limit.
const (
	stageBegin = "BEGIN" // takes the encoded move as its argument
	stageSync  = "SYNC"
	stageEnd   = "END"
)

const (
	// streamTimeouts is how long a target may make no progress, in multiples of quorum-timeout, except while the slots
	// are paused for the handover.
	streamTimeouts = 10
	// maxClockError is how far the clocks of source and target may differ. An expired key must not reappear at the
	// target.
	maxClockError = time.Second
	// maxHandoverBacklog is the backlog of effects, in bytes, that is small enough to stop catching up and begin the
	// handover.
	maxHandoverBacklog = 64 << 10
	// maxWrite is the largest socket write, in bytes. Each write has to finish within streamTimeouts.
	maxWrite = 1 << 20
)

// exporter sends the slots of one move. All its work is on one goroutine, but for the reading of replies.
type exporter struct {
	t      *leadership
	move   shards.Move
	ctx    context.Context
	cancel context.CancelCauseFunc

	conn    *client.Conn
	replies chan client.Reply
	stream  *slots.Stream // nil before the snapshot
	pending []byte        // effects on the slots that have yet to be sent

	targetHasIndexes bool
	targetRoom       int64  // the target's free bytes before the move; 0 for no limit
	largestSlot      string // describes the largest slot of the move, if checkRoom has measured it
}

// followExport starts or cancels the exporter to match the state machine's current move.
func (t *leadership) followExport() {
	move := t.machine.Exporting()
	if x := t.exporter; x != nil && (move == nil || move.Number != x.move.Number) {
		x.cancel(nil)
		t.exporter = nil
	}
	if move != nil && t.exporter == nil {
		invariant.Assert(move.Slots.Without(t.s.Current().Served()).Empty(), "sharding: an export of foreign slots")
		x := &exporter{t: t, move: *move, replies: make(chan client.Reply, 1)}
		x.ctx, x.cancel = context.WithCancelCause(t.ctx)
		t.exporter = x
		t.start(x.run)
	}
}

func (x *exporter) run() {
	var err error
	for _, stage := range []func() error{x.connect, x.checkRoom, x.sendSnapshot, x.catchUp, x.handOver} {
		if err = stage(); err != nil {
			break
		}
	}
	x.stream.Close()
	if err != nil {
		x.cancel(err) // unless the target has given the true reason first
		reason := context.Cause(x.ctx).Error()
		if strings.Contains(reason, "OOM ") {
			reason = strings.TrimSuffix(reason, ".") + x.largestSlot
		}
		// If the leadership is over, the next leader cancels the move.
		_ = x.t.event(func(m *shards.Machine) { m.ExportFailed(x.move.Number, reason) })
	}
}

// connect has the target accept the move.
func (x *exporter) connect() (err error) {
	s := x.t.s
	if x.conn, err = s.dialShard(x.ctx, x.move.Target); err != nil {
		return fmt.Errorf("cannot reach the target: %w", err)
	}
	x.t.start(x.readReplies)
	reply, err := x.sendStage(stageBegin, string(x.move.Encode()))
	x.targetHasIndexes, x.targetRoom = reply.At(1).Int() == 1, reply.At(2).Int()
	return err
}

// checkRoom fails before the first key is sent if the slots would not fit. Both shards may have grown since the plan,
// and an attempt would make the target evict keys or refuse its own clients' writes.
func (x *exporter) checkRoom() error {
	target := x.t.s.Current().Map.Shard(x.move.Target)
	if x.targetRoom == 0 || target == nil {
		return nil
	}
	sizes, err := x.t.s.measure(x.ctx, &x.move.Slots)
	if err != nil {
		return err
	}
	needed, largest := sizes.Sum()
	if needed > x.targetRoom {
		return &shards.Shortage{
			Target: target, Needed: needed, Room: x.targetRoom, Largest: largest, LargestBytes: sizes.Slots[largest],
		}
	}
	if needed > 0 {
		x.largestSlot = fmt.Sprintf(" (slot %d has %s)", largest, shards.FormatBytes(sizes.Slots[largest]))
	}
	return nil
}

// checkClock returns an error if the target's time is more than maxClockError outside the range from before to after,
// which are our times of the request and the reply.
func checkClock(before, target, after clock.UnixMilli) error {
	if limit := maxClockError.Milliseconds(); target < before.AddMillis(-limit) || target > after.AddMillis(limit) {
		return errors.New("the clocks of the two leaders differ by more than a second. Synchronize them")
	}
	return nil
}

func (x *exporter) readReplies() {
	for {
		reply, err := x.conn.Receive()
		switch {
		case err != nil:
			x.cancel(fmt.Errorf("the connection to the target has ended: %w", err))
			return
		case reply.Err != nil:
			x.cancel(fmt.Errorf("the target refuses: %w", reply.Err))
			return
		}
		select {
		case x.replies <- reply:
		case <-x.ctx.Done():
			return
		}
	}
}

// sendStage sends the pending effects and then QUORUM IMPORT with words as arguments. It returns the target's reply.
func (x *exporter) sendStage(words ...string) (client.Reply, error) {
	stream := resp.AppendCommand(x.pending, append([]string{"QUORUM", "IMPORT"}, words...)...)
	x.pending = nil
	before := clock.Millis(x.t.s.Clock)
	if err := x.send(stream); err != nil {
		return client.Reply{}, err
	}
	timer := clock.NewTimer(streamTimeouts * x.t.s.timeout)
	defer timer.Stop()
	select {
	case reply := <-x.replies:
		return reply, checkClock(before, clock.UnixMilli(reply.At(0).Int()), clock.Millis(x.t.s.Clock))
	case <-timer.C:
		return client.Reply{}, errors.New("the target does not answer")
	case <-x.ctx.Done():
		return client.Reply{}, x.ctx.Err()
	}
}

func (x *exporter) send(stream []byte) error {
	s := x.t.s
	for piece := range slices.Chunk(stream, maxWrite) {
		_ = x.conn.Socket.SetWriteDeadline(clock.Deadline(streamTimeouts * s.timeout)) // the write reports any error
		if _, err := x.conn.Socket.Write(piece); err != nil {
			return fmt.Errorf("the target takes no keys: %w", err)
		}
		s.counts.sentBytes.Add(int64(len(piece)))
	}
	return nil
}

// sendSnapshot sends the keys as they are at one instant. It waits for a running snapshot first.
func (x *exporter) sendSnapshot() error {
	var definitions []byte
	err := x.t.s.Persist.RetryWhileBusy(x.ctx, func() error {
		err := x.t.whileLeading(func(w *exec.World) { definitions = x.startStream(w) })
		if err == nil && x.stream == nil {
			return persist.ErrBusy
		}
		return err
	})
	if err != nil {
		return err
	}
	err = x.send(definitions)
	if err != nil {
		x.stream.Snapshot.Cancel()
	}
	return cmp.Or(err, x.stream.Snapshot.StreamSlots(x))
}

// startStream sets x.stream, unless no snapshot can start now. It returns the functions and indexes for a target
// without slots.
func (x *exporter) startStream(w *exec.World) (definitions []byte) {
	invariant.Assert(x.stream == nil, "sharding: a second snapshot for one move")
	s := x.t.s
	options := slots.StreamOptions{Persist: s.Persist, Table: s.Table, Slots: &x.move.Slots, Strict: true}
	stream, err := slots.NewStream(w, options)
	if err != nil {
		return nil
	}
	x.stream = stream
	if target := s.Current().Map.Shard(x.move.Target); target == nil || !target.Slots.Empty() {
		return nil
	}
	return x.definitions()
}

// definitions returns the commands that replace the target's functions and indexes by the source's. A shard without
// slots misses changes, so those that it has kept from earlier may be outdated.
func (x *exporter) definitions() (commands []byte) {
	p := x.t.s.Persist
	if x.targetHasIndexes { // a needless FLUSHALL in the target's log would alarm an operator
		commands = resp.AppendCommand(commands, "FLUSHALL")
	}
	commands = resp.AppendCommand(commands, "FUNCTION", "FLUSH")
	for _, code := range p.Libraries.Sources() {
		commands = resp.AppendCommand(commands, "FUNCTION", "LOAD", "REPLACE", string(code))
	}
	return append(commands, p.Modules.Commands()...)
}

// Write sends a piece of the snapshot. It also drains the feed, which would otherwise retain all effects meanwhile.
func (x *exporter) Write(p []byte) (int, error) {
	if err := x.collect(); err != nil {
		return 0, err
	}
	return len(p), x.send(p)
}

// collect adds the feed's new effects on the slots to the pending ones.
func (x *exporter) collect() error {
	effects, err := x.stream.Effects(int64(len(x.pending)))
	x.pending = append(x.pending, effects...)
	return err
}

// catchUp sends effects until the target has committed nearly all, or gets no closer. That shortens the pause of the
// slots during the handover.
func (x *exporter) catchUp() error {
	for {
		sent := len(x.pending)
		if _, err := x.sendStage(stageSync); err != nil {
			return err
		}
		if err := x.collect(); err != nil {
			return err
		}
		rest := len(x.pending)
		getsNoCloser := sent > 0 && rest >= sent
		if rest <= maxHandoverBacklog || getsNoCloser {
			return nil
		}
	}
}

// handOver pauses the slots, sends the last effects, and lets the state machine decide whether to release the slots.
func (x *exporter) handOver() error {
	t, number, began := x.t, x.move.Number, proc.Uptime()
	if err := t.event(func(m *shards.Machine) { m.CaughtUp(number) }); err != nil {
		return err
	}
	if err := x.collect(); err != nil {
		return err
	}
	if _, err := x.sendStage(stageEnd); err != nil {
		return err
	}
	return t.event(func(m *shards.Machine) {
		hasEffects := x.collect() != nil || len(x.pending) > 0
		changed := hasEffects || t.s.routing.router.IsSending(&x.move.Slots) // a running MIGRATE cannot be redirected
		m.TargetReady(number, changed)
		t.s.counts.lastHold.Store(int64(proc.Uptime() - began))
	})
}
