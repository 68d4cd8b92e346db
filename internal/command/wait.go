package command

import (
	"math"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/base/num"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/keyspace"
)

// Wait is the error of an admission check or a handler that cannot go on yet. No client receives it, so whoever wraps a
// handler must pass it on as it is. A handler may return it only if Ctx.MayBlock, and must have written no reply.
//
// A wait has one of three forms:
//
//   - Start again, with Until alone. The command has changed nothing. Its request stays in the client's input, and goes
//     through admission again when the event has fired. A read that may be slow needs this form, because a command can
//     leave its loop only in a tick.
//   - Continue, with Until and Then. The command has begun. When the event has fired, Then runs on the client's loop,
//     without admission and with the command's partitions locked. It replies, or waits again for the same reason.
//   - Keys. The writer that makes one of them ready runs the command's handler again, before it unlocks its partitions.
//     If the handler waits again, only its RetryAt counts.
type Wait struct {
	Reason *Reason
	// Until is what to wait for. Get it from its signal before testing the condition.
	Until event.Event
	// Waiter, unless nil, is the request's place in a line, and Until is its turn. The end of the wait gives it up.
	Waiter *event.Waiter

	Then Handler
	// AllPartitions has Then run with all partitions locked, not only with those of the command's keys.
	AllPartitions bool

	Keys  KeyWait
	Fetch Fetch

	// Job is for the next run of the command, which finds this wait in Ctx.Resumed.
	Job     any
	Timeout Timeout
	// Ended, unless nil, is called exactly once, however the wait ends. It must not block. A wait that was woken ends
	// after the run that follows, unless Then returns this very Wait with a new Until.
	Ended func()
}

// KeyWait is what a command such as BLPOP waits for.
type KeyWait struct {
	// Any is the first elements of Ctx.Keys, or all. The command runs again when one holds a value of the class.
	Any   []keyspace.Key
	Class string
	// Gone has the command run again also when a key has vanished.
	Gone bool
	// RetryAt, unless 0, is when the command runs again although no key has changed.
	RetryAt clock.UnixMilli
}

// Fetch is what a request with cold values waits for.
type Fetch struct {
	Values keyspace.Fetch // empty in any other wait
	Count  int            // how many such waits the request has had in a row, including this one
}

// Timeout is how a wait ends without its event.
type Timeout struct {
	At    clock.UnixMilli      // 0 for never
	Reply func(w *resp.Writer) // also for CLIENT UNBLOCK
}

// TimeoutError returns a Timeout whose reply is an error.
func TimeoutError(at clock.UnixMilli, text string) Timeout {
	return Timeout{at, func(w *resp.Writer) { w.Error(text) }}
}

// Error implements error.
func (w *Wait) Error() string { return "ERR the command has to wait: " + w.Reason.Name }

// OnKeys reports whether the wait is for keys.
func (w *Wait) OnKeys() bool { return w.Reason == ForKeys }

// StartsAgain reports whether the request stays in its client's input.
func (w *Wait) StartsAgain() bool { return w.Then == nil && !w.OnKeys() }

// WaitOf returns err if it is a wait, and otherwise nil.
func WaitOf(err error) *Wait {
	wait, _ := err.(*Wait)
	return wait
}

// WaitForStall returns the wait of a request that has met a partition which a slow command holds.
func WaitForStall(stall event.Event) *Wait { return &Wait{Reason: ForSlowCommand, Until: stall} }

// WaitForKeys returns a wait for keys that ends with a null array at a time, or with 0 never.
func WaitForKeys(keys KeyWait, until clock.UnixMilli) *Wait {
	return &Wait{Reason: ForKeys, Keys: keys, Timeout: Timeout{until, (*resp.Writer).NullArray}}
}

// WaitForTask returns the wait of a command that leaves its work to another goroutine. Any goroutine may call done,
// once, and even before the handler has returned. done never blocks, and reply then runs on the client's loop.
func WaitForTask() (wait *Wait, done func(reply Handler)) {
	var finished event.Signal
	var then Handler
	wait = &Wait{Reason: ForTask, Until: finished.Next(), Then: func(c *Ctx) error { return then(c) }}
	return wait, func(reply Handler) {
		then = reply
		finished.Fire()
	}
}

// StatusOrError returns a handler that fails with err, or replies with a simple string if err is nil.
func StatusOrError(status string, err error) Handler {
	return func(c *Ctx) error {
		if err == nil {
			c.W.SimpleString(status)
		}
		return err
	}
}

// Resume tells a request that starts again what its handler has waited for.
func (c *Ctx) Resume(wait *Wait) { c.Resumed, c.resumedAt = wait, c.Tx.Stats }

// MayBlock reports whether the command may wait. Only a client's own request may, and no part of a transaction, a
// script or a replay.
func (c *Ctx) MayBlock() bool { return c.Caller != nil && !c.Nested() }

// mayStartAgain reports whether the command may wait, and its request is still in the client's input.
func (c *Ctx) mayStartAgain() bool {
	return c.MayBlock() && (c.Resumed == nil || c.Resumed.StartsAgain())
}

const (
	errTimeoutFloat    = ReplyError("ERR timeout is not a float or out of range")
	errTimeoutInt      = ReplyError("ERR timeout is not an integer or out of range")
	errTimeoutNegative = ReplyError("ERR timeout is negative")
	errTimeoutRange    = ReplyError("ERR timeout is out of range")
)

// TimeoutSeconds is when a timeout b in seconds ends, for Timeout.At.
func (c *Ctx) TimeoutSeconds(b []byte) (until clock.UnixMilli, err error) {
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

// TimeoutMillis is when a timeout b in milliseconds ends, for Timeout.At.
func (c *Ctx) TimeoutMillis(b []byte) (until clock.UnixMilli, err error) {
	n, ok := num.ParseInt(b)
	if !ok {
		return 0, errTimeoutInt
	}
	return c.until(n)
}

func (c *Ctx) until(ms int64) (clock.UnixMilli, error) {
	switch {
	case ms < 0:
		return 0, errTimeoutNegative
	case ms == 0:
		return 0, nil
	case ms > math.MaxInt64-int64(c.Now()):
		return 0, errTimeoutRange
	}
	return c.Now().AddMillis(ms), nil
}
