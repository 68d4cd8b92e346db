package command

import (
	"math"

	"sigrun/internal/base/num"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/keyspace"
)

// Block is how a command waits that found nothing to do.
type Block struct {
	// Until is when the waiting ends, in Unix milliseconds; 0 for never.
	Until int64
	// Timeout writes the reply when it ends so.
	Timeout func(w *resp.Writer)

	// Keys are what it waits for: the first elements of Ctx.Keys, or all. When
	// one of them holds a value of the class, the command runs again.
	Keys  []keyspace.Key
	Class string
	// Gone has the command run again also when a key has vanished.
	Gone bool
	// Retry, unless 0, is when the command runs again although no key has changed, in Unix
	// milliseconds. Each run that waits anew sets it anew.
	Retry int64

	// Done is what it waits for if it has no Keys: when it reports true, having
	// written the reply, the waiting is over. It is asked from time to time.
	Done func(w *resp.Writer) bool

	// Ready is what it waits for if it has neither: when it reports true the command
	// runs again, and finds Job in Ctx.Resumed. If that waits anew, it is for the same.
	// A read passes admission again first, and may be refused then.
	Ready func() bool
	Job   any
	// AllShards has a write run again with all shards locked, not only with those of its keys.
	AllShards bool

	// Ended, unless nil, is called when the waiting is over, also because the client has
	// gone. It must not block. If the command waits anew, only the Ended of its last wait is called.
	Ended func()
}

// MayBlock reports whether the command may wait: not as part of something else,
// nor for anybody but a client.
func (c *Ctx) MayBlock() bool { return c.Caller != nil && !c.Nested() }

// Block has the client wait. The command has changed nothing and written
// nothing.
func (c *Ctx) Block(b Block) error {
	c.Outcome.Block = &b
	return nil
}

const (
	errTimeoutFloat    = ReplyError("ERR timeout is not a float or out of range")
	errTimeoutInt      = ReplyError("ERR timeout is not an integer or out of range")
	errTimeoutNegative = ReplyError("ERR timeout is negative")
	errTimeoutRange    = ReplyError("ERR timeout is out of range")
)

// TimeoutSeconds is when a timeout b in seconds ends, for Block.Until.
func (c *Ctx) TimeoutSeconds(b []byte) (until int64, err error) {
	x, ok := num.ParseLongDouble(b)
	if !ok {
		return 0, errTimeoutFloat
	}
	ms, ok := x.CeilMillis()
	switch {
	case !ok && b[0] == '-':
		return 0, errTimeoutNegative
	case !ok:
		return 0, errTimeoutRange
	}
	return c.until(ms)
}

// TimeoutMillis is when a timeout b in milliseconds ends, for Block.Until.
func (c *Ctx) TimeoutMillis(b []byte) (until int64, err error) {
	n, ok := num.ParseInt(b)
	if !ok {
		return 0, errTimeoutInt
	}
	return c.until(n)
}

func (c *Ctx) until(ms int64) (int64, error) {
	switch {
	case ms < 0:
		return 0, errTimeoutNegative
	case ms == 0:
		return 0, nil
	case ms > math.MaxInt64-c.Now():
		return 0, errTimeoutRange
	}
	return c.Now() + ms, nil
}
