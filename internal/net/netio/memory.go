package netio

// What a connection takes besides its buffers, in bytes, as measured on Linux.
const (
	socketMemory    = 4 << 10  // the kernel's structures for a socket
	tlsMemory       = 4 << 10  // an established tls.Conn
	handshakeMemory = 48 << 10 // a TLS handshake with its goroutine
)

// KernelMemory estimates the bytes that the kernel needs for the sockets of s, without the buffers of TCP.
func (s *Server) KernelMemory() int64 { return s.conns.Load()*socketMemory + s.unix.held.Load() }

// PaidOutput returns a count of the bytes written to sockets, or 0 unless Options.PaysForBuffers.
func (s *Server) PaidOutput() (bytes int64) {
	if s.opts.PaysForBuffers() {
		bytes = int64(s.Unattended.relayed.Load())
		for _, l := range s.loops {
			bytes += int64(l.counts.bytesOut.Load())
		}
	}
	return bytes
}

// buffersMatter reports whether memory is short, and the kernel's buffers are a part of it.
func (s *Server) buffersMatter() bool { return s.opts.Limiter.Short() && s.opts.PaysForBuffers() }

// Crowded reports whether a new connection should be refused: memory is short, and the connections as such take more
// than a reserve. So an operator can still connect during a shortage with any other cause.
func (l *Loop) Crowded() bool {
	s := l.srv
	limiter := s.opts.Limiter
	bytes := s.conns.Load()*socketMemory + int64(s.shakes.Len())*handshakeMemory
	if limiter.Exhausted() { // each new client of a Unix socket could add output that nobody can drop
		bytes += s.unix.held.Load()
	}
	return limiter.Short() && bytes > limiter.Reserve()
}
