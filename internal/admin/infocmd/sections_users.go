package infocmd

import (
	"fmt"
	"slices"
	"strings"

	"sigrun/internal/exec/quota"
)

// userLines appends a line for each user who has connections, counts or a limit, in the order of their names.
func userLines(r *report) {
	slices.SortFunc(r.users, func(a, b quota.Statement) int { return strings.Compare(a.User, b.User) })
	for i := range r.users {
		u := &r.users[i]
		b := appendField(r.b, "user_", int64(i))
		b = appendEscaped(append(b, ":name="...), u.User)
		b = appendField(b, ",connections=", u.Connections)
		b = appendField(b, ",total_connections=", u.Accepted)
		b = appendField(b, ",rejected_connections=", u.Rejected)
		b = appendField(b, ",commands=", int64(u.Commands))
		b = appendField(b, ",cpu_usec=", int64(u.Nanos/1000))
		b = appendField(b, ",net_input_bytes=", int64(u.In))
		b = appendField(b, ",net_output_bytes=", int64(u.Out))
		b = appendField(b, ",delays=", u.Delays)
		b = appendField(b, ",delay_usec=", u.Delayed.Microseconds())
		b = appendField(b, ",maxclients=", u.Limits.Connections)
		b = appendField(b, ",max_commands_per_second=", u.Limits.Rate.Commands)
		b = appendField(b, ",max_bytes_per_second=", u.Limits.Rate.Bytes)
		b = appendField(b, ",max_bulk_len=", u.Limits.Bulk)
		r.b = append(b, crlf...)
	}
}

// appendEscaped appends name with percent-encoding, so that no name can pass for further fields or lines.
func appendEscaped(b []byte, name string) []byte {
	for _, c := range []byte(name) {
		if 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || strings.IndexByte("-_.@", c) >= 0 {
			b = append(b, c)
		} else {
			b = fmt.Appendf(b, "%%%02X", c)
		}
	}
	return b
}
