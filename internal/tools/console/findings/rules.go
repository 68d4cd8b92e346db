package findings

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"sigrun/internal/config"
	"sigrun/internal/net/client"
)

// rules are all checks. Each returns nil if it finds nothing.
var rules = []struct {
	name, link string
	check      func(f *facts) *Finding
}{
	{"loading", "", loading},
	{"memory-full", "keys", memoryFull},
	{"database-full", "settings?q=database-maxmemory", databaseFull},
	{"tier-failing", "reference?topic=tier-dir", tierFailing},
	{"tier-full", "settings?q=tier-max-size", tierFull},
	{"keys-fill-memory", "keys", keysFillMemory},
	{"tier-errors", "", tierErrors},
	{"tier-buffered", "reference?topic=tier-dir", tierBuffered},
	{"evicting", "keys", evicting},
	{"more-memory", "settings?q=maxmemory", moreMemory},
	{"better-policy", "settings?q=maxmemory-policy", betterPolicy},
	{"short-of-memory", "settings?q=maxmemory", shortOfMemory},
	{"save-failed", "backups", saveFailed},
	{"save-old", "backups", saveOld},
	{"aof-stalls", "reference?topic=appendfsync", aofStalls},
	{"link-down", "topology", linkDown},
	{"replica-behind", "topology", replicaBehind},
	{"sync-loop", "topology", syncLoop},
	{"unreplicated-writes", "reference?topic=save-unreplicated-writes", unreplicatedWrites},
	{"cluster", "topology", clusterDown},
	{"quorum", "topology", groupDegraded},
	{"shards", "topology", shardProblem},
	{"slots-moving", "topology", slotsMoving},
	{"sentinel", "topology", monitoredDown},
	{"connections", "clients", connections},
	{"no-password", "users", noPassword},
	{"certificate", "reference?topic=tls-cert-file", certificateEnds},
	{"keys-command", "slow", keysInUse},
	{"busy-loop", "slow", busyLoop},
	{"ineffective-settings", "settings", ineffectiveSettings},
	{"unsaved-settings", "settings", unsavedSettings},
	{"unsaved-users", "users", unsavedUsers},
}

func loading(f *facts) *Finding {
	// A member without a leader may claim to load, so that client libraries wait.
	onlyClaims := f.info["quorum_state"] != "" && f.info.Int("loading_loaded_bytes") == 0
	if f.info["loading"] != "1" || onlyClaims {
		return nil
	}
	return found(Warning, "The server is loading its data, and rejects commands until it has finished.",
		"Loading is %s%% complete, with about %s left.",
		f.info["loading_loaded_perc"], duration(f.info.Int("loading_eta_seconds")))
}

func memoryFull(f *facts) *Finding {
	used, limit := f.sharedMemory()
	if limit == 0 || f.canEvict() || f.hasTier() {
		return nil
	}
	const evidence = "%s of %s is in use, and the %s policy cannot evict any key. Raise maxmemory or delete keys."
	args := []any{size(used), size(limit), f.info["maxmemory_policy"]}
	left, grows := f.secondsToGrow(limit - used)
	isNear := used >= limit/100*85
	switch {
	case f.isAtMemoryLimit():
		return found(Critical, "Memory is full, so writes fail.", evidence, args...)
	case grows && (isNear || left < 3600):
		return found(Warning, "At this rate, memory will be full in "+duration(left)+". Writes will then fail.",
			evidence, args...)
	case isNear:
		return found(Warning, "Memory is nearly full. Writes will fail at the limit.", evidence, args...)
	}
	return nil
}

// sharedMemory returns the bytes that count towards maxmemory, and that limit.
// It leaves out the databases that have their own.
func (f *facts) sharedMemory() (used, limit int64) {
	if len(f.info.LimitedDatabases()) > 0 {
		return f.info.Int("shared_used_memory"), f.info.Int("shared_maxmemory")
	}
	return f.info.Int("used_memory") - f.info.Int("mem_not_counted_for_evict"), f.info.Int("maxmemory")
}

func (f *facts) isAtMemoryLimit() bool {
	used, limit := f.sharedMemory()
	return used >= limit/100*99
}

// databaseFull reports the fullest of the databases that have their own limit, and cannot evict.
func databaseFull(f *facts) *Finding {
	limited := f.info.LimitedDatabases()
	maps.DeleteFunc(limited, func(db int, own client.Info) bool {
		return own.Int("full_percent") < 85 || f.canEvictIn(own["maxmemory_policy"], slices.Values([]int{db}))
	})
	if len(limited) == 0 {
		return nil
	}
	db := slices.MaxFunc(slices.Sorted(maps.Keys(limited)), func(a, b int) int {
		return cmp.Compare(limited[a].Int("full_percent"), limited[b].Int("full_percent"))
	})
	own, level, text := limited[db], Warning, "Database %d is nearly full. Its writes will fail at the limit."
	if own.Int("full_percent") >= 99 {
		level, text = Critical, "Database %d is full, so its writes fail."
	}
	return found(level, fmt.Sprintf(text, db),
		"%s of %s is in use, and the %s policy cannot evict any key. Raise its database-maxmemory or delete keys.",
		size(own.Int("used_memory")), size(own.Int("maxmemory")), own["maxmemory_policy"])
}

func (f *facts) canEvict() bool {
	shared := f.info.Databases()
	maps.DeleteFunc(shared, func(db int, _ int64) bool { return f.info.Database(db).Int("maxmemory") > 0 })
	return f.canEvictIn(f.info["maxmemory_policy"], maps.Keys(shared))
}

func (f *facts) canEvictIn(policy string, databases iter.Seq[int]) bool {
	for db := range databases {
		if strings.HasPrefix(policy, "volatile") && f.info.Parts("db"+strconv.Itoa(db)).Int("expires") > 0 {
			return true
		}
	}
	return strings.HasPrefix(policy, "allkeys")
}

// secondsToGrow extrapolates the slower half of the recent samples, so that one bulk load does not count as a trend.
func (f *facts) secondsToGrow(bytes int64) (seconds int64, grows bool) {
	const minSamples = 60
	memory := f.series("memory")
	if len(memory) < minSamples {
		return 0, false
	}
	half := len(memory) / 2
	rate := min(memory[half]-memory[0], memory[len(memory)-1]-memory[half]) / float64(half)
	return int64(float64(bytes) / max(rate, 1)), rate > 1
}

func evicting(f *facts) *Finding {
	count, when := f.recent("evicted", "evicted_keys")
	if count == 0 {
		return nil
	}
	return found(Note, "The server is evicting keys. This is normal for a cache, but otherwise means data loss.",
		"Evicted keys: %d %s. The eviction policy is %s.", count, when, f.info["maxmemory_policy"])
}

// hitPercent is the field sigrun_hit_ratio with the given suffix, in percent. It is 0 while there is no forecast.
func (f *facts) hitPercent(suffix string) float64 {
	ratio, _ := strconv.ParseFloat(f.info["sigrun_hit_ratio"+suffix], 64)
	return 100 * ratio
}

// leastGain is the smallest predicted gain worth a finding, in percentage points. Less may be an error of sampling.
const leastGain = 1

func moreMemory(f *facts) *Finding {
	now, twice := f.hitPercent(""), f.hitPercent("_2x_memory")
	if twice < now+leastGain {
		return nil
	}
	return found(Note, fmt.Sprintf("With twice the memory you would hit %.0f%%.", twice),
		"The hit rate is %.0f%%. It would be about %.0f%% with half of maxmemory, and %.0f%% with four times as much.",
		now, f.hitPercent("_half_memory"), f.hitPercent("_4x_memory"))
}

func betterPolicy(f *facts) *Finding {
	now, adaptive := f.hitPercent(""), f.hitPercent("_adaptive")
	if adaptive < now+leastGain {
		return nil
	}
	policy := f.info["maxmemory_policy"]
	scope, _, _ := strings.Cut(policy, "-")
	return found(Note, fmt.Sprintf("With the %s-adaptive policy you would hit %.0f%%.", scope, adaptive),
		"The hit rate is %.0f%% with %s, in the same memory.", now, policy)
}

func shortOfMemory(f *facts) *Finding {
	if f.info["sigrun_memory_short"] != "1" {
		return nil
	}
	return found(Warning, "The server is close to its memory limit, so it slows down or disconnects clients.",
		"The limit is %s, and the data takes %s. The log names the cause. Lower maxmemory, or raise the limit.",
		size(f.info.Int("sigrun_memory_limit")), size(f.info.Int("sigrun_memory_data_bytes")))
}

func saveFailed(f *facts) *Finding {
	for _, failure := range [][2]string{
		{"aof_last_write_status", "The server cannot write to the AOF, so it rejects writes."},
		{"rdb_last_bgsave_status", "The last snapshot failed."},
		{"aof_last_bgrewrite_status", "The last AOF rewrite failed, so the file keeps growing."},
	} {
		if f.info[failure[0]] == "err" {
			return found(Critical, failure[1],
				"%s is err. Check the server log. The usual causes are a full disk and wrong file permissions.",
				failure[0])
		}
	}
	return nil
}

func saveOld(f *facts) *Finding {
	changes, age := f.info.Int("rdb_changes_since_last_save"), f.now()-f.info.Int("rdb_last_save_time")
	if changes == 0 || f.info["aof_enabled"] == "1" || f.info["quorum_state"] != "" {
		return nil
	}
	if points, known := f.settings["save"]; known && points == "" {
		return found(Note, "Persistence is off, so a restart loses all unsaved changes.",
			"No save points are configured, and appendonly is off. This is fine for a cache.")
	}
	if age < 2*3600 {
		return nil
	}
	return found(Warning, "The last snapshot is "+duration(age)+" old.",
		"A crash would lose %d changes. Save more often, or turn on appendonly.", changes)
}

func aofStalls(f *facts) *Finding {
	count := f.info.Int("aof_delayed_fsync")
	if count == 0 {
		return nil
	}
	return found(Warning, "The disk has been too slow for the AOF.",
		"Calls to fsync that took over two seconds since startup: %d. Check what else uses the disk.", count)
}

func linkDown(f *facts) *Finding {
	if f.info["master_link_status"] != "down" {
		return nil
	}
	primary := f.info["master_host"] + ":" + f.info["master_port"]
	if f.info["master_sync_in_progress"] == "1" {
		return found(Warning, "This replica is performing a full sync.",
			"It has received %s from %s.", size(f.info.Int("master_sync_read_bytes")), primary)
	}
	return found(Critical, "This replica has lost its primary, so its data may be stale.",
		"The link to %s is down. %s", primary, f.info["master_link_down_reason"])
}

func replicaBehind(f *facts) *Finding {
	const maxSilence, maxLag = 10, 64 << 20 // seconds, bytes
	for i := 0; f.info["slave"+strconv.Itoa(i)] != ""; i++ {
		replica := f.info.Parts("slave" + strconv.Itoa(i))
		lag := f.info.Offset() - replica.Int("offset")
		if replica["state"] == "online" && (replica.Int("lag") > maxSilence || lag > maxLag) {
			return found(Warning, "The replica "+replica["ip"]+":"+replica["port"]+" is behind.",
				"Its replication lag is %s, and it last reported %s ago. A failover could lose those writes.",
				size(lag), duration(replica.Int("lag")))
		}
	}
	return nil
}

func syncLoop(f *facts) *Finding {
	const tooMany = 3
	counts := map[string]int{}
	for _, detail := range f.details("full-sync", time.Hour) {
		replica, reason, _ := strings.Cut(detail, ": ")
		counts[replica]++
		if counts[replica] >= tooMany && !strings.Contains(reason, "backup") {
			return found(Warning, "The replica "+replica+" keeps starting full syncs.",
				"There were at least %d in the last hour, because %s.", tooMany, reason)
		}
	}
	return nil
}

func unreplicatedWrites(f *facts) *Finding {
	files := f.details("unreplicated-writes", 24*time.Hour)
	if files == nil {
		return nil
	}
	return found(Warning, "A failover discarded some writes. The server saved them to a file.",
		"Review %s in the data directory, and replay the writes that you need.", strings.Join(files, ", "))
}

func clusterDown(f *facts) *Finding {
	state := f.info["cluster_state"]
	isUp := state == "ok" && f.info.Int("cluster_slots_fail") == 0
	if state == "" || isUp || f.info["shard_problem"] != "" { // shardProblem says more
		return nil
	}
	return found(Critical, "Some or all of the cluster's keys are unavailable.",
		"The state is %s, and %d of 16384 slots have a working primary.", state, f.info.Int("cluster_slots_ok"))
}

func groupDegraded(f *facts) *Finding {
	state, problem := f.info["quorum_state"], f.info["quorum_problem"]
	const evidence = "%s of %s voters are up. %s"
	args := []any{f.info["quorum_voters_up"], f.info["quorum_voters"], problem}
	switch {
	case f.info.GroupOutage() != "":
		return found(Critical, "The group has no leader, so it cannot serve requests.", evidence, args...)
	case problem != "":
		return found(Critical, "The group needs manual intervention.", evidence, args...)
	case state != "" && state != "ok":
		return found(Warning, "The group is "+state+". It may not survive another failure.", evidence, args...)
	}
	return nil
}

func monitoredDown(f *facts) *Finding {
	for i := 0; f.info["master"+strconv.Itoa(i)] != ""; i++ {
		if m := f.info.Parts("master" + strconv.Itoa(i)); m["status"] != "ok" {
			return found(Critical, "The primary of "+m["name"]+" is down.",
				"This Sentinel reports %s as %s.", m["address"], m["status"])
		}
	}
	return nil
}

func connections(f *facts) *Finding {
	open, limit := f.info.Int("connected_clients"), f.info.Int("maxclients")
	if count, when := f.recent("rejected", "rejected_connections"); count > 0 {
		return found(Warning, "The server has rejected connections.",
			"It rejected %d %s. Open connections: %d of %d (maxclients).", count, when, open, limit)
	}
	if limit > 0 && open*10 >= limit*9 {
		return found(Warning, "The server is close to its connection limit.",
			"Open connections: %d of %d (maxclients).", open, limit)
	}
	return nil
}

func noPassword(f *facts) *Finding {
	isOpen := slices.Contains(f.defaultUser, "on") && slices.Contains(f.defaultUser, "nopass")
	asksForCertificates := f.settings["port"] == "0" && f.settings["tls-auth-clients"] == "yes"
	isReachable := slices.ContainsFunc(strings.Fields(cmp.Or(f.settings["bind"], "*")), func(host string) bool {
		addr, _ := netip.ParseAddr(strings.TrimPrefix(host, "-"))
		return !addr.IsLoopback() && host != "localhost"
	})
	isUnprotected := f.settings["protected-mode"] == "no" || f.settings["protected-mode"] == "private"
	if !isOpen || !isReachable || asksForCertificates || !isUnprotected {
		return nil
	}
	return found(Critical, "Anybody on the network can use this server without a password.",
		"The default user has nopass, protected-mode is off, and bind is %q.", f.settings["bind"])
}

func certificateEnds(f *facts) *Finding {
	const soon = 14 * 86400
	for _, kind := range []string{"server", "client", "ca"} {
		serial, left := f.info["tls_"+kind+"_cert_serial"], f.info.Int("tls_"+kind+"_cert_expires_in_seconds")
		const evidence = "Renew the %s certificate (serial number %s)."
		switch {
		case serial == "" || serial == "none":
		case left <= 0:
			return found(Critical, "A TLS certificate has expired.", evidence, kind, serial)
		case left < soon:
			return found(Warning, "A TLS certificate expires in "+duration(left)+".", evidence, kind, serial)
		}
	}
	return nil
}

func keysInUse(f *facts) *Finding {
	total := f.info.Parts("cmdstat_keys")
	calls, micros, when := total.Int("calls"), total.Int("usec"), "since startup"
	if f.commands.Elems != nil {
		calls, when = 0, "in the last hour"
	}
	for _, c := range f.commands.Elems {
		if c.Field("command").Text == "keys" {
			calls, micros = c.Field("calls").Int(), c.Field("usec").Int()
		}
	}
	if calls == 0 {
		return nil
	}
	return found(Warning, "A client uses KEYS, which blocks other clients while it scans all keys.",
		"Calls %s: %d, averaging %.1f ms. Use SCAN instead.", when, calls, float64(micros/calls)/1000)
}

func busyLoop(f *facts) *Finding {
	const seconds, percent = 30, 90
	busy := f.series("busiest-loop")
	if len(busy) < seconds || slices.Min(busy[len(busy)-seconds:]) < percent {
		return nil
	}
	return found(Warning, "An event loop thread is saturated, which increases latency.",
		"It has used over %d%% of a core for the last %d seconds.", percent, seconds)
}

func ineffectiveSettings(f *facts) *Finding {
	if f.info["sigrun_version"] == "" {
		return nil
	}
	defaults := config.New(config.Options{})
	var names []string
	for _, id := range config.All() {
		if value, known := f.settings[id.Name()]; known && !id.Effective() && value != defaults.Text(id) {
			names = append(names, id.Name())
		}
	}
	if names == nil {
		return nil
	}
	return found(Note, "Some settings have no effect in Sigrun.", "You can remove %s.", strings.Join(names, ", "))
}

func unsavedSettings(f *facts) *Finding {
	changes := f.unsaved("config-set", "config-rewrite")
	if changes == nil {
		return nil
	}
	return found(Note, "Settings were changed at run time, and a restart may undo the changes.",
		"Run CONFIG REWRITE to save: %s.", strings.Join(changes, ", "))
}

func unsavedUsers(f *facts) *Finding {
	event, command := "config-rewrite", "CONFIG REWRITE"
	if f.settings["aclfile"] != "" {
		event, command = "acl-save", "ACL SAVE"
	}
	if f.unsaved("acl-change", event) == nil {
		return nil
	}
	return found(Warning, "Changes to users are not saved, so a restart undoes them.", "Run %s to save them.", command)
}
