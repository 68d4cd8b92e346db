package remote

import (
	"context"
	"strconv"
	"strings"
)

// Info holds the fields of an INFO reply.
type Info map[string]string

// Info asks for one section of INFO, or for "default" or "all".
func (c *Conn) Info(ctx context.Context, section string) (Info, error) {
	r, err := c.Do(ctx, "INFO", section)
	info := Info{}
	for line := range strings.SplitSeq(r.Text, "\r\n") {
		if name, value, ok := strings.Cut(line, ":"); ok {
			info[name] = value
		}
	}
	return info, err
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

// IsReplica reports whether the server has a primary.
func (i Info) IsReplica() bool { return i["role"] == "slave" }

// Follows reports whether the server is a connected replica with the history of other.
func (i Info) Follows(other Info) bool {
	return i["master_link_status"] == "up" && i["master_replid"] == other["master_replid"]
}

// Libraries returns the code of each function library by name. A server that is too old for
// functions has none.
func (c *Conn) Libraries(ctx context.Context) (map[string]string, error) {
	r, err := c.Do(ctx, "FUNCTION", "LIST", "WITHCODE")
	if err != nil && !Unknown(err) {
		return nil, err
	}
	code := map[string]string{}
	for _, library := range r.Elems {
		code[library.Field("library_name").Text] = library.Field("library_code").Text
	}
	return code, nil
}

// Expiries returns when each key expires, in milliseconds since the epoch, or a negative number
// if it does not. Before Redis 7.0 the times are estimates, and exact is false.
func (c *Conn) Expiries(ctx context.Context, keys []string) (times []int64, exact bool, err error) {
	name, base := "PEXPIRETIME", int64(0)
	if c.Lacks(name) {
		name, base = "PTTL", c.Now()
	}
	replies, err := c.All(ctx, ForKeys(name, keys)...)
	if base == 0 && Unknown(err) {
		return c.Expiries(ctx, keys)
	}
	for _, r := range replies {
		at := r.Int()
		if at >= 0 {
			at += base
		}
		times = append(times, at)
	}
	return times, base == 0, err
}
