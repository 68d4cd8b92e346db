package remote

import (
	"cmp"
	"context"
	"io"
	"strings"

	"sigrun/internal/base/version"
	"sigrun/internal/net/client"
)

// Info holds the fields of an INFO reply.
type Info = client.Info

// Info asks for one section of INFO, or for "default" or "all".
func (c *Conn) Info(ctx context.Context, section string) (Info, error) {
	r, err := c.Do(ctx, "INFO", section)
	return client.ParseInfo(r.Text), err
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

// Calls returns how often each command has succeeded, by the section commandstats of INFO. The
// names are in lower case, and those of subcommands have the form "xgroup|create".
func Calls(info Info) map[string]int64 {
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

// Snapshot poses as a replica on a connection of its own. read gets the RDB file, and possibly
// more bytes after its end.
func (c *Conn) Snapshot(ctx context.Context, read func(file io.Reader) error) error {
	link := &Conn{Endpoint: c.Endpoint, Timeout: c.Timeout}
	defer link.Close()
	// A server may refuse each of these. They ask for a file that needs no disk, that is followed
	// by no writes, and that can hold all types.
	_, err := link.Pipeline(ctx, Command{"REPLCONF", "capa", "eof"}, Command{"REPLCONF", "rdb-only", "1"},
		Command{"REPLCONF", "version", version.Valkey})
	if err != nil {
		return err
	}
	var failure error
	err = link.exchange(ctx, []Command{{"PSYNC", "?", "-1"}}, func() error {
		for {
			line, err := link.in.ReadString('\n')
			switch {
			case err != nil:
				return err
			case line[0] == '-':
				failure = &Refusal{c.Addr, "PSYNC", strings.TrimSpace(line[1:])}
				return nil
			case line[0] == '$':
				failure = read(link.in)
				return nil
			}
		}
	})
	return cmp.Or(err, failure)
}
