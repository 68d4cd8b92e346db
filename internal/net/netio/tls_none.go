//go:build !linux || portable

package netio

import "crypto/tls"

// secure does not exist in this build: the net driver's connections are tls.Conns.
type secure struct{}

func (*secure) conn() *tls.Conn { return nil }
func (*secure) unsent() int     { return 0 }
func (*secure) memory() int     { return 0 }
