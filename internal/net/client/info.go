package client

import (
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
