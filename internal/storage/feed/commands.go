package feed

import (
	"slices"

	"sigrun/internal/net/resp"
	"sigrun/internal/sys/bigbuf"
	"sigrun/internal/sys/offheap"
)

// Commands is a buffer of RESP commands to append to the feed. Large arguments are kept off the Go heap and shared by
// reference, so a large value reaches the AOF without being copied out of the keyspace. The zero value is empty. The
// owner must call Reset when done.
type Commands struct {
	text  []byte
	parts []part // large byte ranges, in stream order
}

// part is a large run of bytes that is kept outside of Commands.text. In the stream it comes just before text[at].
type part struct {
	at    int
	bytes *bigbuf.Shared
}

// partMin is the size in bytes from which an argument, or a run of text, becomes a part.
const partMin = chunkSize

// Add appends a command. Large arguments that are allocated in space are pinned; all others are copied. space may be
// nil.
func (c *Commands) Add(space *offheap.Space, args ...[]byte) {
	c.text = resp.AppendHead(c.text, resp.Array, len(args))
	for _, arg := range args {
		c.seal()
		c.text = resp.AppendHead(c.text, resp.Bulk, len(arg))
		if len(arg) < partMin {
			c.text = append(c.text, arg...)
		} else {
			c.addPart(bigbuf.Keep(space, arg))
		}
		c.text = append(c.text, "\r\n"...)
	}
}

// AddAll adds the commands of other, which stays as it is.
func (c *Commands) AddAll(other *Commands) {
	c.seal()
	done := 0
	for _, p := range other.parts {
		c.text, done = append(c.text, other.text[done:p.at]...), p.at
		p.bytes.Hold()
		c.addPart(p.bytes)
	}
	c.text = append(c.text, other.text[done:]...)
}

// addPart leaves no text between two parts. The feed would open a chunk for it, and fill that with a second copy of
// the next part.
func (c *Commands) addPart(bytes *bigbuf.Shared) {
	if len(c.parts) > 0 {
		c.sealLastRun(1)
	}
	c.parts = append(c.parts, part{len(c.text), bytes})
}

// seal turns a long run at the end of text into a part, so that text stays small.
func (c *Commands) seal() {
	if len(c.text) >= partMin {
		c.sealLastRun(partMin)
	}
}

func (c *Commands) sealLastRun(least int) {
	at := 0
	if n := len(c.parts); n > 0 {
		at = c.parts[n-1].at
	}
	switch run := c.text[at:]; {
	case len(run) < least:
		return
	case len(run) < bigbuf.Min:
		c.parts = append(c.parts, part{at, bigbuf.Share(slices.Clone(run))})
	default:
		c.parts = append(c.parts, part{at, bigbuf.Keep(nil, run)})
	}
	c.text = c.text[:at]
}

// Empty reports whether c holds no command.
func (c *Commands) Empty() bool { return len(c.text)+len(c.parts) == 0 }

// AppendTo appends a copy of all bytes to dst.
func (c *Commands) AppendTo(dst []byte) []byte {
	for run := range c.runs {
		dst = append(dst, run...)
	}
	return dst
}

// runs yields all bytes, in stream order.
func (c *Commands) runs(yield func([]byte) bool) {
	done := 0
	for _, p := range c.parts {
		if !yield(c.text[done:p.at]) || !yield(p.bytes.Bytes()) {
			return
		}
		done = p.at
	}
	yield(c.text[done:])
}

// Reset empties c.
func (c *Commands) Reset() {
	c.text = c.text[:0]
	if len(c.parts) > 0 {
		c.release()
	}
}

func (c *Commands) release() {
	for _, p := range c.parts {
		p.bytes.Release()
	}
	c.parts = nil
	if cap(c.text) > 4*partMin {
		c.text = nil
	}
}
