package client

import (
	"iter"
	"strconv"
	"strings"
)

// Info holds the fields of an INFO reply.
type Info map[string]string

// ParseInfo splits the text of INFO or CLUSTER INFO into its fields.
func ParseInfo(text string) Info {
	info := Info{}
	for line := range strings.SplitSeq(text, "\r\n") {
		if name, value, ok := strings.Cut(line, ":"); ok {
			info[name] = value
		}
	}
	return info
}

// Int returns a numeric field, or 0.
func (i Info) Int(name string) int64 { return Reply{Text: i[name]}.Int() }

// Parts splits a field of the form a=1,b=2.
func (i Info) Parts(name string) Info {
	parts := Info{}
	for part := range strings.SplitSeq(i[name], ",") {
		name, value, _ := strings.Cut(part, "=")
		parts[name] = value
	}
	return parts
}

// Databases returns the number of keys in each database that has any.
func (i Info) Databases() map[int]int64 {
	keys := map[int]int64{}
	for name := range i {
		if db, err := strconv.Atoi(strings.TrimPrefix(name, "db")); err == nil {
			keys[db] = i.Parts(name).Int("keys")
		}
	}
	return keys
}

// Database returns the parts of a database's line in the section Databases, which only Sigrun has.
func (i Info) Database(db int) Info { return i.Parts("database_" + strconv.Itoa(db)) }

// LimitedDatabases returns [Info.Database] for each database that has its own memory limit.
func (i Info) LimitedDatabases() map[int]Info {
	limited := map[int]Info{}
	for name := range i {
		db, err := strconv.Atoi(strings.TrimPrefix(name, "database_"))
		if err == nil && i.Database(db).Int("maxmemory") > 0 {
			limited[db] = i.Database(db)
		}
	}
	return limited
}

// Keys returns the number of keys in all databases.
func (i Info) Keys() (total int64) {
	for _, n := range i.Databases() {
		total += n
	}
	return total
}

// Offset returns the replication offset, in bytes.
func (i Info) Offset() int64 { return i.Int("master_repl_offset") }

// ColdBytes is the memory that the values in the server's tier on disk would take. It is 0 without a tier.
func (i Info) ColdBytes() int64 { return i.Int("tier_plain_bytes") }

// TierCapacity is how many bytes of values the server's tier on disk can hold. It is 0 without a tier.
func (i Info) TierCapacity() int64 { return i.Int("tier_capacity_bytes") }

// IsReplica reports whether the server has a primary.
func (i Info) IsReplica() bool { return i["role"] == "slave" }

// Follows reports whether the server is a connected replica with the same replication ID as other.
func (i Info) Follows(other Info) bool {
	return i["master_link_status"] == "up" && i["master_replid"] == other["master_replid"]
}

// IsSigrun reports whether the server is neither Valkey nor Redis.
func (i Info) IsSigrun() bool { return i["sigrun_version"] != "" }

// Product returns the product and its version. Sigrun and Valkey also report the versions that they stand in for.
func (i Info) Product() string {
	switch {
	case i.IsSigrun():
		return "Sigrun " + i["sigrun_version"]
	case i["valkey_version"] != "":
		return "Valkey " + i["valkey_version"]
	}
	return "Redis " + i["redis_version"]
}

// IsSentinel reports whether the server is a Sentinel.
func (i Info) IsSentinel() bool { return i["sentinel_masters"] != "" }

// InCluster reports whether the server is a cluster node.
func (i Info) InCluster() bool { return i["cluster_enabled"] == "1" }

// InGroup reports whether the server is a member of a quorum group.
func (i Info) InGroup() bool { return i["quorum_state"] != "" }

// Identity returns a name that lasts as long as a primary's settings and acknowledged writes do. A server forgets
// both when it restarts. A group keeps them under any leader, and has one replication ID for life.
func (i Info) Identity() string {
	if i.InGroup() {
		return i["master_replid"]
	}
	return i["run_id"]
}

// Numbered yields the parts of the fields name0, name1 and so on.
func (i Info) Numbered(name string) iter.Seq[Info] {
	return func(yield func(Info) bool) {
		for n := 0; i[name+strconv.Itoa(n)] != ""; n++ {
			if !yield(i.Parts(name + strconv.Itoa(n))) {
				return
			}
		}
	}
}
