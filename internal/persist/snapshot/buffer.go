package snapshot

import (
	"bufio"
	"io"
	"slices"

	"sigrun/internal/storage/keyspace"
)

// bufferSize is the most bytes in one write. It is small because some kernels do not preempt a thread during a write.
const bufferSize = 64 << 10

// buffer turns the pieces of a snapshot, whether tiny or huge, into writes of bufferSize. Its errors are sticky.
type buffer struct{ w *bufio.Writer }

func newBuffer(w io.Writer) buffer { return buffer{bufio.NewWriterSize(w, bufferSize)} }

func (b buffer) write(p []byte) (err error) {
	for chunk := range slices.Chunk(p, bufferSize) {
		_, err = b.w.Write(chunk)
	}
	return err
}

// walk writes the records of c, and flushes b. delay, unless nil, is called with the number of keys saved since its
// last call.
func (b buffer) walk(c *keyspace.Snapshot, delay func(keys int64)) error {
	var saved int64
	err := c.Walk(func(p []byte) error {
		if delay != nil {
			now := c.Saved()
			delay(now - saved)
			saved = now
		}
		return b.write(p)
	})
	if err != nil {
		return err
	}
	return b.w.Flush()
}
