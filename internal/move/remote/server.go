package remote

import (
	"context"

	"sigrun/internal/client"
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
