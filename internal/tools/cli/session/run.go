package session

import (
	"context"
	"errors"
	"strings"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/client"
	"sigrun/internal/net/resp"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/shared/syntax"
)

// A command passes four functions. Run repeats it. runOnce follows redirections to other nodes. exchange sends it, and
// handles the commands that turn the connection into something else: the debugger, SYNC and MONITOR. awaitReply tells
// its reply from the messages that may arrive before it.

// maxHops ends a circle of redirections. Nodes may disagree for a moment, so each hop waits a
// millisecond longer than the last: five seconds in all.
const maxHops = 100

// Run sends a command times times, or endlessly if that is negative, and prints the replies.
// It connects if necessary. If ctx ends first, Run closes the connection and returns nil.
func (s *Session) Run(ctx context.Context, command []string, times int64) (err error) {
	if s.Person != nil {
		err = s.ensureConnected(ctx)
	} else if s.Conn == nil {
		err = s.Connect(ctx)
	}
	err = s.unlessRefused(err)
	for ; times != 0 && err == nil && s.Conn != nil; times-- {
		err = s.runOnce(ctx, command)
		if err == nil {
			Pause(ctx, s.Interval)
		}
	}
	if err != nil {
		s.NoteFailure(command)
	}

	if ctx.Err() != nil {
		s.Close()
		return nil
	}
	return err
}

// Pause waits for d, or until ctx ends.
func Pause(ctx context.Context, d time.Duration) {
	if d <= 0 {
		return
	}
	timer := clock.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}

// runOnce runs a command once, on whichever server accepts it.
func (s *Session) runOnce(ctx context.Context, command []string) error {
	for hop := range maxHops {
		Pause(ctx, time.Duration(hop)*time.Millisecond)
		if err := s.admit(ctx, command); err != nil {
			return err
		}
		if s.Person != nil && !s.Person.Approve(command) {
			return ErrReported
		}
		// A read knows no context, so closing the connection is what interrupts it.
		stop := context.AfterFunc(ctx, s.Conn.Close)
		err := s.exchange(command)
		stop()
		to, redirected := errors.AsType[redirection](err)
		if !redirected {
			return err
		}
		if err := s.follow(ctx, to); err != nil {
			return err
		}
	}
	return errors.New("Error: Too many redirections")
}

// exchange sends a command and prints all that belongs to it. Its error may be a redirection.
func (s *Session) exchange(command []string) error {
	if err := s.Conn.Send(command); err != nil {
		return s.connectionLost(err)
	}
	startsDebugger := s.State.debugMode != "" && !s.State.InMulti && syntax.Is(command, "eval", "eval_ro")
	if s.State.Debugging || startsDebugger {
		return s.showDebuggerReply(command)
	}
	if syntax.Is(command, "sync", "psync") {
		s.Printf("Entering replica output mode...  (press Ctrl-C to quit)\n")
		defer s.Close()
		return s.followPrimary()
	}

	reply, err := s.awaitReply(command)
	if err != nil {
		if s.Conn == nil && syntax.Is(command, "shutdown") { // a successful SHUTDOWN closes the connection
			return nil
		}
		return err
	}

	// A person's transaction must not go on in a new connection, where MULTI and WATCH would be missing.
	mayFollow := s.Follow && (s.Person == nil || !s.State.inTransaction())
	if to, redirected := parseRedirection(reply); redirected && mayFollow {
		return to
	}
	if reply.Err != nil && s.FailOnError && !s.Interactive {
		return reply.Err
	}
	if err := s.show(command, reply); err != nil {
		return err
	}
	s.Advise(reply.Err)
	if reply.Text == "OK" && syntax.Is(command, "monitor") {
		return s.showForever()
	}
	return s.track(command, reply)
}

// awaitReply returns the last reply to a command. It prints the earlier ones, and messages.
//
// A command such as SUBSCRIBE has no single reply, but one confirmation for each channel. The last of them counts as
// its reply.
func (s *Session) awaitReply(command []string) (client.Reply, error) {
	due := s.State.confirmations(command) // confirmations still expected
	listening := due > 0 || s.State.Subscribed()
	for {
		r, err := s.Conn.Receive()
		switch {
		case err != nil:
			return r, s.connectionLost(err)
		case listening && s.State.observe(r):
			if syntax.Is(command, r.At(0).Text) {
				due--
				if due == 0 {
					return r, nil
				}
			}
			err = s.show(nil, r)
		case r.Kind != resp.Push:
			return r, nil
		case s.ShowPushes:
			err = s.write(s.Format.AppendPush(nil, r))
		}
		if err != nil {
			return r, err
		}
	}
}

// showForever prints all that the server sends, until the connection fails.
func (s *Session) showForever() error {
	for {
		if err := s.ShowNext(); err != nil {
			return err
		}
	}
}

// Plain returns the reply to a command as a script gets it.
func (s *Session) Plain(command []string, r client.Reply) []byte {
	if syntax.IsReport(command) && !s.State.InMulti {
		return s.Format.AppendRaw(nil, r)
	}
	return s.Format.Append(nil, r)
}

func (s *Session) show(command []string, r client.Reply) error {
	if s.Person != nil {
		s.Person.Show(command, r)
		return nil
	}
	return s.write(s.Plain(command, r))
}

func (s *Session) write(text []byte) error {
	if _, err := s.Out.Write(text); err != nil {
		return Fatal{errors.New("Error writing the output: " + vfs.Reason(err))}
	}
	return nil
}

// redirection is an error reply that names another server.
type redirection struct {
	error
	slot, addr string // REDIRECT has no slot
	ask        bool
}

// parseRedirection recognizes "MOVED slot address", "ASK slot address" and "REDIRECT address".
func parseRedirection(r client.Reply) (to redirection, ok bool) {
	if r.Err == nil {
		return to, false
	}
	switch words := strings.Fields(r.Err.Error()); {
	case len(words) == 3 && (words[0] == "MOVED" || words[0] == "ASK"):
		return redirection{error: r.Err, slot: words[1], addr: words[2], ask: words[0] == "ASK"}, true
	case len(words) == 2 && words[0] == "REDIRECT":
		return redirection{error: r.Err, addr: words[1]}, true
	}
	return to, false
}

// follow connects to the server that a redirection names. Later commands go there too.
func (s *Session) follow(ctx context.Context, to redirection) error {
	s.Endpoint = s.Endpoint.At(to.addr)
	switch {
	case !s.Interactive:
	case to.slot == "":
		s.Printf("-> Redirected to the primary at %s\n", s.address())
	default:
		s.Printf("-> Redirected to slot [%s] located at %s\n", to.slot, s.address())
	}
	if err := s.Connect(ctx); err != nil || !to.ask {
		return s.unlessRefused(err)
	}
	return s.runQuietly("ASKING")
}
