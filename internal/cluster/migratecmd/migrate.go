// Package migratecmd implements MIGRATE, which moves keys to another server.
//
// The target may be slow or dead, so loops avoid waiting for it. The command serializes
// the values as DUMP does, with their shards locked. A goroutine then sends them while
// the client blocks, as in BLPOP. Once the target has stored them, the command runs
// again. It deletes the keys that are unchanged and resends the others, replacing the
// target's copies. After a few attempts it sends with the shards locked, so that it is
// sure to finish. A transaction or script must be atomic, so there the shards stay
// locked throughout.
//
// The package also has LIFTLIMITS, with which a source announces large values to its target.
package migratecmd

import (
	"bytes"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/logs"
)

const (
	// defaultTimeout replaces timeouts that are not positive.
	defaultTimeout = time.Second
	// maxRounds is how often values are sent at most while others may change them.
	maxRounds = 3
)

const (
	errKeys    = command.ReplyError("ERR When using MIGRATE KEYS option, the key argument must be set to the empty string")
	errTimeout = command.ReplyError("IOERR error or timeout reading to target instance")
)

// Options are what MIGRATE needs from the server.
type Options struct {
	Pool *Pool
	Wake func() // has clients looked at that wait for something else than keys
	Logf func(level logs.Level, format string, args ...any)
	// HoldWrites is route.Router.HoldWrites, or nil outside of a cluster.
	HoldWrites func(slot int) (release func())
}

// Handlers are the commands by their names.
func Handlers(o Options) map[string]command.Handler {
	return map[string]command.Handler{"migrate": o.run, "liftlimits": liftLimits}
}

// job is one MIGRATE under way. Its goroutine owns it until done is set.
type job struct {
	options  Options
	request  Request
	copies   bool
	replaces bool
	values   []sent
	pending  []int // the values that request.Items holds, by index
	rounds   int
	alive    context.Context // until the client waits no more
	cancel   func()          // ends that
	release  func()          // from Options.HoldWrites; nil once it is taken care of
	done     atomic.Bool
	err      error // the first one
}

// sent is a value as it was when it was sent.
type sent struct {
	key     []byte
	expiry  int64
	payload []byte
	taken   bool // by the target
}

// run answers MIGRATE: OK, or NOKEY if none of the keys is there.
func (o Options) run(c *command.Ctx) error {
	if c.Resumed != nil {
		return c.Resumed.Job.(*job).goOn(c)
	}
	j := &job{options: o, request: Request{Asking: o.HoldWrites != nil}}
	if err := j.parse(c); err != nil {
		return err
	}
	j.request.Older, j.request.Downgraded = downgrades(!c.Settings.Dump.Plain), j.logDowngrade
	for _, k := range c.Keys {
		if v, ok := read(c, k); ok {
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
	if o.HoldWrites != nil {
		j.release = o.HoldWrites(c.Keys[0].Slot())
	}
	j.alive, j.cancel = context.WithCancel(context.Background())
	if c.MayBlock() {
		return j.start(c)
	}
	defer j.leave()
	j.send(c.Now())
	return j.end(c)
}

// leave gives up whatever is still under way. The shards of the keys are entered.
func (j *job) leave() {
	j.cancel()
	if j.release != nil {
		j.release()
	}
}

// parse reads MIGRATE host port key|"" db timeout [COPY] [REPLACE] [AUTH password |
// AUTH2 user password] [KEYS key [key …]].
func (j *job) parse(c *command.Ctx) error {
	r := &j.request
	a := c.Args(6)
options:
	for a.More() {
		switch {
		case a.Flag("copy"):
			j.copies = true
		case a.Flag("replace"):
			j.replaces = true
		case a.Flag("auth"):
			hideNext(c, &a, 1)
			r.Auth = [][]byte{bytes.Clone(a.Next())}
		case a.Flag("auth2"):
			hideNext(c, &a, 2)
			user := bytes.Clone(a.Next())
			r.Auth = [][]byte{user, bytes.Clone(a.Next())}
		case a.Flag("keys"):
			if len(c.Arg(3)) > 0 {
				return errKeys
			}
			break options
		default:
			hideNext(c, &a, a.Left()) // a password may follow
			return command.ErrSyntax
		}
	}
	if err := a.Err(); err != nil {
		return err
	}
	numbers := c.ArgsTo(4, 6)
	r.DB = numbers.Int()
	timeout := numbers.Int()
	if err := numbers.Err(); err != nil {
		return err
	}
	r.Timeout = defaultTimeout
	if timeout > 0 {
		r.Timeout = time.Duration(min(timeout, int64(1<<53)/int64(time.Millisecond))) * time.Millisecond
	}
	port, _ := num.ParseInt(c.Arg(2)) // as Valkey does, which finds out that nobody is there
	r.Host, r.Port = string(c.Arg(1)), uint16(port)
	return nil
}

// hideNext keeps the next n arguments out of all logs.
func hideNext(c *command.Ctx, a *command.Args, n int) {
	for i := range n {
		c.Hide(len(c.Argv) - a.Left() + i)
	}
}

// read is the value of k as it is sent.
func read(c *command.Ctx, k keyspace.Key) (v sent, ok bool) {
	o, ok := c.Tx.LookupNoTouch(k)
	if !ok {
		return v, false
	}
	v.expiry = keyspace.NoExpiry
	if o.Rec.HasExpiry() {
		v.expiry = o.Rec.Expiry()
	}
	pack := new(rdb.Packer)
	if c.Settings.Dump.Plain {
		pack = nil
	}
	class := o.Class()
	v.payload = rdb.AppendDumpFooter(class.AppendRDB([]byte{class.RDBType(o)}, o, pack), 0)
	return v, true
}

// start sends what is pending, while the client waits.
func (j *job) start(c *command.Ctx) error {
	j.done.Store(false)
	now := c.Now()
	go func() {
		j.send(now)
		j.done.Store(true)
		j.options.Wake()
	}()
	return c.Block(command.Block{
		Timeout: func(w *resp.Writer) { w.Error(errTimeout.Error()) },
		Ready:   j.done.Load,
		Job:     j,
		Ended:   j.leave,
	})
}

// send sends what is pending and notes what became of it.
func (j *job) send(now int64) {
	r := &j.request
	r.Replace = j.replaces || j.rounds > 0
	r.Items = r.Items[:0]
	for _, i := range j.pending {
		v := &j.values[i]
		ttl := int64(0)
		if v.expiry >= 0 {
			ttl = max(v.expiry-now, 1)
		}
		r.Items = append(r.Items, Item{Key: v.key, TTL: ttl, Payload: v.payload})
		r.Large = r.Large || mayExceedLimits(v.payload)
	}
	taken, err := j.options.Pool.Store(j.alive, r)
	for n, i := range j.pending {
		j.values[i].taken = taken[n]
	}
	if j.err == nil {
		j.err = err
	}
	j.rounds++
}

// goOn looks at what has changed while it was sent. That is sent again.
func (j *job) goOn(c *command.Ctx) error {
	c.NoEffect()
	j.pending = j.pending[:0]
	for i := range j.values {
		v := &j.values[i]
		if !v.taken || j.copies {
			continue
		}
		if now, ok := read(c, keyspace.KeyOf(v.key)); ok && !(now.expiry == v.expiry && bytes.Equal(now.payload, v.payload)) {
			v.expiry, v.payload = now.expiry, now.payload
			j.pending = append(j.pending, i)
		}
	}
	if len(j.pending) > 0 {
		if j.rounds < maxRounds {
			return j.start(c)
		}
		j.send(c.Now())
	}
	return j.end(c)
}

// end deletes what the target has, and answers.
func (j *job) end(c *command.Ctx) error {
	effect := [][]byte{[]byte("DEL")}
	for _, v := range j.values {
		if v.taken && !j.copies && c.Tx.Delete(keyspace.KeyOf(v.key)) {
			effect = append(effect, v.key)
			c.Event(command.EventGeneric, "del", v.key)
		}
	}
	if len(effect) > 1 {
		c.Effect(effect...)
	}
	if j.release != nil {
		// Until the search indexes have dropped the keys, a query would find them on both nodes.
		c.Tx.Journal().AfterFlush(j.release)
		j.release = nil
	}
	if j.err != nil {
		return replyOf(j.err)
	}
	c.W.OK()
	return nil
}

// replyOf is what Valkey says of err.
func replyOf(err error) command.ReplyError {
	var said TargetError
	var unfit *rdb.UnfitError
	switch {
	case errors.As(err, &unfit):
		return command.ReplyError("ERR Target instance is too old for " + unfit.What)
	case errors.As(err, &said):
		return command.ReplyError("ERR Target instance replied with error: " + string(said))
	case errors.Is(err, ErrConnect):
		return "IOERR error or timeout connecting to the client"
	case errors.Is(err, ErrWrite):
		return "IOERR error or timeout writing to target instance"
	default:
		return errTimeout
	}
}
