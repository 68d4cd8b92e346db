package findings

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/net/client"
)

func fields(text string) client.Info { return client.ParseInfo(strings.ReplaceAll(text, " ", "\r\n")) }

func array(elems ...any) (r client.Reply) {
	for _, e := range elems {
		inner, isReply := e.(client.Reply)
		if !isReply {
			inner.Text = fmt.Sprint(e)
		}
		r.Elems = append(r.Elems, inner)
	}
	return r
}

func events(kindsAndDetails ...string) (r client.Reply) {
	for pair := range slices.Chunk(kindsAndDetails, 2) {
		r.Elems = append(r.Elems, array("time", now-60, "event", pair[0], "detail", pair[1]))
	}
	return r
}

func metric(name string, at func(second int) int) client.Reply {
	var samples []any
	for second := range 101 {
		samples = append(samples, at(second))
	}
	return array(name, array(samples...))
}

const now = 100_000

func tier(text string) facts {
	return facts{info: fields("used_memory:950000 tier_state:ok tier_direct_io:1 tier_capacity_bytes:1000 " + text)}
}

func database(db int, policy string, percent int) string {
	return fmt.Sprintf("database_%d:maxmemory=1000,maxmemory_policy=%s,full_percent=%d ", db, policy, percent)
}

// Each case changes a healthy server. Those without a rule come close to one, and must find nothing.
var cases = []struct {
	rule, text string
	facts
}{
	{"", "", facts{}},
	{"loading", "40%", facts{info: fields("loading:1 loading_loaded_perc:40")}},
	{"memory-full", "writes fail", facts{info: fields("used_memory:1000001")}},
	{"memory-full", "nearly full", facts{info: fields("used_memory:900000 maxmemory_policy:volatile-lru")}},
	{"", "", facts{info: fields("used_memory:900000 maxmemory_policy:volatile-lru db0:keys=1,expires=1")}},
	{"memory-full", "full in 10 minutes", facts{metrics: metric("memory", func(s int) int { return 1000 * s })}},
	{"", "", facts{metrics: metric("memory", func(s int) int { return 10_000 * min(s, 30) })}},
	{"memory-full", "writes fail", facts{info: fields(database(1, "noeviction", 0) +
		"shared_used_memory:900 shared_maxmemory:900")}},
	{"database-full", "Database 2 is full", facts{info: fields(database(1, "noeviction", 90) +
		database(2, "volatile-lru", 99))}},
	{"database-full", "Database 1 is nearly full", facts{info: fields(database(1, "noeviction", 85))}},
	{"", "", facts{info: fields(database(1, "noeviction", 84) + database(2, "allkeys-lru", 100))}},
	{"", "", tier("used_memory:1000001 tier_live_bytes:800")},
	{"memory-full", "nearly full", tier("tier_state:full tier_capacity_bytes:0")},
	{"tier-failing", "cannot write", tier("tier_state:failing maxmemory_policy:allkeys-lru")},
	{"tier-full", "nearly full", tier("tier_live_bytes:900")},
	{"tier-full", "Writes will fail when", tier("tier_state:full")},
	{"tier-full", "Writes fail", tier("tier_state:full used_memory:1000001")},
	{"", "", tier("tier_state:full tier_live_bytes:1000 maxmemory_policy:allkeys-lru")},
	{"keys-fill-memory", "Writes will fail", tier("tier_state:keys-fill-memory")},
	{"keys-fill-memory", "writes fail", tier("tier_state:keys-fill-memory used_memory:1000001")},
	{"keys-fill-memory", "evicts keys", tier("tier_state:keys-fill-memory maxmemory_policy:allkeys-lru")},
	{"tier-errors", "RESETSTAT: 2.", tier("tier_errors:2")},
	{"tier-buffered", "direct I/O", tier("tier_direct_io:0")},
	{"evicting", "202 in the last", facts{metrics: metric("evicted", func(int) int { return 2 })}},
	{"more-memory", "twice the memory you would hit 97%",
		facts{info: fields("sigrun_hit_ratio:0.9100 sigrun_hit_ratio_2x_memory:0.9712")}},
	{"better-policy", "volatile-adaptive policy you would hit 93%",
		facts{info: fields("maxmemory_policy:volatile-lru sigrun_hit_ratio:0.9100 sigrun_hit_ratio_adaptive:0.9300")}},
	{"", "", facts{info: fields("sigrun_hit_ratio:0.91 sigrun_hit_ratio_2x_memory:0.915")}},
	{"short-of-memory", "1 GB", facts{info: fields("sigrun_memory_short:1 sigrun_memory_limit:1073741824")}},
	{"save-failed", "snapshot failed", facts{info: fields("rdb_last_bgsave_status:err")}},
	{"save-old", "27 hours", facts{info: fields("rdb_changes_since_last_save:1")}},
	{"", "", facts{info: fields("rdb_changes_since_last_save:1 aof_enabled:1")}},
	{"aof-stalls", "3", facts{info: fields("aof_delayed_fsync:3")}},
	{"link-down", "lost its primary", facts{info: fields("master_link_status:down")}},
	{"replica-behind", "h:1", facts{info: fields("slave0:ip=h,port=1,state=online,lag=30")}},
	{"sync-loop", "because why", facts{events: events(slices.Repeat([]string{"full-sync", "h:1: why"}, 3)...)}},
	{"", "", facts{events: events(slices.Repeat([]string{"full-sync", "h: as a backup does"}, 3)...)}},
	{"unreplicated-writes", "x.aof", facts{events: events("unreplicated-writes", "x.aof")}},
	{"cluster", "fail", facts{info: fields("cluster_state:fail")}},
	{"quorum", "degraded", facts{info: fields("quorum_state:degraded")}},
	{"shards", "serves no data", facts{info: fields("shard_id:0 cluster_state:fail shard_problem:why")}},
	{"shards", "Shard 2 reports: why", facts{info: fields("shard_id:2 cluster_state:fail shard_problem:why")}},
	{"shards", "Shard 4 has 9 slots", facts{info: fields("shard_id:1 shard4:state=down,slots=9 shard_problem:why")}},
	{"shards", "keep failing", facts{info: fields("shard_id:1 shard_move_failures:3 shard_problem:why")}},
	{"shards", "intervention", facts{info: fields("shard_id:1 shard_problem:why")}},
	{"slots-moving", "7 slots", facts{info: fields("shard_id:1 shard_slots_to_move:7 shard_move_failures:1")}},
	{"sentinel", "main", facts{info: fields("master0:name=main,status=odown")}},
	{"connections", "7 since startup", facts{info: fields("rejected_connections:7")}},
	{"no-password", "Anybody", facts{settings: fields("protected-mode:no bind:*")}},
	{"", "", facts{settings: fields("protected-mode:no bind:-::1")}},
	{"certificate", "3 days", facts{info: fields("tls_ca_cert_serial:1F tls_ca_cert_expires_in_seconds:260000")}},
	{"keys-command", "2, averaging 1.5 ms", facts{info: fields("cmdstat_keys:calls=2,usec=3000")}},
	{"", "", facts{info: fields("cmdstat_keys:calls=2"), commands: array(array("command", "get"))}},
	{"busy-loop", "saturated", facts{metrics: metric("busiest-loop", func(int) int { return 97 })}},
	{"ineffective-settings", "remove activerehashing.", facts{settings: fields("activerehashing:no mptcp:no hz:50")}},
	{"unsaved-settings", ": port.",
		facts{events: events("config-set", "hz", "config-rewrite", "", "config-set", "port")}},
	{"unsaved-users", "ACL SAVE",
		facts{settings: fields("aclfile:x"), events: events("acl-change", "", "config-rewrite", "")}},
}

func TestRules(t *testing.T) {
	tested := map[string]bool{}
	for i, c := range cases {
		f := c.facts
		f.defaultUser = []string{"on", "nopass"}
		f.info = fields(fmt.Sprint("sigrun_version:1 used_memory:400000 maxmemory:1000000 server_time_usec:",
			now*1_000_000))
		maps.Copy(f.info, c.info)
		var names, texts string
		for _, finding := range f.apply() {
			names += finding.Rule
			texts += finding.Text + finding.Evidence
		}
		if names != c.rule || !strings.Contains(texts, c.text) || strings.Contains(texts, "%!") {
			t.Errorf("case %d finds %q: %s, want %q with the text %q", i, names, texts, c.rule, c.text)
		}
		tested[c.rule] = true
	}
	for _, rule := range rules {
		if !tested[rule.name] {
			t.Errorf("%s has no case", rule.name)
		}
	}
}
