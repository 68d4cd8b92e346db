//go:build !linux || portable

package netio

import (
	"context"
	"net"
)

// Forwarder needs epoll. In this build it leaves all copying to its caller.
type Forwarder struct{}

// NewForwarder returns a Forwarder.
func NewForwarder(int) *Forwarder { return new(Forwarder) }

// Forward returns at once.
func (*Forwarder) Forward(context.Context, net.Conn, net.Conn, func() bool) {}

// Forwardable returns nc.
func Forwardable(nc net.Conn) net.Conn { return nc }

// FlushForwarded has nothing to send.
func FlushForwarded(net.Conn) error { return nil }

func withoutForwardable(nc net.Conn) net.Conn { return nc }
