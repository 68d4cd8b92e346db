package link

import (
	"sync"
	"sync/atomic"

	"sigrun/internal/storage/feed"
)

// stream sends the feed to one replica, and tracks the replica's position in it.
//
// At first a goroutine owns it (catchUp). While the replica is busy with its snapshot, or
// reads slowly, that goroutine moves the feed to disk. Once the replica has acknowledged and
// is close to the end of the feed, its event loop takes over and sends from memory (pump). If the replica falls behind
// again while memory is short, the loop hands the stream back.
type stream struct {
	peer     *replicaConn
	start    chan struct{} // closed when sending may begin
	offset   atomic.Uint64 // the reader's feed offset, readable without mu
	spilling atomic.Bool   // unsent bytes are being moved to disk
	idle     atomic.Bool   // the loop has taken over, and waits for notify
	stalled  bool          // pump waits for the socket; only the connection's loop uses this field
	pumpFunc func()        // s.pump, stored to avoid an allocation per call

	mu     sync.Mutex
	reader *feed.Reader // nil after close
}

func newStream(p *replicaConn, reader *feed.Reader) *stream {
	s := &stream{peer: p, reader: reader, start: make(chan struct{})}
	s.offset.Store(reader.Offset())
	s.pumpFunc = s.pump
	return s
}

// lag is how many bytes the feed keeps for this replica.
func (s *stream) lag() int64 {
	offset := s.offset.Load()
	return int64(s.peer.d.Feed.End() - offset)
}

// take passes up to limit bytes of the feed to f, and consumes as many as f takes.
func (s *stream) take(limit int, f func(b []byte) (taken int)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.reader == nil {
		return
	}
	end := s.reader.Offset() + min(uint64(limit), s.reader.Lag())
	for s.reader.Offset() < end {
		view := s.reader.View(end)
		taken := f(view)
		s.reader.Advance(taken)
		if taken < len(view) {
			break
		}
	}
	s.offset.Store(s.reader.Offset())
}

// close ensures that no further byte of the feed reaches the replica.
func (s *stream) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reader.Close()
	s.reader = nil
}

// notify schedules pump if the loop waits and the feed has grown to end.
func (s *stream) notify(end uint64) {
	if s.offset.Load() < end && s.idle.Load() && s.idle.CompareAndSwap(true, false) {
		s.peer.session.Conn.Post(s.pumpFunc)
	}
}

// pumpBytes is how much of the feed one turn of the loop sends to one replica. It is more
// than a turn's commands usually add, or the replica could never catch up.
const pumpBytes = 8 << 20

// pump sends up to pumpBytes of the feed, unless the socket is full. It runs on the event loop of the replica's
// connection.
func (s *stream) pump() {
	if s.peer.session.Backlog.Present {
		s.stalled = true
		s.peer.whenReady = func() {
			s.stalled = false
			s.rearm()
		}
		return
	}
	s.take(pumpBytes, s.peer.offer)
	s.rearm()
}

// spillIfStalled hands the stream back to catchUp if the replica does not take it. It runs on the event loop of the
// replica's connection.
func (s *stream) spillIfStalled() {
	if s.stalled && s.peer.ctx.Err() == nil {
		s.stalled, s.peer.whenReady = false, nil
		s.startCatchUp()
	}
}

// rearm lets notify schedule the next pump. It checks the feed after setting idle, so that no wakeup is lost.
func (s *stream) rearm() {
	if s.peer.ctx.Err() == nil {
		s.idle.Store(true)
		s.notify(s.peer.d.Feed.End())
	}
}
