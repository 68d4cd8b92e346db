// Package modes holds what the cli does instead of running commands: --scan, --bigkeys, --stat,
// --latency, --pipe and their like. Each mode prints what valkey-cli prints. It takes a connected
// session, and runs until it is done, fails, or is interrupted.
package modes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/cli/session"
)

// Options are the parameters of the modes, named after their command-line options.
type Options struct {
	Pattern          string
	Count            int64
	MemKeysSamples   int64 // 0 for the server's default
	HotKeysCount     int64
	LRUKeys          int64
	PipeTimeout      int64 // in seconds; 0 for none
	IntrinsicSeconds int64
	Mono             bool
}

// Interruptible returns a context that the first Ctrl-C ends, so that a mode can still print its
// summary. The second ends the process.
func Interruptible() (context.Context, context.CancelFunc) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	context.AfterFunc(ctx, stop)
	return ctx, stop
}

// now reads the monotonic clock.
func now() time.Duration { return time.Duration(clock.Real.Mono()) }

// ratio is a/b, or 0 if b is.
func ratio(a, b int64) float64 {
	if b == 0 {
		return 0
	}
	return float64(a) / float64(b)
}

// ask runs a command. An error reply becomes an error that starts with prefix.
func ask(s *session.Session, prefix string, command ...string) (client.Reply, error) {
	r, err := s.Conn.Do(command...)
	switch {
	case r.Err != nil:
		return r, fmt.Errorf("%s: %w", prefix, r.Err)
	case err != nil:
		return r, session.WordedFailure("\nI/O error", err)
	}
	return r, nil
}

// askUntilAnswered repeats a harmless command until a server answers, even with an error reply. It reconnects once a
// second.
func askUntilAnswered(s *session.Session, command string) (client.Reply, error) {
	const eraseLine = "\r\x1b[0K"
	for tries := 1; ; tries++ {
		if s.Conn != nil {
			reply, err := s.Conn.Do(command)
			if _, garbled := errors.AsType[client.ProtocolError](err); garbled {
				return reply, session.Failure(err)
			}
			if answered := err == nil || reply.Err != nil; answered {
				if tries > 1 {
					s.Printf(eraseLine)
				}
				return reply, nil
			}
		}
		s.Printf(eraseLine+"Reconnecting... %d\r", tries)
		clock.Sleep(time.Second)
		err := s.Connect(context.Background())
		if s.Refused() != "" { // after other errors, the next round tries again
			return client.Reply{}, err
		}
	}
}
