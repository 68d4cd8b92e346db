package exec

import (
	"strconv"

	"sigrun/internal/command"
	"sigrun/internal/exec/session"
	"sigrun/internal/memory/budget"
	"sigrun/internal/net/resp"
	"sigrun/internal/notify/pubsub"
	"sigrun/internal/telemetry/stats"
)

// monitorFeed shows commands to the clients that called MONITOR.
type monitorFeed struct {
	w    *worker
	hub  *pubsub.Hub
	line []byte
}

// active reports whether any client monitors.
func (m *monitorFeed) active() bool { return m.hub.Topics(pubsub.Monitor) > 0 }

// ran sends a command of s to the MONITOR clients, unless its flags hide it from them. Call it after the handler, which
// marks the secret arguments.
func (m *monitorFeed) ran(c *command.Ctx, s *session.Session) {
	if m.active() && !c.Spec.Any(command.SkipMonitor|command.Admin) {
		m.show(c, s)
	}
}

// show sends a command of s to the MONITOR clients, regardless of the command's flags.
func (m *monitorFeed) show(c *command.Ctx, s *session.Session) {
	db, source := s.DB, "lua"
	switch {
	case c.Origin == command.FromScript:
		db = c.Tx.DB()
	case s.Is(session.Primary):
		source = s.Addr()
	case s.Conn == nil:
		return // a replayed command
	case s.Conn.Socket().Unix():
		source = "unix:" + s.Conn.Socket().Listener().Addr()
	default:
		source = s.Conn.Socket().RemoteAddr()
	}
	now := m.w.turn.clock.Wall()
	b := strconv.AppendInt(append(m.line[:0], '+'), now.Unix(), 10)
	point := len(b)
	b = strconv.AppendInt(b, 1e6+int64(now)%1e6, 10) // zero-pads the microseconds; '.' replaces the leading 1
	b[point] = '.'
	b = strconv.AppendInt(append(b, " ["...), int64(db), 10)
	b = append(append(append(b, ' '), source...), ']')
	for _, arg := range m.whatFits(c.Outcome.Secrets.Redact(c.Argv)) {
		b = resp.AppendQuoted(append(b, ' '), arg)
	}
	m.line = append(b, "\r\n"...)
	m.w.messages.publisher.Feed(m.line)
	if cap(m.line) > maxKeptMessage {
		m.line = nil
	}
}

// whatFits returns argv, or an abbreviation like that of the slow log if there is no memory for the whole line.
func (m *monitorFeed) whatFits(argv [][]byte) [][]byte {
	size := 0
	for _, arg := range argv {
		size += len(arg)
	}
	// A byte may be quoted as four. The line is copied as it grows, for the message, and for each monitor.
	const longestQuote, copies = 4, 4
	if size <= largeInput {
		return argv
	}
	needed := budget.Product(size, longestQuote, copies+m.hub.Listeners(pubsub.Monitor, nil))
	if m.w.engine.Limiter.Fits(int64(needed)) {
		return argv
	}
	return stats.LogLimits{Args: 32, Bytes: 128}.Cut(argv)
}
