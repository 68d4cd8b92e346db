package peer

import (
	"container/list"
	"io"
	"sync"
	"time"

	"sigrun/internal/base/clock"
)

// MaxStrangers is how many connections a port for other servers keeps open before it knows who has made them.
const MaxStrangers = 512

// Pending bounds the number and the lifetime of connections that anybody can cause, such as those that have yet to
// authenticate. It closes the oldest to make room, so that silent strangers cannot keep a prompt peer out. It is safe
// for concurrent use once its exported fields are set.
type Pending struct {
	Limit   int           // how many there may be; at least 1
	Timeout time.Duration // how long each may stay

	mu    sync.Mutex
	conns list.List // of io.Closer, the oldest in front; the Value of a removed element is nil
}

// Add notes conn, which is closed when its time is up or its room is needed. remove ends that, and reports whether conn
// was still noted.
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
		_ = evicted.Close() // its owner sees the next read fail
	}

	stopTimer := clock.AfterFunc(clock.Real, p.Timeout, func() {
		if p.remove(entry) {
			_ = conn.Close() // likewise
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
