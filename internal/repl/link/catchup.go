package link

import (
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/config"
	"sigrun/internal/repl/spool"
	"sigrun/internal/sys/logs"
)

// spillPeriod is how often the feed is moved to disk while a replica cannot take it.
const spillPeriod = 5 * time.Millisecond

// unsentStream is the part of the stream that a replica has yet to read, oldest first: the spool,
// then one chunk that the spool had no room for, then the feed.
type unsentStream struct {
	stream   *stream
	spool    *spool.Spool
	reader   *spool.Reader
	overflow []byte
	ticker   *time.Ticker
	warned   bool
}

func (s *stream) startCatchUp() {
	s.spilling.Store(true)
	s.peer.d.running.Go(s.catchUp)
}

// catchUpBytes is the size of the buffers of one catchUp.
const catchUpBytes = 2 * spool.ChunkSize

// awaitTurnToCatchUp counts p in downstream.catchingUp once it has its turn, or its connection has ended. Each replica
// that catches up has buffers, a file, and a thread while it waits for the disk. Hundreds of them would use up the room
// faster than the governor can act, whereas those that wait share the feed.
func (p *replicaConn) awaitTurnToCatchUp() {
	all := &p.d.down.catchingUp
	for {
		if bytes := all.Add(catchUpBytes); bytes <= p.d.Limiter.Batch(bytes) || p.ctx.Err() != nil {
			return
		}
		all.Add(-catchUpBytes)
		clock.Sleep(spillPeriod)
	}
}

// catchUp serves the replica until its loop can take over.
func (s *stream) catchUp() {
	defer s.peer.d.down.catchingUp.Add(-catchUpBytes)
	s.peer.awaitTurnToCatchUp()
	both := s.peer.borrow(catchUpBytes / spool.ChunkSize)
	if both == nil {
		return
	}
	defer s.peer.giveBack(both)
	queue, reader := spool.OnDisk(&s.peer.d.disk) // in memory, the feed has one copy for all replicas
	b := &unsentStream{stream: s, spool: queue, reader: reader, ticker: clock.NewTicker(spillPeriod)}
	defer b.reader.Close()
	defer b.ticker.Stop()
	buf := both[:spool.ChunkSize]
	b.overflow = both[spool.ChunkSize:][:0]

	var mayContinue <-chan struct{} = s.start
	for b.spillUntil(mayContinue) {
		n, err := b.next(buf)
		for n == 0 && err == nil && b.stillLoading() {
			s.take(len(buf), func(v []byte) int {
				n += copy(buf[n:], v)
				return len(v)
			})
		}
		switch {
		case err != nil:
			s.peer.fail(err)
			return
		case n == 0: // the replica has caught up
			s.spilling.Store(false)
			s.rearm()
			return
		}
		mayContinue = s.peer.send(buf[:n])
	}
}

// stillLoading reports whether the replica has yet to acknowledge that it has caught up, after waiting up to
// spillPeriod. Until then the replica may stop reading while it loads its snapshot, however little it lags now.
func (b *unsentStream) stillLoading() bool {
	select {
	case <-b.stream.peer.loaded:
	case <-b.stream.peer.ctx.Done():
	case <-b.ticker.C:
		return true
	}
	return false
}

// next copies the oldest chunk into buf. It returns 0 when less than a chunk is left.
func (b *unsentStream) next(buf []byte) (int, error) {
	if n, err := b.reader.Next(buf); n > 0 || err != nil {
		return n, err
	}
	b.fill(0)
	n := copy(buf, b.overflow)
	b.overflow = b.overflow[:0]
	return n, nil
}

// fill moves a chunk from the feed to overflow, if that is empty and at least keep bytes
// stay behind. It reports whether overflow has a chunk.
func (b *unsentStream) fill(keep int64) bool {
	if len(b.overflow) == 0 && b.stream.lag()-spool.ChunkSize >= keep {
		b.stream.take(spool.ChunkSize, func(v []byte) int {
			b.overflow = append(b.overflow, v...)
			return len(v)
		})
	}
	return len(b.overflow) > 0
}

// spillUntil keeps spilling the feed to disk until event fires. It returns false if the connection ends first.
func (b *unsentStream) spillUntil(event <-chan struct{}) bool {
	for {
		select {
		case <-event:
			return true
		case <-b.stream.peer.ctx.Done():
			return false
		case <-b.ticker.C:
			b.spill()
		}
	}
}

// spill moves unsent bytes from the feed to the spool. It leaves half of repl-backlog-size, which the feed keeps
// anyway unless memory is short.
func (b *unsentStream) spill() {
	p := b.stream.peer
	keep := p.d.Config.Int(config.ReplBacklogSize) / 2
	if p.d.Limiter.Short() {
		keep = 0
	}
	for chunks := b.stream.lag() / spool.ChunkSize; chunks >= 0 && b.fill(keep); chunks-- {
		err := b.spool.Push(b.overflow)
		b.stream.spilling.Store(err == nil)
		if err != nil {
			b.warn(err)
			return
		}
		b.overflow = b.overflow[:0]
	}
}

func (b *unsentStream) warn(err error) {
	if b.warned {
		return
	}
	b.warned = true
	p := b.stream.peer
	p.d.Logf(logs.Warning, "Can't move the replication stream for client %d to disk: %v. "+
		"It stays in memory, up to client-output-buffer-limit.", p.id, err)
}
