// Package follow is the archiver. It reads the replication stream of one shard, and stores it in segments.
//
// One goroutine reads and cuts the stream (cutter.go), and another one stores the segments (queue.go). The archiver
// takes no backups itself. It asks for one whenever its stream may lack a base.
package follow

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/backup/report"
	"sigrun/internal/tools/backup/shards"
	"sigrun/internal/tools/backup/store"
	"sigrun/internal/tools/migrate/remote"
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
)

// Archiver stores the stream of one shard. Set its exported fields, and call Run once.
type Archiver struct {
	Source      shards.Seed // it stands Alone
	Shard       int         // the shards.Shard.Number of the source
	Store       store.Store
	Name        string        // of the source in the store
	SegmentTime time.Duration // between two segments
	Out         report.Printer
	// Position reads a snapshot to its end, and returns its position.
	Position func(file io.Reader) (archive.Position, error)
	// Joined is called with each new connection, and must not block. from is the position that the server has
	// continued as the history id. It is zero if a new stream has begun instead.
	Joined func(from archive.Position, id string)
	// Recorded is called when the shard's record changes, which may add or remove shards. It must not block.
	Recorded func()

	cutter  cutter
	members []shards.Seed // of a quorum group, to try in turn

	mu      sync.Mutex
	current shards.Seed
}

// Resume makes the archiver continue a stream, if the server's backlog still reaches its end.
func (a *Archiver) Resume(ctx context.Context, s *archive.Stream) error {
	end, err := s.Last().Entries(ctx, func(*archive.Entry) error { return nil })
	if err == nil {
		a.cutter.begin(s, end)
	}
	return err
}

// Current returns the address that has last led to the shard. Any goroutine may call it after Joined.
func (a *Archiver) Current() shards.Seed {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.current
}

// Run archives until ctx ends, and then stores the rest. It fails only if it cannot do that, or if its first
// connection fails, which is most likely a mistake in the options.
func (a *Archiver) Run(ctx context.Context) error {
	feed, err := a.connect(ctx, a.Source)
	if err != nil {
		return err
	}
	a.cutter.queue, a.cutter.recorded = startQueue(a.Out), a.Recorded
	for feed != nil {
		err := a.read(ctx, feed)
		feed.Close()
		a.cutter.cut()
		if ctx.Err() != nil {
			break
		}
		a.Out.Warn("%v", err)
		feed = a.reconnect(ctx)
	}
	return a.cutter.queue.close(a.Source.Timeout)
}

// reconnect tries the source and the members of its group in turn. It returns nil when ctx ends.
func (a *Archiver) reconnect(ctx context.Context) *remote.Feed {
	var warned []string
	for i := 0; clock.SleepContext(ctx, reconnectDelay); i++ {
		if a.cutter.queue.size() > queueLimit/2 {
			continue
		}
		seeds := append([]shards.Seed{a.Source}, a.members...)
		seed := seeds[i%len(seeds)]
		seed.Timeout = min(seed.Timeout, silenceLimit)
		feed, err := a.connect(ctx, seed)
		if err == nil {
			return feed
		}
		isNews := ctx.Err() == nil && !slices.Contains(warned, seed.Addr)
		if isNews {
			warned = append(warned, seed.Addr)
			a.Out.Warn("%v; trying again", err)
		}
	}
	return nil
}

func (a *Archiver) connect(ctx context.Context, seed shards.Seed) (*remote.Feed, error) {
	set, err := seed.Find(ctx)
	if err != nil {
		return nil, err
	}
	set.Close()
	shard := set[0]
	if err := a.admit(shard); err != nil {
		return nil, err
	}
	var start archive.Position
	from := a.cutter.start
	feed, err := shard.Conn.Follow(ctx, from.ID, from.Offset, func(file io.Reader) (err error) {
		start, err = a.Position(file)
		return err
	})
	if err != nil {
		return nil, err
	}

	a.members = a.Source.Members(shard)
	a.mu.Lock()
	a.current = seed
	a.current.Timeout = a.Source.Timeout
	a.mu.Unlock()
	if feed.Continued {
		a.cutter.resume(feed.ID)
	} else {
		if from.ID != "" {
			a.Out.Warn("%s cannot continue from %v, so the archive has a gap until the next backup; "+
				"if no restart or failover has caused that, raise repl-backlog-size", shard.Conn.Addr, from)
		}
		from = archive.Position{}
		a.cutter.begin(archive.NewStream(a.Store, a.Name, time.UnixMicro(a.Out.Clock.Wall())), start)
	}
	a.Out.Say("Following %s from %v.", shard.Conn.Addr, a.cutter.start)
	a.Joined(from, feed.ID)
	return feed, nil
}

func (a *Archiver) admit(s *shards.Shard) error {
	switch {
	case s.Slots != nil:
		return errors.New("--follow works only with a cluster whose shards are quorum groups; take backups with " +
			"--every instead")
	case s.Number() != a.Shard:
		return fmt.Errorf("%s is not shard %d of a cluster; see its INFO shards", s.Conn.Addr, a.Shard)
	case !s.IsSigrun():
		return fmt.Errorf("--follow needs Sigrun, and %s is another server; take backups with --every instead",
			s.Conn.Addr)
	}
	return nil
}

// errQueueFull ends a connection. A server keeps in its memory what an archiver does not read.
var errQueueFull = errors.New("too many segments wait for the store; disconnecting until it has taken them")

// read cuts the feed into segments until it fails, or until it has all writes from before the end of ctx.
func (a *Archiver) read(ctx context.Context, feed *remote.Feed) error {
	c := &a.cutter
	began := clock.Real.Mono()
	heard, stamped, lastCut := began, began, began
	var stopped, stopTime int64 // on our clock and on the server's
	for {
		before := c.time
		n, err := c.fill(feed)
		now := clock.Real.Mono()
		if n > 0 {
			heard = now
		}
		if c.time != before {
			stamped = now
		}
		if stopped == 0 && ctx.Err() != nil {
			stopped, stopTime = now, feed.Now()
		}
		if now-stamped > int64(timestampLimit) {
			stamped = now
			a.Out.Warn("the stream has no timestamps; set repl-timestamps yes on the primary")
		}
		if c.size() >= archive.SegmentSize || now-lastCut >= int64(a.SegmentTime) {
			lastCut = now
			c.cut()
		}

		switch {
		case err != nil:
			return err
		case stopped != 0 && (c.time > stopTime || now-stopped > int64(stopLimit)):
			return nil
		case now-heard > int64(silenceLimit):
			return fmt.Errorf("the server has sent nothing for %v", silenceLimit)
		case c.queue.size() > queueLimit:
			return errQueueFull
		}
	}
}
