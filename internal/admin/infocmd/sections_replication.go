package infocmd

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"sigrun/internal/config"
	"sigrun/internal/repl"
)

func isReplica(r *report) bool { return r.repl.Link.State != repl.NoPrimary }
func linkUp(r *report) bool    { return r.repl.Link.State == repl.Connected }
func linkDown(r *report) bool  { return isReplica(r) && !linkUp(r) }
func syncing(r *report) bool   { return r.repl.Link.State == repl.Syncing }

func either[T any](first bool, a, b T) T {
	if first {
		return a
	}
	return b
}

func silentSeconds(r *report) int64 { return int64(r.repl.Link.Silence / time.Second) }

func backlogLength(r *report) int64 {
	return either(r.repl.History.Shared, r.repl.Offset-r.repl.BacklogStart, 0)
}

var replicationRows = []row{
	{"role", text(func(r *report) string { return either(isReplica(r), "slave", "master") })},
	{"master_host", when(isReplica, text(func(r *report) string { return r.repl.Link.Primary.Host }))},
	{"master_port", when(isReplica, num(func(r *report) int64 { return int64(r.repl.Link.Primary.Port) }))},
	{"master_link_status", when(isReplica, text(func(r *report) string { return either(linkUp(r), "up", "down") }))},
	{"master_last_io_seconds_ago", when(isReplica, num(func(r *report) int64 {
		return either(linkUp(r), silentSeconds(r), -1)
	}))},
	{"master_sync_in_progress", when(isReplica, flag(syncing))},
	{"slave_read_repl_offset", when(isReplica, num(func(r *report) int64 {
		return replicaOffset(r) + r.repl.Unapplied
	}))},
	{"slave_repl_offset", when(isReplica, num(replicaOffset))},
	{"replicas_repl_buffer_size", when(isReplica, num(func(r *report) int64 { return r.repl.Buffered }))},
	{"replicas_repl_buffer_peak", when(isReplica, num(func(r *report) int64 { return r.repl.BufferedPeak }))},
	{"master_sync_total_bytes", when(syncing, num(func(r *report) int64 { return r.repl.SyncSize }))},
	{"master_sync_read_bytes", when(syncing, num(func(r *report) int64 { return r.repl.SyncReceived }))},
	{"master_sync_left_bytes", when(syncing, num(func(r *report) int64 {
		return r.repl.SyncSize - r.repl.SyncReceived
	}))},
	{"master_sync_perc", when(syncing, text(func(r *report) string {
		return fmt.Sprintf("%.2f", 100*ratio(r.repl.SyncReceived, r.repl.SyncSize))
	}))},
	{"master_sync_last_io_seconds_ago", when(syncing, num(silentSeconds))},
	{"master_link_down_since_seconds", when(linkDown, num(func(r *report) int64 {
		return int64(r.repl.Link.DownFor / time.Second)
	}))},
	{
		"master_link_down_reason",
		when(func(r *report) bool { return r.repl.Link.LastError != "" }, text(linkDownReason)),
	},
	{"slave_priority", when(isReplica, setting(config.ReplicaPriority))},
	{"slave_read_only", when(isReplica, flag(func(r *report) bool { return r.cfg.Bool(config.ReplicaReadOnly) }))},
	{"replica_announced", when(isReplica, flag(func(r *report) bool { return r.cfg.Bool(config.ReplicaAnnounced) }))},
	{"connected_slaves", num(func(r *report) int64 { return int64(len(r.repl.Peers)) })},
	{"min_slaves_good_slaves", when(needsReplicas, num(func(r *report) int64 { return int64(r.repl.GoodPeers) }))},
}

// replicaOffset returns slave_repl_offset, by which Sentinel chooses the replica to promote. It is 0 if the data is not
// part of a shared replication history, so that this replica is not preferred.
func replicaOffset(r *report) int64 { return either(r.repl.History.Shared, r.repl.Offset, 0) }

func linkDownReason(r *report) string { return plainValue(r.repl.Link.LastError) }

func failedCommand(r *report) string { return plainValue(r.repl.Link.FailedCommand) }

// plainValue replaces or removes the characters "," and "=", at which client libraries split an INFO value.
func plainValue(text string) string { return strings.TrimSpace(separators.Replace(text)) }

var separators = strings.NewReplacer(",", ";", "=", "")

func needsReplicas(r *report) bool {
	return r.cfg.Int(config.MinReplicasToWrite) > 0 && r.cfg.Int(config.MinReplicasMaxLag) > 0
}

// replicaLines appends one line for each replica, and then the fields in historyRows.
func replicaLines(r *report) {
	for i, p := range r.repl.Peers {
		r.line("slave"+strconv.Itoa(i), fmt.Appendf(nil, "ip=%s,port=%d,state=%s,offset=%d,lag=%d,type=%s",
			p.Addr.Host, p.Addr.Port, p.State, p.Acked, p.Lag/time.Second, p.Kind))
	}
	r.rows(historyRows)
}

var historyRows = []row{
	{"replicas_waiting_psync", num(func(r *report) int64 { return int64(r.repl.PinnedPeers) })},
	{"master_failover_state", text(func(r *report) string { return r.repl.Failover.String() })},
	{"master_replid", text(func(r *report) string { return r.repl.History.ID })},
	{"master_replid2", text(func(r *report) string { return cmp.Or(r.repl.History.PreviousID, repl.NoID) })},
	{"master_repl_offset", num(func(r *report) int64 { return r.repl.Offset })},
	{"second_repl_offset", num(func(r *report) int64 {
		return either(r.repl.History.PreviousID != "", r.repl.History.BranchedAt+1, -1)
	})},
	{"repl_backlog_active", flag(func(r *report) bool { return r.repl.History.Shared })},
	{"repl_backlog_size", setting(config.ReplBacklogSize)},
	{"repl_backlog_first_byte_offset", num(func(r *report) int64 {
		return either(r.repl.History.Shared, r.repl.BacklogStart+1, 0)
	})},
	{"repl_backlog_histlen", num(backlogLength)},
}
