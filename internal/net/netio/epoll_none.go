//go:build !linux || portable

package netio

import (
	"crypto/tls"
	"net/netip"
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

// KernelOutput is always 0 in this build.
func (*Conn) KernelOutput() int { return 0 }

// secure does not exist in this build: the net driver's connections are tls.Conns.
type secure struct{}

func (*secure) conn() *tls.Conn { return nil }
func (*secure) unsent() int     { return 0 }
func (*secure) buffered() int   { return 0 }
