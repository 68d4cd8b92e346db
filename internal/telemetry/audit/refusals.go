package audit

import (
	"strconv"
	"strings"
)

// Refusals recorded in a logs.LimitPeriod. A client needs no rights to be refused.
const (
	refusalsPerSource = 50
	refusalsInAll     = 500
)

// source is what shares a limit: one kind of event from one host, over any number of connections.
type source struct{ kind, host string }

func sourceOf(kind, addr string) source {
	if port := strings.LastIndexByte(addr, ':'); port >= 0 {
		addr = addr[:port]
	}
	return source{kind, addr}
}

// AllowRefusal reports whether a refusal of that kind, of the client at addr, may be added. If
// there have been too many, it counts the refusal instead.
func (l *Log) AllowRefusal(kind, addr string) bool { return l.refusals.Allow(sourceOf(kind, addr)) }

// CountRefusal counts a refusal that is not worth a line.
func (l *Log) CountRefusal(kind, addr string) { l.refusals.Suppress(sourceOf(kind, addr)) }

// Suppressed returns how many refusals were only counted.
func (l *Log) Suppressed() int64 { return l.refusals.Suppressed() }

// addSuppressed records the count of a source at the end of a period.
func (l *Log) addSuppressed(s source, n int64) {
	l.addLine(func(b []byte) []byte {
		b = appendTime(b, l.refusals.Clock.Wall())
		b = field(b, "event", "suppressed")
		if s != (source{}) {
			b = field(b, "kind", s.kind)
			b = field(b, "host", s.host)
		}
		b = strconv.AppendInt(append(b, `,"lines":`...), n, 10)
		return append(b, '}')
	}, 0)
}
