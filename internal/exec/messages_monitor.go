package exec

import (
	"strconv"

	"sigrun/internal/command"
	"sigrun/internal/exec/session"
	"sigrun/internal/net/resp"
	"sigrun/internal/notify/pubsub"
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
	for _, arg := range c.Outcome.Secrets.Redact(c.Argv) {
		b = resp.AppendQuoted(append(b, ' '), arg)
	}
	m.line = append(b, "\r\n"...)
	m.w.messages.publisher.Feed(m.line)
	if cap(m.line) > maxKeptMessage {
		m.line = nil
	}
}
