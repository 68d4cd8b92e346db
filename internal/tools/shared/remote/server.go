package remote

import (
	"context"
	"strings"

	"sigrun/internal/net/client"
)

// Clients returns the fields of each line of CLIENT LIST.
func (c *Conn) Clients(ctx context.Context) (clients []client.Info, err error) {
	list, err := c.Do(ctx, "CLIENT", "LIST")
	for line := range strings.Lines(list.Text) {
		fields := client.Info{}
		for field := range strings.FieldsSeq(line) {
			name, value, _ := strings.Cut(field, "=")
			fields[name] = value
		}
		clients = append(clients, fields)
	}
	return clients, err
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
	if !c.Lacks("PEXPIRETIME") {
		times, err = c.askTimes(ctx, "PEXPIRETIME", keys, 0)
		if !Unknown(err) {
			return times, true, err
		}
	}
	times, err = c.askTimes(ctx, "PTTL", keys, c.Now())
	return times, false, err
}

// askTimes runs a command for each key, and adds base to the replies that are not negative.
func (c *Conn) askTimes(ctx context.Context, command string, keys []string, base int64) (times []int64, err error) {
	replies, err := c.DoAll(ctx, ForKeys(command, keys)...)
	for _, reply := range replies {
		at := reply.Int()
		if at >= 0 {
			at += base
		}
		times = append(times, at)
	}
	return times, err
}
