package command

import (
	"math"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/base/num"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/keyspace"
)

// Wait is the error by which an admission check or a handler suspends a request. It is never sent to a client, so code
// that wraps a handler must return it unchanged. A handler may return it only if Ctx.MayBlock is true, and must have
// written no reply.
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
	// Until is the event to wait for. Get it from its signal before testing the condition, or a wakeup can be lost.
	Until event.Event
	// Waiter, unless nil, is the request's entry in a wait queue. Until then fires when the request may proceed. The
	// entry is removed when the wait ends.
	Waiter *event.Waiter

	Then Handler
	// AllPartitions makes Then run with all partitions locked, instead of only the partitions of the command's keys.
	AllPartitions bool

	Keys  KeyWait
	Fetch Fetch

	// Job carries state to the command's next run, which finds it in Ctx.Resumed.Job.
	Job     any
	Timeout Timeout
	// Ended, unless nil, is called exactly once, however the wait ends. It must not block. After a wakeup it is called
	// once the command has run again, unless Then prolongs the wait by returning the same Wait with a new Until.
	Ended func()
}

// KeyWait is what a command such as BLPOP waits for.
type KeyWait struct {
	// Any lists the keys to wait for, and must be a prefix of Ctx.Keys. The command runs again when one of them holds a
	// value of the type named by Class.
	Any   []keyspace.Key
	Class string
	// WakeOnDelete also wakes the command when one of the keys is deleted.
	WakeOnDelete bool
	// RetryAt, unless 0, is when the command runs again although no key has changed.
	RetryAt clock.UnixMilli
}

// Fetch describes the reads from the disk tier that a request waits for.
type Fetch struct {
	Values keyspace.Fetch // empty unless the request waits for cold values
	Count  int            // consecutive fetches by this request, including this one
}

// Timeout holds the deadline of a wait, and the reply to send when it passes.
type Timeout struct {
	At    clock.UnixMilli      // 0 for never
	Reply func(w *resp.Writer) // writes the timeout reply; CLIENT UNBLOCK uses it too
}

// TimeoutError returns a Timeout whose reply is an error.
func TimeoutError(at clock.UnixMilli, text string) Timeout {
	return Timeout{at, func(w *resp.Writer) { w.Error(text) }}
}

// Error implements error.
func (w *Wait) Error() string { return "ERR the command has to wait: " + w.Reason.Name }

// OnKeys reports whether the wait is for keys.
func (w *Wait) OnKeys() bool { return w.Reason == ForKeys }

// StartsAgain reports whether the request stays in the client's input buffer, and restarts from the beginning after the
// wait.
func (w *Wait) StartsAgain() bool { return w.Then == nil && !w.OnKeys() }

// WaitOf returns err if it is a wait, and otherwise nil.
func WaitOf(err error) *Wait {
	wait, _ := err.(*Wait)
	return wait
}

// WaitForStall returns the Wait for a request that needs a partition held by a slow command. stall fires when that
// command ends.
func WaitForStall(stall event.Event) *Wait { return &Wait{Reason: ForSlowCommand, Until: stall} }

// WaitForKeys returns a Wait for keys that times out with a null array at until. If until is 0, it never times out.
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

// Resume records in c.Resumed the wait after which the request is restarting.
func (c *Ctx) Resume(wait *Wait) { c.Resumed, c.resumedAt = wait, c.Tx.Stats }

// MayBlock reports whether the command may wait. Only a client's top-level request may, not a command in a transaction,
// a script or a replay.
func (c *Ctx) MayBlock() bool { return c.Caller != nil && !c.Nested() }

// mayStartAgain reports whether the command may wait and then restart, which requires that its request is still in the
// client's input buffer.
func (c *Ctx) mayStartAgain() bool {
	return c.MayBlock() && (c.Resumed == nil || c.Resumed.StartsAgain())
}

const (
	errTimeoutFloat    = ReplyError("ERR timeout is not a float or out of range")
	errTimeoutInt      = ReplyError("ERR timeout is not an integer or out of range")
	errTimeoutNegative = ReplyError("ERR timeout is negative")
	errTimeoutRange    = ReplyError("ERR timeout is out of range")
)

// TimeoutSeconds parses a timeout in seconds, and returns the deadline for Timeout.At. A timeout of 0 returns 0, which
// means never.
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

// TimeoutMillis parses a timeout in milliseconds, and returns the deadline for Timeout.At. A timeout of 0 returns 0,
// which means never.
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
