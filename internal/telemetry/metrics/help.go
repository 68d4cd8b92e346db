package metrics

// help describes the metrics that are more than one field of INFO or one setting.
var help = map[string]string{
	"redis_active_time_io_thread_seconds_total": "Time that an event loop spent working.",
	"redis_commands_duration_seconds_total":     "Time spent in a command.",
	"redis_commands_failed_calls_total":         "Calls of a command that ran and returned an error.",
	"redis_commands_latencies_usec": "Durations of a command in microseconds, " +
		"estimated from samples.",
	"redis_commands_rejected_calls_total":                      "Calls of a command that were refused before they ran.",
	"redis_commands_total":                                     "Calls of a command.",
	"redis_config_client_output_buffer_limit_bytes":            "Limit on a client's pending output; 0 for none.",
	"redis_config_client_output_buffer_limit_overcome_seconds": "How long a client may exceed the soft limit.",
	"redis_config_maxmemory":                                   "The setting maxmemory in bytes; 0 for no limit.",
	"redis_connected_slave_lag_seconds":                        "Time since a replica's last acknowledgement.",
	"redis_connected_slave_offset_bytes":                       "Offset that a replica has acknowledged.",
	"redis_db_avg_ttl_seconds": "Estimated average time to live of a database's " +
		"expiring keys.",
	"redis_db_keys":                              "Keys in a database.",
	"redis_db_keys_expiring":                     "Keys with a time to live.",
	"redis_db_keys_with_expiring_items":          "Hashes with fields that expire.",
	"redis_errors_total":                         "Error replies, by their first word.",
	"redis_instance_info":                        "Always 1; the labels describe the server.",
	"redis_last_slow_execution_duration_seconds": "Duration of the newest entry in the slow log.",
	"redis_latency_percentiles_usec": "Durations of a command in microseconds; " +
		"quantiles are percentages.",
	"redis_latency_spike_duration_seconds":         "Duration of an event's latest spike.",
	"redis_latency_spike_last":                     "Unix time of an event's latest spike.",
	"redis_master_last_io_seconds_ago":             "Time since the primary last sent anything.",
	"redis_master_link_up":                         "1 while the link to the primary is up.",
	"redis_master_sync_in_progress":                "1 during a full sync with the primary.",
	"redis_scripting_engine_info":                  "Always 1; the labels describe a scripting engine.",
	"redis_scripting_engine_memory_overhead_bytes": "Memory that a scripting engine needs for itself.",
	"redis_scripting_engine_memory_used_bytes":     "Memory that a scripting engine uses.",
	"redis_slave_info":                             "Always 1; the labels describe this replica.",
	"redis_slave_repl_offset":                      "Replication offset of this replica.",
	"redis_slowlog_last_id":                        "ID of the newest entry in the slow log.",
	"redis_slowlog_length":                         "Entries in the slow log.",
	"redis_start_time_seconds":                     "Unix time at which the server started.",
	"redis_tls_certificate_info":                   "Always 1; the labels give a certificate's serial number.",

	"sigrun_database_full_ratio":       "How much of its own memory and its part of the tier a database has used up.",
	"sigrun_database_memory_max_bytes": "The limit of a database that has its own memory.",
	"sigrun_stopper_seconds_total":     "Time for which a script or a command has stopped all other cores.",
	"sigrun_stopper_stops_total":       "How often a script or a command has stopped all other cores.",

	"redis_up": "Always 1: the server answered.",

	"sigrun_quorum_commit_duration_seconds":  "Commit latency of write batches while this member was the leader.",
	"sigrun_quorum_has_leader":               "1 while this member knows a leader.",
	"sigrun_quorum_member_info":              "Always 1; the labels describe a member.",
	"sigrun_quorum_member_lag_bytes":         "Committed bytes that a member has not applied.",
	"sigrun_quorum_member_last_seen_seconds": "Time since the last message from a member.",
	"sigrun_quorum_problem":                  "1 while an operator has to repair something; see INFO quorum.",
	"sigrun_shard_assigned_slots":            "Slots for which this member sends clients to a shard.",
	"sigrun_shard_info":                      "Always 1; the labels describe a shard of the cluster.",
	"sigrun_shard_problem":                   "1 while an operator has to repair something; see INFO shards.",
	"sigrun_quorum_state":                    "1 for the state that the group is in, and 0 for the others.",

	"sigrun_tier_state": "1 for the state that the tier is in, and 0 for the others.",
}
