package session

import (
	"context"
	"strings"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/client"
	"sigrun/internal/net/resp"
)

// subscribeCommandOf maps each command that unsubscribes to the one that subscribes.
var subscribeCommandOf = map[string]string{
	"unsubscribe":  "subscribe",
	"punsubscribe": "psubscribe",
	"sunsubscribe": "ssubscribe",
}

func isSubscribe(name string) bool {
	return name == "subscribe" || name == "psubscribe" || name == "ssubscribe"
}

// confirmations returns how many replies a command gets if it changes subscriptions, or else 0.
func (st *State) confirmations(command []string) int {
	name := strings.ToLower(command[0])
	if !isSubscribe(name) && subscribeCommandOf[name] == "" {
		return 0
	}
	n := len(command) - 1
	if n == 0 { // without arguments, all subscriptions of this kind end
		for sub := range st.subscriptions {
			if sub.command == subscribeCommandOf[name] {
				n++
			}
		}
	}
	return max(n, 1)
}

// observe reports whether r, which a subscriber has received, is a message or a confirmation.
// It applies a confirmation to the subscriptions.
func (st *State) observe(r client.Reply) bool {
	// In RESP2, messages are ordinary arrays.
	mayBeMessage := r.Kind == resp.Push || (!st.resp3 && len(r.Elems) >= 3)
	if !mayBeMessage {
		return false
	}

	switch kind, name := r.At(0).Text, r.At(1).Text; {
	case isSubscribe(kind):
		if st.subscriptions == nil {
			st.subscriptions = map[subscription]bool{}
		}
		st.subscriptions[subscription{kind, name}] = true
	case subscribeCommandOf[kind] != "":
		delete(st.subscriptions, subscription{subscribeCommandOf[kind], name})
	default:
		return r.Kind == resp.Push || strings.HasSuffix(kind, "message")
	}
	return true
}

// ShowNext waits for the next message and prints it. Its errors are [Fatal].
func (s *Session) ShowNext() error {
	r, err := s.Conn.Receive()
	if err != nil {
		return Fatal{s.connectionLost(err)}
	}
	s.State.observe(r)
	return s.show(nil, r)
}

// Listen prints messages until ctx ends, and leaves the connection ready for commands. While it waits, it shows the
// notice, if there is one. On a terminal, it reconnects and resubscribes after a lost connection.
func (s *Session) Listen(ctx context.Context, notice string) error {
	for s.State.Subscribed() && s.awaitMessage(ctx, notice) {
		subscriptions := s.State.subscriptions
		if err := s.ShowNext(); err != nil {
			if s.Person == nil {
				return err
			}
			s.Report(err)
			s.resubscribe(ctx, subscriptions)
		}
	}
	return nil
}

// awaitMessage reports whether there is something to read before ctx ends.
func (s *Session) awaitMessage(ctx context.Context, notice string) bool {
	if s.Conn.In.Buffered() > 0 {
		return ctx.Err() == nil
	}
	if notice != "" {
		s.Printf("%s", notice)
		defer s.Printf("\x1b[K")
	}

	// A deadline interrupts the read and, unlike closing, leaves the connection usable.
	socket := s.Conn.Socket
	woken := make(chan struct{})
	stop := context.AfterFunc(ctx, func() {
		_ = socket.SetReadDeadline(clock.Deadline(0)) // a closed socket ends the wait too
		close(woken)
	})
	_, _ = s.Conn.In.Peek(1) // the next read fails in the same way
	if stop() {
		return true
	}
	<-woken
	_ = socket.SetReadDeadline(time.Time{})
	return false
}

// resubscribeInterval is the pause before each try to get a subscriber's connection back.
const resubscribeInterval = 250 * time.Millisecond

// resubscribe connects and subscribes again until that succeeds or ctx ends.
func (s *Session) resubscribe(ctx context.Context, subscriptions map[subscription]bool) {
	for ctx.Err() == nil {
		Pause(ctx, resubscribeInterval)
		err := s.Connect(ctx)
		for sub := range subscriptions {
			if err == nil {
				err = s.runOnce(ctx, []string{sub.command, sub.name})
			}
		}
		if err == nil {
			s.Logf("-> Reconnected to %s; messages may have been missed", s.Endpoint)
			return
		}
		s.Close()
	}
}
