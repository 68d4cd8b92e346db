package remote

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/net/client"
)

// Info asks for one section of INFO, or for "default", "all" or "everything".
//
// Managed services leave sections out, which must not pass for zeros. So a section that is asked for by name and is
// missing counts as a refusal. Info makes up for a missing Keyspace by counting the keys of each database.
func (c *Conn) Info(ctx context.Context, section string) (client.Info, error) {
	reply, err := c.Do(ctx, "INFO", section)
	if err != nil {
		return nil, err
	}
	info := client.ParseInfo(reply.Text)
	has := func(section string) bool { return strings.Contains(strings.ToLower(reply.Text), "# "+section+"\r") }
	isWhole := slices.Contains([]string{"default", "all", "everything"}, section)
	switch {
	case info.IsSentinel() || info.IsSigrun():
	case (isWhole || section == "keyspace") && !has("keyspace"):
		return info, c.countKeys(ctx, info)
	case !isWhole && !has(section):
		return nil, &Refusal{c.Addr, "INFO", client.Error("it has no section " + section)}
	}
	return info, nil
}

// countKeys adds the lines of the section Keyspace to info. Its error is no refusal, which callers might put up with.
func (c *Conn) countKeys(ctx context.Context, info client.Info) error {
	const maxDatabases = 1 << 16 // a proxy might accept any number
	selected := c.db
	for db := range maxDatabases {
		err := c.Select(ctx, db)
		if db > 0 && Refused(err) && !HasCode(err, "NOPERM") { // there are no more
			return c.Select(ctx, selected)
		}
		size, sizeErr := c.Do(ctx, "DBSIZE")
		if err := cmp.Or(err, sizeErr); Refused(err) {
			return fmt.Errorf("cannot tell which keys %s has, because its INFO lacks the keyspace: %v", c.Addr, err)
		} else if err != nil {
			return err
		}
		if size.Int() > 0 {
			info["db"+strconv.Itoa(db)] = "keys=" + size.Text
		}
	}
	return fmt.Errorf("cannot tell how many databases %s has", c.Addr)
}

// Calls returns how often each command has succeeded, by the section commandstats of INFO. The
// names are in lower case, and those of subcommands have the form "xgroup|create".
func Calls(info client.Info) map[string]int64 {
	calls := map[string]int64{}
	for field := range info {
		name, isCommand := strings.CutPrefix(field, "cmdstat_")
		if !isCommand {
			continue
		}
		stats := info.Parts(field)
		if n := stats.Int("calls") - stats.Int("failed_calls"); n > 0 {
			calls[strings.ToLower(name)] = n
		}
	}
	return calls
}
