package infocmd

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

var quorumRows = []row{
	{"quorum_state", text(func(r *report) string { return string(r.group.State) })},
	{"quorum_leader", text(func(r *report) string { return r.group.Leader.Client() })},
	{"quorum_term", num(func(r *report) int64 { return int64(r.group.Term) })},
	{"quorum_voters", num(func(r *report) int64 { return int64(r.group.Voters) })},
	{"quorum_voters_up", num(func(r *report) int64 { return int64(r.group.VotersUp) })},
	{"quorum_commit_offset", num(func(r *report) int64 { return int64(r.group.CommitOffset) })},
	{"quorum_uncommitted_bytes", num(func(r *report) int64 { return int64(r.group.Uncommitted) })},
	{"quorum_self", text(func(r *report) string { return r.group.Self.Addr.Client() })},
	{"quorum_format_level", num(func(r *report) int64 { return int64(r.group.Level) })},
	{"quorum_log_bytes", num(func(r *report) int64 { return r.group.LogSize })},
	{"quorum_snapshot_bytes", num(func(r *report) int64 { return r.group.SnapshotSize })},
	{"quorum_snapshot_in_progress", flag(func(r *report) bool { return r.group.Snapshotting })},
	{"quorum_relayed_clients", num(func(r *report) int64 { return int64(r.group.Pipes) })},
	{"quorum_waiting_clients", num(func(r *report) int64 { return int64(r.group.Waiting) })},
	{"quorum_problem", when(
		func(r *report) bool { return r.group.Problem != "" },
		text(func(r *report) string { return plainValue(strings.ReplaceAll(r.group.Problem, ", ", " - ")) }),
	)},
}

// memberLines follow quorumRows.
func memberLines(r *report) {
	for i, m := range r.group.Members {
		lastSeen := either(m.LastSeen < 0, -1, int64(m.LastSeen/time.Millisecond))
		r.line("member"+strconv.Itoa(i), fmt.Appendf(nil, "addr=%s,role=%s,lag_bytes=%d,last_seen_ms=%d,version=%s",
			m.Addr.Client(), m.Role, m.Lag, lastSeen, plainValue(m.Version)))
	}
}
