//go:build linux && !portable

package netio

import (
	"cmp"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"sigrun/internal/base/clock"
	"sigrun/internal/sys/sockets"
)

// Unattended counts and frees the buffers of sockets that no loop serves: those of relayed clients, and those of closed
// connections. It keeps the latter open until their output is delivered, because after close(2) the kernel would go on
// charging for it, out of anybody's reach. It is safe for concurrent use.
type Unattended struct {
	srv     *Server
	relayed atomic.Uint64 // bytes written to the sockets of relays

	mu     sync.Mutex
	closed []*holder
	relays map[*forwardable]*holder // by the socket of the client
}

// holder is the sockets of one client.
type holder struct {
	fd      int            // of a closed connection
	relay   []*forwardable // nil for a closed connection
	held    int            // bytes of memory, when last measured
	movedAt clock.Mono     // when held last changed
}

func (h *holder) each(f func(fd int)) {
	if h.relay == nil {
		f(h.fd)
	}
	for _, s := range h.relay {
		_ = s.control(func(fd int) error { f(fd); return nil }) // a closed socket holds nothing
	}
}

func (h *holder) measure(now clock.Mono) {
	held := 0
	h.each(func(fd int) {
		input, output := socketHolds(fd)
		held += input + output
	})
	if held != h.held {
		h.held, h.movedAt = held, now
	}
}

// Watch adds a relay until its client is closed. It does nothing unless both connections are, or run over, a result of
// Forwardable. Nobody else may be using them.
func (u *Unattended) Watch(client, server net.Conn) {
	near, far := forwardableOf(client), forwardableOf(server)
	if near == nil || far == nil {
		return
	}
	near.watcher, far.watcher = u, u
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.relays == nil {
		u.relays = map[*forwardable]*holder{}
	}
	u.relays[near] = &holder{relay: []*forwardable{near, far}}
}

// forget is called before a socket of a relay is closed.
func (u *Unattended) forget(s *forwardable) {
	u.mu.Lock()
	isClient := u.relays[s] != nil
	delete(u.relays, s)
	u.mu.Unlock()
	undelivered := false
	if isClient && u.srv.opts.PaysForBuffers() {
		_ = s.control(func(fd int) error { undelivered = holdsOutput(fd); return nil })
	}
	if undelivered {
		if fd, err := sockets.Duplicate(s.Conn.(rawSocket)); err == nil {
			u.adopt(fd)
		}
	}
}

// holdsOutput reports whether a socket has more undelivered output than a last small reply that is on its way.
func holdsOutput(fd int) bool {
	_, output := socketHolds(fd)
	return output > socketMemory
}

// adopt takes over the socket of a closed connection.
func (u *Unattended) adopt(fd int) {
	_ = unix.Shutdown(fd, unix.SHUT_WR) // fails for a broken connection, which tidy then closes
	u.mu.Lock()
	defer u.mu.Unlock()
	u.closed = append(u.closed, &holder{fd: fd})
	if u.srv.isClosing() {
		u.tidyLocked()
	}
}

// measureAll returns all holders with their present sizes. REQUIRES: u.mu.
func (u *Unattended) measureAll() []*holder {
	if !u.srv.opts.PaysForBuffers() {
		return nil
	}
	all, now := slices.AppendSeq(slices.Clone(u.closed), maps.Values(u.relays)), u.srv.opts.Clock.Mono()
	for _, h := range all {
		h.measure(now)
	}
	return all
}

// Bytes returns the memory that the sockets hold, if that counts against the limit.
func (u *Unattended) Bytes() (bytes int64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, h := range u.measureAll() {
		bytes += int64(h.held)
	}
	return bytes
}

// Reset frees about that many bytes, and returns how many clients that has cost. Those that have stood still the
// longest go first, and among them the largest.
func (u *Unattended) Reset(bytes int64) (clients int) {
	u.mu.Lock()
	defer u.mu.Unlock()
	all := u.measureAll()
	slices.SortFunc(all, func(a, b *holder) int { return cmp.Or(cmp.Compare(a.movedAt, b.movedAt), b.held-a.held) })
	for _, h := range all {
		if bytes > 0 && h.held > socketMemory {
			h.each(resetSocket)
			bytes -= int64(h.held)
			clients++
		}
	}
	return clients
}

// deliveryTime is how long a closed connection waits for a peer that takes nothing, about as the kernel would.
const deliveryTime = 2 * time.Minute

// tidy lets go of the closed connections that have delivered their output or never will. Like a lingering socket, each
// discards its input.
func (u *Unattended) tidy() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.tidyLocked()
}

func (u *Unattended) tidyLocked() {
	if len(u.closed) == 0 {
		return
	}
	opts := &u.srv.opts
	// Half of the free descriptors are left for the clients that are about to connect.
	room, now := (opts.MaxConns()-u.srv.conns.Load()-2*int64(len(u.relays)))/2, opts.Clock.Mono()
	u.closed = slices.DeleteFunc(u.closed, func(h *holder) bool {
		discardInput(h.fd)
		h.measure(now)
		switch {
		case h.held == 0 || u.srv.isClosing():
		case now.Sub(h.movedAt) >= deliveryTime || room <= 0 && opts.Limiter.Short():
			resetSocket(h.fd)
		case room > 0:
			room--
			return false
		}
		_ = unix.Close(h.fd) // an error changes nothing now
		return true
	})
}
