package peer

import (
	"container/list"
	"io"
	"sync"
	"time"

	"sigrun/internal/base/clock"
)

// MaxUnidentified is the limit on not yet identified connections to a server-to-server port.
const MaxUnidentified = 512

// Pending bounds the number and the lifetime of connections that anybody can open, such as those that have yet to
// authenticate. At the limit it closes the oldest, so that idle connections cannot lock out a real peer. It is safe for
// concurrent use once its exported fields are set.
type Pending struct {
	Limit   int           // maximum number of connections; at least 1
	Timeout time.Duration // how long a connection may stay pending

	mu    sync.Mutex
	conns list.List // io.Closer values, oldest first; a removed element's Value is nil
}

// Add tracks conn, and closes it after Timeout or when newer connections exceed Limit. remove stops the tracking, and
// reports whether conn was still tracked.
func (p *Pending) Add(conn io.Closer) (remove func() bool) {
	p.mu.Lock()
	entry := p.conns.PushBack(conn)
	oldest, crowded := p.conns.Front(), p.conns.Len() > p.Limit
	var evicted io.Closer
	if crowded {
		evicted = p.unlink(oldest)
	}
	p.mu.Unlock()
	if crowded {
		_ = evicted.Close() // the owner's next read fails
	}

	stopTimer := clock.AfterFunc(clock.Real, p.Timeout, func() {
		if p.remove(entry) {
			_ = conn.Close() // the owner's next read fails
		}
	})
	return func() bool {
		stopTimer()
		return p.remove(entry)
	}
}

func (p *Pending) remove(entry *list.Element) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.unlink(entry) != nil
}

// unlink returns the connection of entry, or nil if it was removed before. The caller holds mu.
func (p *Pending) unlink(entry *list.Element) io.Closer {
	conn, _ := p.conns.Remove(entry).(io.Closer)
	entry.Value = nil
	return conn
}
