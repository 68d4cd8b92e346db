// Package follow is the archiver. It reads the replication stream of one shard, and stores it in segments.
//
// One goroutine reads and cuts the stream (cutter.go), and another one stores the segments (queue.go). The archiver
// neither finds its shard nor takes backups. Its Owner does both.
package follow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/replstream"
	"sigrun/internal/tools/shared/report"
)

const (
	reconnectDelay = 250 * time.Millisecond
	// silenceLimit is how long a server may send nothing, although a timestamp is due each second. It is short, because
	// a new connection costs nothing, while the backlog of a new leader may soon be overrun.
	silenceLimit = 5 * time.Second
	// timestampLimit is how long a stream may go on without a timestamp before the user is warned.
	timestampLimit = 30 * time.Second
	// stopLimit is how long a stop waits for the timestamp that covers all writes before it.
	stopLimit = 3 * time.Second
	// removedLimit is how long the group of a removed shard may be out of reach before it counts as shut down.
	removedLimit = time.Minute
)

// Owner tells an archiver where its shard is, and learns what the archiver has seen. No method may block.
type Owner interface {
	// Seeds returns the addresses that may lead to the shard, the most likely first. Each has Alone set.
	Seeds() []deployment.Seed
	// Identify returns an error unless the server that has answered at a seed is the shard.
	Identify(seed deployment.Seed, server *deployment.Primary) error
	// Connected reports a new connection, whose stream begins at start. from is the position that the server has
	// continued, which may be of an earlier history. It is zero if a new stream has begun instead.
	Connected(seed deployment.Seed, from, start replstream.Position)
	// Unreachable reports that all seeds have failed. The archiver tries again.
	Unreachable(err error)
	// Recorded reports a record in the stream, which may add or remove shards. The bytes are valid during the call.
	Recorded(record []byte)
	// HasBase reports whether the store has a backup that leads to the present stream.
	HasBase() bool
	// IsRemoved reports whether the shard has left its cluster. The archiver then stores the rest of the stream, if it
	// can still reach the group, and ends.
	IsRemoved() bool
}

// Archiver stores the stream of one shard. Set its exported fields, and call Run once.
type Archiver struct {
	Owner       Owner
	Shard       int // shard number
	Store       archive.Store
	Name        string        // the source's name in the store
	SegmentTime time.Duration // interval between segments
	StopTimeout time.Duration // how long the last segments may wait for the store
	Out         report.Printer
	// Position reads a snapshot to its end, and returns its position.
	Position func(file io.Reader) (replstream.Position, error)

	cutter     cutter
	restorable int64      // see Restorable
	lastHeard  clock.Mono // when the last connection ended
}

// Resume makes the archiver continue a period, if the server still has the stream from its end on.
func (a *Archiver) Resume(ctx context.Context, p archive.Period) error {
	if p.Stream == nil {
		a.beginStream(p.End)
		return nil
	}
	end, err := p.Stream.Last().ReadEnd(ctx)
	if err == nil {
		a.cutter.begin(p.Stream, end)
		a.restorable = p.Reach()
	}
	return err
}

func (a *Archiver) beginStream(start replstream.Position) {
	a.cutter.begin(archive.NewStream(a.Store, a.Name, a.Shard, a.Out.Clock.Wall().Time()), start)
}

// Restorable returns the time up to which the shard can be restored from the store, in milliseconds since the epoch,
// or 0. Call it after Run.
func (a *Archiver) Restorable() int64 { return a.restorable }

// Run archives until ctx ends or the shard is removed, and then stores the rest. It fails only if the store does not
// take that rest.
func (a *Archiver) Run(ctx context.Context) error {
	a.cutter.queue = startQueue(a, archive.Head{End: a.cutter.start, Time: a.restorable})
	a.cutter.recorded = a.Owner.Recorded
	a.lastHeard = clock.Real.Mono()
	for ctx.Err() == nil {
		if isDone := a.followOnce(ctx); isDone {
			break
		}
		clock.SleepContext(ctx, reconnectDelay)
	}
	err := a.cutter.queue.close(a.StopTimeout)
	a.noteStored()
	return err
}

// followOnce connects, and reads for as long as the connection lasts.
func (a *Archiver) followOnce(ctx context.Context) (isDone bool) {
	if a.cutter.queue.bytes.Load() > queueLimit/2 {
		return false
	}
	feed, err := a.connectToAny(ctx)
	if err != nil {
		mayHaveMore := a.cutter.stream != nil && clock.Real.Mono().Sub(a.lastHeard) < removedLimit
		if ctx.Err() != nil || a.Owner.IsRemoved() && !mayHaveMore {
			return true
		}
		if q := a.cutter.queue; q.bytes.Load() == 0 {
			q.markLost(ctx)
		}
		a.Owner.Unreachable(err)
		return false
	}
	err = a.read(ctx, feed)
	feed.Close()
	a.lastHeard = clock.Real.Mono()
	a.cutter.cut()
	if err != nil {
		a.Out.Warn("%v", err)
	}
	return err == nil
}

// connectToAny tries each seed once. A server that is not the shard may name further seeds.
func (a *Archiver) connectToAny(ctx context.Context) (*remote.Feed, error) {
	var failures error
	tried := map[string]bool{}
	for {
		seeds := slices.DeleteFunc(a.Owner.Seeds(), func(seed deployment.Seed) bool { return tried[seed.Addr] })
		if len(seeds) == 0 {
			return nil, failures
		}
		tried[seeds[0].Addr] = true
		feed, err := a.connect(ctx, seeds[0])
		if err == nil {
			return feed, nil
		}
		failures = errors.Join(failures, err)
	}
}

func (a *Archiver) connect(ctx context.Context, seed deployment.Seed) (*remote.Feed, error) {
	seed.Timeout = min(seed.Timeout, silenceLimit)
	server, err := seed.FindAlone(ctx)
	if err != nil {
		return nil, err
	}
	feed, err := a.openFeed(ctx, seed, server)
	if err != nil {
		server.Close()
	}
	return feed, err
}

// openFeed turns the connection to a server into a feed, if that server has the shard's stream.
func (a *Archiver) openFeed(
	ctx context.Context, seed deployment.Seed, server *deployment.Primary,
) (*remote.Feed, error) {
	from := a.cutter.start
	if err := checkKind(server); err != nil {
		return nil, err
	}
	// A group that has been removed is no longer the shard, but it still has the end of the shard's stream.
	mismatch := a.Owner.Identify(seed, server)
	hasSameHistory := from.ID != "" && server.Info["master_replid"] == from.ID
	if mismatch != nil && !hasSameHistory {
		return nil, mismatch
	}
	var start replstream.Position
	feed, err := server.Conn.Follow(ctx, from.ID, from.Offset, func(file io.Reader) (err error) {
		start, err = a.Position(file)
		return cmp.Or(err, mismatch)
	})
	if err != nil {
		return nil, err
	}

	if feed.Continued {
		a.cutter.resume(feed.ID)
	} else {
		if from.ID != "" {
			a.Out.Warn("%s cannot continue from %v, so the archive has a gap until the next backup; "+
				"if no restart or failover has caused that, raise repl-backlog-size, or in a quorum group "+
				"auto-aof-rewrite-min-size", server.Conn.Addr, from)
		}
		from = replstream.Position{}
		start.Offset = feed.Offset() // in a group, a ping may lie between the snapshot and the stream
		a.beginStream(start)
	}
	a.Out.Say("Following %s from %v.", server.Conn.Addr, a.cutter.start)
	a.Owner.Connected(seed, from, a.cutter.start)
	return feed, nil
}

func checkKind(s *deployment.Primary) error {
	switch {
	case s.Info.InCluster() && !s.Info.InGroup():
		return errors.New("--follow works only with a cluster whose shards are quorum groups; take backups with " +
			"--every instead")
	case !s.Info.IsSigrun():
		return fmt.Errorf("--follow needs Sigrun, and %s is another server; take backups with --every instead",
			s.Conn.Addr)
	}
	return nil
}

// noteStored updates restorable, and returns the offset up to which the store has the stream.
func (a *Archiver) noteStored() (offset int64) {
	head := a.cutter.queue.stored()
	if a.Owner.HasBase() { // segments without a base restore nothing
		a.restorable = max(a.restorable, head.Time)
	}
	return head.End.Offset
}

// errQueueFull ends a connection. A server keeps in its memory what an archiver does not read.
var errQueueFull = errors.New("too many segments wait for the store; disconnecting until it has taken them")

// read cuts the feed into segments until it fails, or until it has all writes from before the end of ctx or the
// removal of the shard.
func (a *Archiver) read(ctx context.Context, feed *remote.Feed) error {
	c := &a.cutter
	began := clock.Real.Mono()
	heard, stamped, lastCut := began, began, began
	var stopped clock.Mono
	var stopTime int64 // when stopping began, by our clock and by the server's
	for {
		storedOffset := a.noteStored()
		feed.SetStored(storedOffset, a.restorable)
		before := c.time
		n, err := c.fill(feed)
		now := clock.Real.Mono()
		if n > 0 {
			heard = now
		}
		if c.time != before {
			stamped = now
		}
		if isEnding := ctx.Err() != nil || a.Owner.IsRemoved(); isEnding && stopped == 0 {
			stopped, stopTime = now, feed.Now()
		}
		if now.Sub(stamped) > timestampLimit {
			stamped = now
			a.Out.Warn("the stream has no timestamps; set repl-timestamps yes on the primary")
		}
		if c.size() >= archive.SegmentSize || now.Sub(lastCut) >= a.SegmentTime {
			lastCut = now
			c.cut()
		}

		switch {
		case err != nil:
			return err
		case stopped != 0 && c.time > stopTime:
			return nil
		case stopped != 0 && ctx.Err() != nil && now.Sub(stopped) > stopLimit:
			return nil
		case now.Sub(heard) > silenceLimit:
			return fmt.Errorf("the server has sent nothing for %v", silenceLimit)
		case c.queue.bytes.Load() > queueLimit:
			return errQueueFull
		}
	}
}
