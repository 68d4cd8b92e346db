// Package session is the cli's conversation with a server. It sends commands, prints their
// replies, follows redirections, and tracks what the commands do to the connection.
//
// Its errors are whole lines for standard error, in valkey-cli's words.
package session

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/client"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/shared/format"
)

// Options say how a session behaves.
type Options struct {
	Interval      time.Duration // the pause after each command
	Follow        bool          // follow MOVED, ASK and REDIRECT
	FailOnError   bool          // an error reply is a failure, unless Interactive is set
	ShowPushes    bool          // print pushes outside subscriptions too
	Interactive   bool          // commands come from standard input
	OptionalRESP3 bool          // go on in RESP2 if HELLO fails
	Colour        bool          // the terminal understands colours
}

// Person is an interactive user at a terminal. A session that has one reconnects automatically.
type Person interface {
	// Approve reports whether to send a command. It is called again after each redirection.
	Approve(command []string) bool
	// Show prints a reply. command is nil for a message that arrived by itself.
	Show(command []string, r client.Reply)
}

// Session is a connection to one server at a time, and the streams that its replies go to. It is not safe for
// concurrent use.
type Session struct {
	Options
	Endpoint    client.Endpoint // where the next connection goes
	Format      format.Format
	Out, ErrOut io.Writer
	Person      Person // nil for a script
	Names       Names

	Conn  *client.Conn // nil while there is none
	State State        // reset when Conn closes

	advised bool     // Advise has printed its hint
	refused refusals // of the input; a new connection does not mend them
}

// ErrReported is a failure whose message is already printed.
var ErrReported = errors.New("the failure has been reported")

// Fatal is a failure that ends even an interactive session.
type Fatal struct{ error }

// Printf prints to standard output.
func (s *Session) Printf(format string, args ...any) { fmt.Fprintf(s.Out, format, args...) }

// Logf prints a line to standard error.
func (s *Session) Logf(format string, args ...any) { fmt.Fprintf(s.ErrOut, format+"\n", args...) }

// Report prints err, unless it is nil or has been printed. If a member of a quorum group has closed the connection for
// want of a leader, it says so too.
func (s *Session) Report(err error) {
	if err == nil || errors.Is(err, ErrReported) {
		return
	}
	s.Logf("%v", err)
	s.Advise(err)
	if !client.IsClosed(err) {
		return
	}
	if outage := s.Endpoint.GroupOutage(context.Background()); outage != "" {
		s.Logf("%s", outage)
	}
}

// Advise says how to give a password, the first time that err is about one. It does so only on a terminal, because
// scripts expect exactly the output of valkey-cli.
func (s *Session) Advise(err error) {
	if s.Names.OnTerminal && !s.advised && client.IsAuthError(err) {
		s.Logf("%s", s.Endpoint.PasswordHint)
		s.advised = true
	}
}

// Close closes the connection, if there is one. The next command opens another.
func (s *Session) Close() {
	if s.Conn != nil {
		s.Conn.Close()
	}
	s.Conn = nil
	s.State = State{}
}

// Connect replaces the connection. If the server refuses the login, Connect prints why and returns
// ErrReported. It keeps the connection, but only for logging in by hand.
func (s *Session) Connect(ctx context.Context) error {
	s.Close()
	socket, err := s.Endpoint.Dial(ctx)
	if err != nil {
		return fmt.Errorf("Could not connect to %s at %s: %s", s.Names.Product(), s.address(), Reason(err))
	}
	s.Conn = client.NewConn(socket)
	defer context.AfterFunc(ctx, s.Conn.Close)()
	return s.logIn(s.Endpoint.Login())
}

// address is the server's address as valkey-cli's messages show it.
func (s *Session) address() string {
	if host, port, err := net.SplitHostPort(s.Endpoint.Addr); err == nil {
		return host + ":" + port
	}
	return s.Endpoint.Addr
}

// runQuietly runs a command that the user did not type, and prints only its failure.
func (s *Session) runQuietly(command ...string) error {
	r, err := s.Conn.Do(command...)
	switch {
	case r.Err != nil:
		if command[0] == "AUTH" { // do not print the password
			command = command[:1]
		}
		s.Logf("%s failed: %v", strings.Join(command, " "), r.Err)
		s.Advise(r.Err)
		if strings.Contains(r.Err.Error(), "without any password configured") {
			return ErrNeedlessPassword
		}
		return ErrReported
	case err != nil:
		return s.connectionLost(err)
	case command[0] == "HELLO":
		s.State.resp3 = true
	}
	return nil
}

// connectionLost gives up a connection that has failed.
func (s *Session) connectionLost(err error) error {
	s.Close()
	if _, garbled := errors.AsType[client.ProtocolError](err); garbled {
		return Fatal{Failure(err)}
	}
	return Failure(err)
}

// ensureConnected reconnects if the server has hung up since the last command. It fails if a transaction
// was open, because the next command would run outside it.
func (s *Session) ensureConnected(ctx context.Context) error {
	if s.Conn != nil && !hungUp(s.Conn) {
		return nil
	}
	if s.State.inTransaction() {
		s.Close()
		return errors.New("The connection was lost, and the transaction with it. The command was not sent.")
	}
	err := s.Connect(ctx)
	if err == nil {
		s.Logf("-> Reconnected to %s", s.Endpoint)
	}
	return err
}

// hungUp reports whether the server has closed an idle connection. It tries several times, because on a busy machine
// the short deadline can pass before the read even checks the socket.
func hungUp(c *client.Conn) bool {
	defer c.Socket.SetReadDeadline(time.Time{})
	for range 4 {
		_ = c.Socket.SetReadDeadline(clock.Deadline(time.Millisecond)) // Peek reports a closed socket
		if _, err := c.In.Peek(1); !errors.Is(err, os.ErrDeadlineExceeded) {
			return err != nil
		}
	}
	return false
}

// Failure turns an error of a connection into a line for the user.
func Failure(err error) error { return WordedFailure("Error: "+Reason(err), err) }

// WordedFailure returns an error that prints as line and wraps err.
func WordedFailure(line string, err error) error { return failure{line, err} }

type failure struct {
	line  string
	cause error
}

func (f failure) Error() string { return f.line }
func (f failure) Unwrap() error { return f.cause }

// Reason describes a network error in the words of a C program.
func Reason(err error) string {
	if dns, ok := errors.AsType[*net.DNSError](err); ok {
		if dns.IsNotFound {
			return "Name or service not known"
		}
		return "Temporary failure in name resolution"
	}
	switch {
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return "Server closed the connection"
	case os.IsTimeout(err):
		return "Connection timed out"
	}
	return vfs.Reason(err)
}

// Names chooses the names in messages. The zero value gives those of valkey-cli, which scripts expect.
type Names struct {
	OnTerminal bool // both standard output and standard error are a terminal
}

// Product is what messages call the server.
func (n Names) Product() string {
	if n.OnTerminal {
		return "Sigrun"
	}
	return "Valkey"
}

// Program is what messages call the cli.
func (n Names) Program() string {
	if n.OnTerminal {
		return "sigrun cli"
	}
	return "valkey-cli"
}
