package follow

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/shared/replstream"
)

// readSize is the minimum buffer space for one read, in bytes.
const readSize = 256 << 10

// cutter collects the bytes of a stream, and cuts them into segments between two transactions.
type cutter struct {
	queue    *queue
	stream   *archive.Stream
	recorded func(record []byte) // see Owner.Recorded

	previous    string              // replication ID at the end of the last segment
	start       replstream.Position // stream position of pending[0]
	pending     []byte              // bytes not yet in a segment
	scanner     *replstream.Scanner
	first, last int64 // the timestamps in pending
	time        int64 // latest timestamp in the stream, in Unix ms
}

// begin switches to stream s. The next segment begins at start.
func (c *cutter) begin(s *archive.Stream, start replstream.Position) {
	c.stream, c.previous, c.start = s, start.ID, start
	c.resume(start.ID)
}

// resume prepares for a new connection that continues after the last segment, under replication ID id. It drops any
// unfinished transaction, which the server sends again.
func (c *cutter) resume(id string) {
	c.start.ID = id
	c.pending = c.pending[:0]
	c.scanner = replstream.NewScanner(c.start)
}

// fill reads once, and returns how many bytes have arrived.
func (c *cutter) fill(feed io.Reader) (int, error) {
	c.pending = slices.Grow(c.pending, readSize)
	n, failure := feed.Read(c.pending[len(c.pending):cap(c.pending)])
	c.pending = c.pending[:len(c.pending)+n]
	var e replstream.Entry
	for {
		switch ok, err := c.scanner.Next(c.pending[c.scanner.Offset()-c.start.Offset:], &e); {
		case err != nil:
			return n, fmt.Errorf("the server's stream is malformed after %v: %w", c.scanner.Whole, err)
		case !ok:
			return n, failure
		case e.Time != 0:
			c.first, c.last, c.time = cmp.Or(c.first, e.Time), e.Time, e.Time
		case e.Record() != nil:
			c.recorded(e.Record())
		}
	}
}

// size returns how many bytes the next segment would have now.
func (c *cutter) size() int64 { return c.scanner.Whole.Offset - c.start.Offset }

// cut queues the whole transactions as a segment, if there are any.
func (c *cutter) cut() {
	size, end := c.size(), c.scanner.Whole
	if size == 0 {
		return
	}
	s := &archive.Segment{Start: c.start, End: end, Previous: c.previous, First: c.first, Last: c.last}
	c.queue.add(upload{c.stream, s, s.Encode(c.pending[:size])})

	rest := c.pending[size:]
	if size > 2*archive.SegmentSize { // free a buffer that grew for a huge value
		c.pending = nil
	}
	c.pending = append(c.pending[:0], rest...)
	c.previous, c.start, c.first, c.last = end.ID, end, 0, 0
}
