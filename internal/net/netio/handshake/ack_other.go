//go:build !linux

package handshake

import "io"

// acknowledge does nothing: TCP_QUICKACK exists only on Linux.
func acknowledge(io.Reader) {}
