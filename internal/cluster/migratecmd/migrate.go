// Package migratecmd implements MIGRATE, which moves keys to another server.
//
// The target may be slow or dead, so loops avoid waiting for it. The command serializes
// the values as DUMP does, with their partitions locked. A goroutine then sends them while
// the client blocks, as in BLPOP. Once the target has stored them, the command runs
// again. It deletes the keys that are unchanged and resends the others, replacing the
// target's copies. After a few attempts it sends with the partitions locked, so that it is
// sure to finish. A transaction or script must be atomic, so there the partitions stay
// locked throughout.
//
// The package also has LIFTLIMITS, with which a source announces large values to its target.
package migratecmd

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"math"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/memory/budget"
	"sigrun/internal/net/client"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/logs"
)

const (
	// defaultTimeout replaces timeouts that are not positive.
	defaultTimeout = time.Second
	// maxTimeout is about a hundred days. Longer ones could overflow.
	maxTimeout = (1 << 53) * time.Nanosecond
	// maxRounds is how often values are sent while other clients may change them.
	maxRounds = 3
)

const (
	errKeyWithKeys = command.ReplyError(
		"ERR When using MIGRATE KEYS option, the key argument must be set to the empty string")
	errTimeout = command.ReplyError("IOERR error or timeout reading to target instance")
)

// The positions of the fixed arguments.
const (
	argHost = 1 + iota
	argPort
	argKey
	argDB
	argTimeout
	argOptions
)

// Options are what MIGRATE needs from the server.
type Options struct {
	Pool     *Pool
	Outgoing *Outgoing
	Logf     logs.Func
	// Confirm is called once the values are serialized. It prevents sending values that a quorum group could still roll
	// back or has since overwritten. They are sent only if wait returns true. An error becomes the command's reply.
	Confirm func(c *command.Ctx) (wait func(context.Context) bool, err error)
	// HoldWrites pauses writes to a slot until release is called (see route.Router.HoldWrites). It is nil outside
	// cluster mode.
	HoldWrites func(slot int) (release func())
}

// Handlers returns the commands of this package by their names.
func Handlers(o Options) map[string]command.Handler {
	return map[string]command.Handler{"migrate": o.migrate, "liftlimits": liftLimits}
}

// job is one MIGRATE under way. While it sends, its goroutine owns it until sent fires.
type job struct {
	options Options
	request request
	db      int  // source database
	copy    bool // the option COPY
	replace bool // the option REPLACE

	values   []dumped
	pending  []int    // the indexes of the values that the next round sends
	payloads payloads // the current round's serialized values; send frees them
	rounds   int
	err      error        // the first error
	sent     event.Signal // fires at the end of each round
	wait     command.Wait // reused for every round

	ctx     context.Context // cancelled when the client stops waiting
	cancel  func()
	memory  budget.Budget // accounts for the payloads' memory
	release func()        // ends Options.HoldWrites; nil once finish has scheduled the call
}

// migrate is MIGRATE. It replies OK, or NOKEY if none of the keys exists.
func (o Options) migrate(c *command.Ctx) error {
	inCluster := o.HoldWrites != nil
	j := &job{options: o, request: request{asking: inCluster, compress: !c.Settings.Dump.Plain, logf: o.Logf}}
	j.db = c.Tx.DB()
	if err := j.parse(c); err != nil {
		return err
	}
	return c.WithScratch(estimateSize(c), func() error { return j.begin(c) })
}

// estimateSize returns about how many bytes the payloads of the command's keys will take.
func estimateSize(c *command.Ctx) (size int) {
	for _, k := range c.Keys {
		if o, ok := c.Tx.LookupNoTouch(k); ok {
			size += o.Rec.Size() + o.PlainSize()
		}
	}
	return size
}

// begin serializes the values, and sends them for the first time.
func (j *job) begin(c *command.Ctx) error {
	for _, k := range c.Keys {
		if v, ok := j.payloads.add(c, k); ok {
			v.key = bytes.Clone(k.B)
			j.pending = append(j.pending, len(j.values))
			j.values = append(j.values, v)
		}
	}
	c.NoEffect()
	if len(j.values) == 0 {
		c.W.SimpleString("NOKEY")
		return nil
	}

	confirmed, err := j.options.Confirm(c)
	if err != nil {
		j.payloads.free()
		return err
	}
	if j.options.HoldWrites != nil {
		j.release = j.options.HoldWrites(c.Keys[0].Slot())
	}
	j.memory = c.KeepScratch()
	j.ctx, j.cancel = context.WithCancel(context.Background())
	if c.MayBlock() {
		return j.sendInBackground(c, confirmed)
	}
	defer j.close()
	j.send(c.Now(), confirmed)
	return j.finish(c)
}

// close cancels any transfer in progress, releases the job's memory and resumes writes to the slot.
func (j *job) close() {
	j.cancel()
	j.memory.Close()
	if j.release != nil {
		j.release()
	}
}

// parse reads MIGRATE host port key|"" db timeout [COPY] [REPLACE] [AUTH password |
// AUTH2 user password] [KEYS key [key …]]. The keys are in c.Keys already.
func (j *job) parse(c *command.Ctx) error {
	if err := j.parseOptions(c); err != nil {
		return err
	}

	r := &j.request
	numbers := c.ArgsTo(argDB, argOptions)
	r.db = numbers.Int()
	millis := numbers.Int()
	if err := numbers.Err(); err != nil {
		return err
	}
	r.timeout = defaultTimeout
	if millis > 0 {
		r.timeout = time.Duration(min(millis, maxTimeout.Milliseconds())) * time.Millisecond
	}

	r.host = string(c.Arg(argHost))
	port, _ := num.ParseInt(c.Arg(argPort)) // as in Valkey, a bad port shows only when the dial fails
	r.port = uint16(port)
	return nil
}

func (j *job) parseOptions(c *command.Ctx) error {
	a := c.Args(argOptions)
	for a.More() {
		switch {
		case a.Flag("copy"):
			j.copy = true
		case a.Flag("replace"):
			j.replace = true
		case a.Flag("auth"):
			hideNext(c, &a, 1)
			password := string(a.Next())
			j.request.auth = []string{password}
		case a.Flag("auth2"):
			hideNext(c, &a, 2)
			user := string(a.Next())
			password := string(a.Next())
			j.request.auth = []string{user, password}
		case a.Flag("keys"):
			if len(c.Arg(argKey)) > 0 {
				return errKeyWithKeys
			}
			return nil
		default:
			hideNext(c, &a, a.Left()) // a password may follow
			return command.ErrSyntax
		}
	}
	return a.Err()
}

// hideNext keeps the next n arguments out of all logs.
func hideNext(c *command.Ctx, a *command.Args, n int) {
	for i := range n {
		c.Hide(len(c.Argv) - a.Left() + i)
	}
}

// sendInBackground sends the pending values, and blocks the client meanwhile.
func (j *job) sendInBackground(c *command.Ctx, confirmed func(context.Context) bool) error {
	j.wait = command.Wait{
		Reason: command.ForRemote, Until: j.sent.Next(), Then: j.resume, Ended: j.close,
		Timeout: command.TimeoutError(0, errTimeout.Error()),
	}
	now := c.Now()
	go func() {
		j.send(now, confirmed)
		j.sent.Fire()
	}()
	return &j.wait
}

// send sends the pending values, and notes which the target has stored.
func (j *job) send(now clock.UnixMilli, confirmed func(context.Context) bool) {
	defer j.payloads.freeNow()
	if !confirmed(j.ctx) {
		j.err = cmp.Or[error](j.err, errTimeout) // the client left, or is being dropped on loss of leadership
		return
	}
	r := &j.request
	r.replace = j.replace || j.rounds > 0 // a later round overwrites our own copies
	r.items = r.items[:0]
	for _, i := range j.pending {
		v := &j.values[i]
		ttl := int64(0)
		if v.expiry >= 0 {
			// The target adds the TTL to its own, later time, and that sum must not overflow.
			const lastExpiry = math.MaxInt64 - 1<<40
			ttl = max(min(v.expiry, lastExpiry).MillisSince(now), 1)
		}
		r.items = append(r.items, item{key: v.key, ttl: ttl, payload: v.payload})
		r.large = r.large || mayExceedLimits(v.payload)
	}

	remove := j.options.Outgoing.add(j.db, r.items)
	defer remove()
	stored, err := j.options.Pool.store(j.ctx, r)
	for n, i := range j.pending {
		v := &j.values[i]
		v.stored = stored[n]
		if v.stored && !j.copy {
			v.digest = sha256.Sum256(v.payload)
		}
	}
	j.err = cmp.Or(j.err, err)
	j.rounds++
}

// resume runs when a round has ended. It sends the values again that have changed meanwhile.
func (j *job) resume(c *command.Ctx) error {
	c.NoEffect()
	if err := j.findChanges(c); err != nil {
		j.payloads.free()
		return err
	}
	if len(j.pending) == 0 {
		j.payloads.free()
		return j.finish(c)
	}
	confirmed, err := j.options.Confirm(c)
	if err != nil {
		j.payloads.free()
		return err
	}
	if j.rounds < maxRounds {
		return j.sendInBackground(c, confirmed)
	}
	j.send(c.Now(), confirmed) // with the partitions locked, so that nothing can change again
	return j.finish(c)
}

// findChanges sets j.pending to the values that are about to be deleted but have changed since the target stored them.
// It fails if one has gone cold meanwhile and cannot be read.
func (j *job) findChanges(c *command.Ctx) error {
	j.pending = j.pending[:0]
	for i := range j.values {
		v := &j.values[i]
		if !v.stored || j.copy {
			continue
		}
		k := keyspace.KeyOf(v.key)
		if err := c.Tx.Cold().LoadKey(k); err != nil {
			return err
		}
		current, exists := j.payloads.add(c, k)
		changed := current.expiry != v.expiry || sha256.Sum256(current.payload) != v.digest
		if exists && changed {
			v.expiry = current.expiry
			v.payload = current.payload
			j.pending = append(j.pending, i)
		}
	}
	return nil
}

// finish deletes what the target has stored, and replies.
func (j *job) finish(c *command.Ctx) error {
	if !j.copy {
		j.deleteStored(c)
	}
	if j.release != nil {
		// Until the search indexes have dropped the keys, a query would find them on both nodes.
		c.Tx.AfterIndexing(j.release)
		j.release = nil
	}
	if j.err != nil {
		return replyFor(j.err)
	}
	c.W.OK()
	return nil
}

func (j *job) deleteStored(c *command.Ctx) {
	effect := [][]byte{[]byte("DEL")}
	for _, v := range j.values {
		if !v.stored {
			continue
		}
		if existed := c.Tx.Delete(keyspace.KeyOf(v.key)); existed {
			effect = append(effect, v.key)
			c.Event(command.EventGeneric, "del", v.key)
		}
	}
	if len(effect) > 1 {
		c.Effect(effect...)
	}
}

// replyFor converts an error from Pool.store to Valkey's error reply.
func replyFor(err error) command.ReplyError {
	var refusal client.Error
	var unsupported *rdb.UnsupportedError
	switch {
	case errors.As(err, &unsupported):
		return command.ReplyError("ERR Target instance is too old for " + unsupported.What)
	case errors.As(err, &refusal):
		return command.ReplyError("ERR Target instance replied with error: " + string(refusal))
	case errors.Is(err, errConnect):
		return "IOERR error or timeout connecting to the client"
	case errors.Is(err, errWrite):
		return "IOERR error or timeout writing to target instance"
	default:
		return errTimeout
	}
}
