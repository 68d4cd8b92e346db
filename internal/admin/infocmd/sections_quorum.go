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

// memberLines appends one line for each member of the quorum group.
func memberLines(r *report) {
	for i, m := range r.group.Members {
		lastSeen := either(m.LastSeen < 0, -1, int64(m.LastSeen/time.Millisecond))
		r.line("member"+strconv.Itoa(i), fmt.Appendf(nil,
			"addr=%s,role=%s,lag_bytes=%d,last_seen_ms=%d,version=%s,priority=%d",
			m.Addr.Client(), m.Role, m.Lag, lastSeen, plainValue(m.Version), m.Priority))
	}
}

var shardRows = []row{
	{"shard_id", num(func(r *report) int64 { return int64(r.shards.Record.Shard) })},
	{"shard_slots", num(func(r *report) int64 { return int64(r.shards.Record.Served().Len()) })},
	{"shard_hidden_slots", num(func(r *report) int64 { return r.shards.HiddenSlots })},
	{"shard_count", num(func(r *report) int64 { return int64(len(r.shards.Shards)) })},
	{"shard_cluster", text(func(r *report) string { return r.shards.Map.Cluster })},
	{"shard_map_version", num(func(r *report) int64 { return int64(r.shards.Map.Version) })},
	{"shard_slots_to_move", num(func(r *report) int64 { return int64(r.shards.Map.Pending()) })},
	{"shard_open_move", num(func(r *report) int64 { return int64(r.shards.Map.Move.Number) })},
	{"shard_move_failures", num(func(r *report) int64 { return int64(r.shards.Map.Failures) })},
	{"shard_moves_released", num(func(r *report) int64 { return r.shards.Released })},
	{"shard_moves_cancelled", num(func(r *report) int64 { return r.shards.Cancelled })},
	{"shard_moves_received", num(func(r *report) int64 { return r.shards.Owned })},
	{"shard_sent_bytes", num(func(r *report) int64 { return r.shards.SentBytes })},
	{"shard_last_hold_usec", num(func(r *report) int64 { return r.shards.LastHold.Microseconds() })},
	{"shard_problem", when(
		func(r *report) bool { return r.shards.Problem != "" },
		text(func(r *report) string { return plainValue(strings.ReplaceAll(r.shards.Problem, ", ", " - ")) }),
	)},
}

// shardLines appends one line for each shard of the cluster.
func shardLines(r *report) {
	for _, s := range r.shards.Shards {
		r.line("shard"+strconv.Itoa(int(s.ID)), fmt.Appendf(nil, "state=%s,leader=%s,slots=%d,goal=%d",
			s.Condition(), s.Peer.Leader.Client(), s.Served.Len(), s.Goal.Len()))
	}
}
