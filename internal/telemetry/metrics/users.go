package metrics

import (
	"cmp"
	"net/url"
	"slices"
)

const (
	// maxUsers is the most users that get series of their own.
	maxUsers = 100
	// otherUsers is the label of the rest. No user's name has a space.
	otherUsers = "other users"
)

// userMetrics are the fields of INFO users that add up over several users.
var userMetrics = []struct {
	field, name string
	kind        metricType
	perUnit     float64
	help        string
}{
	{"connections", "connections", gauge, 1, "Open connections of a user."},
	{"total_connections", "connections_total", counter, 1, "Connections that a user has had."},
	{"rejected_connections", "rejected_connections_total", counter, 1, "Connections that user-maxclients has refused."},
	{"commands", "commands_total", counter, 1, "Commands of a user, including those in transactions and scripts."},
	{"cpu_usec", "cpu_seconds_total", counter, 1e6, "Time spent in a user's commands, estimated from samples."},
	{"net_input_bytes", "net_input_bytes_total", counter, 1, "Bytes of a user's requests."},
	{"net_output_bytes", "net_output_bytes_total", counter, 1, "Bytes of the replies and messages to a user."},
	{"delays", "delays_total", counter, 1, "Requests that have waited for their user's rate."},
	{"delay_usec", "delay_seconds_total", counter, 1e6, "Time that requests have waited for their user's rate."},
}

// user collects a line of INFO users for page.users.
func (p *page) user(_, value string) { p.userLines = append(p.userLines, value) }

// users adds the metrics of the users. Those with a limit get their own series first, and then the others by name.
// Choosing the busiest would make series come and go.
func (p *page) users() {
	var limited, others []string
	for _, line := range p.userLines {
		limit := func(field string) float64 { return number(part(line, field)) }
		if cmp.Or(limit("maxclients"), limit("max_commands_per_second"), limit("max_bytes_per_second"),
			limit("max_bulk_len")) > 0 {
			limited = append(limited, line)
		} else {
			others = append(others, line)
		}
	}
	lines := slices.Concat(limited, others)
	own := min(len(lines), maxUsers)
	for _, line := range lines[:own] {
		name, _ := url.PathUnescape(part(line, "name")) // the server has escaped it
		p.userSums(name, line)
		if most := number(part(line, "maxclients")); most > 0 {
			p.userSample("connections_max", "A user's user-maxclients.", gauge, name, most)
		}
	}
	if rest := lines[own:]; len(rest) > 0 {
		p.userSums(otherUsers, rest...)
	}
}

func (p *page) userSums(user string, lines ...string) {
	for _, m := range userMetrics {
		sum := 0.0
		for _, line := range lines {
			sum += number(part(line, m.field))
		}
		p.userSample(m.name, m.help, m.kind, user, sum/m.perUnit)
	}
}

func (p *page) userSample(name, help string, kind metricType, user string, v float64) {
	f := p.family("sigrun_user_"+name, kind)
	f.help = help
	f.sample("", labels("user", user), v)
}
