package feed

import "sigrun/internal/base/invariant"

// Reader reads the feed from its own offset. It is not safe for concurrent use. Except
// for Close, its methods never wait for other readers, and wait for appenders only
// until those have copied their units.
//
// The feed retains every chunk that its slowest reader has not passed. To bound memory,
// the owner must close readers that fall too far behind.
type Reader struct {
	feed   *Feed
	off    uint64
	copied uint64 // appenders have finished copying all bytes before this offset
	at     *chunk // the chunk that holds off; written under feed.mu
}

// Offset is the offset of the next byte to read.
func (r *Reader) Offset() uint64 { return r.off }

// Lag returns the number of unread bytes.
func (r *Reader) Lag() uint64 { return r.feed.End() - r.off }

// View returns the next contiguous bytes before offset limit, or nothing if there are
// none yet. They stay valid and unchanged until Advance passes them. A view may end in
// the middle of a command; only the end of the feed is a guaranteed boundary.
func (r *Reader) View(limit uint64) []byte {
	limit = min(limit, r.feed.End())
	if limit <= r.off {
		return nil
	}
	if limit > r.copied {
		r.copied = r.feed.End()
		r.feed.copies.await()
	}
	if r.off == r.at.end() {
		// The next chunk did not exist yet when the reader got to the end of this one.
		r.step()
	}
	limit = min(limit, r.at.end())
	return r.at.buf[r.off-r.at.start : limit-r.at.start : limit-r.at.start]
}

// Views appends all unread bytes up to offset limit to dst, in as few slices as
// possible. limit must not be past the end of the feed. The bytes stay valid and
// unchanged until Advance passes them.
func (r *Reader) Views(dst [][]byte, limit uint64) [][]byte {
	v := r.View(limit)
	if len(v) == 0 {
		return dst
	}
	dst = append(dst, v)
	off := r.off + uint64(len(v))
	if off == limit {
		return dst
	}
	r.feed.mu.Lock()
	defer r.feed.mu.Unlock()
	invariant.Assert(limit <= r.feed.End(), "feed: a view of bytes that are not published")
	for c := r.at.next; off < limit; c = c.next {
		v = c.buf[:min(c.end(), limit)-c.start]
		dst = append(dst, v)
		off += uint64(len(v))
	}
	return dst
}

// Advance consumes the next n bytes, which View or Views must have returned. Views of
// them become invalid.
func (r *Reader) Advance(n int) {
	invariant.Assert(uint64(n) <= r.Lag(), "feed: a reader went back, or past the end of the feed")
	r.off += uint64(n)
	if r.off >= r.at.end() {
		r.step()
	}
}

// step moves to the next chunk, if there is one, and lets the feed free the chunks that
// all readers have passed.
func (r *Reader) step() {
	r.feed.mu.Lock()
	defer r.feed.mu.Unlock()
	r.walk()
	r.feed.settle()
}

// walk moves r.at on to the chunk that holds r.off, or to the last.
// REQUIRES: r.feed.mu.
func (r *Reader) walk() {
	for r.off >= r.at.end() && r.at.next != nil {
		r.at = r.at.next
	}
	invariant.Assert(r.at.start <= r.off && r.off <= r.at.end(), "feed: a reader's chunk was freed or reused")
}

// Close detaches the reader from the feed. The reader must not be used again.
func (r *Reader) Close() {
	r.feed.mu.Lock()
	defer r.feed.mu.Unlock()
	delete(r.feed.readers, r)
	r.feed.settle()
}
