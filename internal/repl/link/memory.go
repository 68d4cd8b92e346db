package link

import "errors"

// This file is what memory.Governor needs to know about replicas, and does to them, while memory is short. Any
// goroutine may call these methods.

// slowest returns the stream that keeps the most of the feed in memory, and that many bytes. It is nil if none does.
func (s *Service) slowest() (slowest *stream, lag int64) {
	for _, stream := range s.d.down.allStreams() {
		if n := stream.lag(); n > lag {
			slowest, lag = stream, n
		}
	}
	return slowest, lag
}

// LargestLag returns how many bytes of the feed stay in memory for the slowest replica.
func (s *Service) LargestLag() int64 {
	_, lag := s.slowest()
	return lag
}

// Spill starts moving the unsent streams of lagging replicas to the disk, as during a full sync.
func (s *Service) Spill() {
	for _, stream := range s.d.down.allStreams() {
		if s.d.Limiter.Matters(stream.lag()) {
			stream.peer.session.Conn.Post(stream.spillIfStalled)
		}
	}
}

var errShortOfMemory = errors.New("Memory is short, and the replica is too far behind")

// DropSlowest disconnects the replica with the LargestLag.
func (s *Service) DropSlowest() {
	if stream, _ := s.slowest(); stream != nil {
		stream.peer.fail(errShortOfMemory)
	}
}
