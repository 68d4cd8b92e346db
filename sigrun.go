// Package sigrun runs a Sigrun server inside a Go program, for tests and for
// applications that embed their database. It has the same engine, commands, settings
// and files as the sigrun program, and works with or without a network.
//
//	s, err := sigrun.Start(sigrun.Options{})
//	…
//	defer s.Close()
//	client := redis.NewClient(&redis.Options{Dialer: s.Dial})
//
// Without [Options.Addr] or [Options.UnixSocket], the server opens no socket. Clients
// then connect through [Server.Dial], which works with any Go client that accepts a
// dial function. Without [Options.Dir], the server touches no files. One process can
// run any number of independent servers.
//
// # Tests
//
// [sigrun/sigruntest.Start] starts a server that ends with its test. As in Valkey, a key lives
// through the last millisecond of its TTL, so let one more pass to see it expire.
//
// A server that is started inside a [testing/synctest] bubble follows the bubble's fake time, so
// [time.Sleep] expires keys and ends blocking commands. Use and close it within that bubble.
// These limits apply there:
//
//   - A socket would stop the fake time, so Start refuses to open one. Connect with [Server.Dial],
//     and do without replication, clusters, quorum groups and tier-dir. A command that opens a
//     socket, such as REPLICAOF, hangs the test.
//   - Go's resolver crashes if two bubbles use it. Give go-redis a numeric Addr, such as
//     "127.0.0.1:6379", or it looks up "localhost" even with a Dialer.
//   - No time passes while a command runs. So a script that never ends hangs the test instead of
//     exceeding busy-reply-threshold, and so does DEBUG SLEEP.
//   - The server does its periodic work for all the time that a test sleeps, so a day takes some
//     seconds. [Options.Clock] skips any time at once.
//   - To keep that work short, the setting hz defaults to 1. So an expired key that nobody reads
//     is deleted and announced about a second later.
//
// # Installing
//
// For now, the library is built from source. Its module path stays "sigrun" until the
// project has a public home, so go get cannot download it. Point a replace directive
// at your clone instead:
//
//	go mod edit -require sigrun@v0.0.0 -replace sigrun=/path/to/sigrun
package sigrun

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"

	"sigrun/internal/base/clock"
	"sigrun/internal/server"
)

// Server is a running server. It is safe for concurrent use.
type Server struct {
	inner    *server.Server
	addr     string
	inBubble bool // the server was started in a bubble of testing/synctest
}

// Start starts a server and returns once it is ready for clients. On failure, nothing
// is left running, and the error names the setting, file or address at fault.
func Start(o Options) (*Server, error) {
	so, err := o.forServer()
	if err != nil {
		return nil, fmt.Errorf("sigrun: %w", err)
	}
	return start(o, so)
}

func start(o Options, so server.Options) (_ *Server, err error) {
	s, started := &Server{inBubble: clock.InBubble()}, make(chan struct{})
	defer close(started)
	so.Exit = func(int) { go s.giveUp(started) }
	if s.inner, err = server.Start(so); err != nil {
		return nil, fmt.Errorf("sigrun: starting: %w", err)
	}
	if err := s.listen(o); err != nil {
		_ = s.inner.Close()
		return nil, fmt.Errorf("sigrun: %w", err)
	}
	return s, nil
}

// giveUp ends a server that can't go on, once it has started.
func (s *Server) giveUp(started <-chan struct{}) {
	<-started
	if s.inner != nil {
		_ = s.inner.Close()
	}
}

func (s *Server) listen(o Options) (err error) {
	if o.Addr != "" {
		network := "tcp4"
		if host, _, _ := net.SplitHostPort(o.Addr); strings.Contains(host, ":") {
			network = "tcp6"
		}
		if s.addr, err = s.inner.ListenAt(network, o.Addr); err != nil {
			return err
		}
	}
	if o.UnixSocket != "" {
		_, err = s.inner.ListenAt("unix", o.UnixSocket)
	}
	return err
}

// Addr returns the server's TCP address with the actual port, such as
// "127.0.0.1:40123". It is empty if [Options.Addr] was not set.
func (s *Server) Addr() string { return s.addr }

// Dial opens an in-process connection to the server, without a socket. Its signature
// matches the Dialer of go-redis, but it ignores network and addr. The server treats
// the client as local. The caller must close the connection.
func (s *Server) Dial(ctx context.Context, network, addr string) (net.Conn, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if clock.DetectBubble() != s.inBubble { // the runtime would end the whole process
		return nil, errors.New("sigrun: a server and its clients must be in the same synctest bubble")
	}
	ours, theirs := net.Pipe()
	if err := s.inner.Attach(theirs); err != nil {
		_ = ours.Close()
		return nil, fmt.Errorf("sigrun: connecting: %w", err)
	}
	return ours, nil
}

// Wait blocks until the server has stopped. It returns nil after a clean [Server.Close] or
// SHUTDOWN, and otherwise what went wrong.
//
// A server also stops by itself where the sigrun program would exit, for example if it cannot
// write the append-only file under "appendfsync always". The error then wraps the cause.
func (s *Server) Wait() error {
	s.inner.Wait()
	if err := s.inner.Err(); err != nil {
		return fmt.Errorf("sigrun: stopped: %w", err)
	}
	return nil
}

// Close ends the server and all its connections. Like SHUTDOWN it syncs the append-only file
// and, if the setting "save" has save points, saves a snapshot. It aborts a script that
// exceeds busy-reply-threshold, and then saves no snapshot.
//
// The error reports what could not be saved. Even then no goroutine and no memory of the
// server is left. Later calls do nothing.
func (s *Server) Close() error {
	if err := s.inner.SaveAndClose(); err != nil {
		return fmt.Errorf("sigrun: closing: %w", err)
	}
	s.inner.Wait()
	return nil
}
