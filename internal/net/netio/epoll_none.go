//go:build !linux || portable

package netio

import (
	"crypto/tls"
	"net"
	"net/netip"
	"sync/atomic"
)

const defaultDriver = DriverNet

// FilesPerLoop is how many descriptors a loop keeps open for itself.
const FilesPerLoop = 0

// epollLoop does not exist in this build.
type epollLoop struct{}

func (*epollLoop) run()     {}
func (*epollLoop) release() {}

func (*Server) addEpollLoops(int) error { return ErrNoEpoll }

func (*Listener) beginEpoll() {}
func (*Listener) stopEpoll()  {}

func (adoption) toEpollLoop(rawSocket, netip.AddrPort) error { return ErrNoEpoll }

func localAddr(int) string { return "" }

// KernelBuffers is always 0 in this build.
func (*Conn) KernelBuffers() (held, undelivered int) { return 0, 0 }

// Unattended is always empty in this build.
type Unattended struct {
	srv     *Server
	relayed atomic.Uint64
}

// Watch does nothing.
func (*Unattended) Watch(_, _ net.Conn) {}

// Bytes returns 0.
func (*Unattended) Bytes() int64 { return 0 }

// Reset does nothing.
func (*Unattended) Reset(int64) int { return 0 }

func (*Unattended) tidy() {}

// unixOutput is always empty in this build.
type unixOutput struct {
	srv  *Server
	held atomic.Int64
}

func (*unixOutput) measure() {}

// secure does not exist in this build: the net driver's connections are tls.Conns.
type secure struct{}

func (*secure) conn() *tls.Conn { return nil }
func (*secure) unsent() int     { return 0 }
func (*secure) buffered() int   { return 0 }
