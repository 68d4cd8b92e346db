package keycmd

import (
	"errors"
	"math"
	"sync"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/ds/dict"
	"sigrun/internal/memory/budget"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// runDump answers DUMP key: the value as RESTORE takes it, or nil.
func runDump(c *command.Ctx) error {
	o, ok := read(c, c.Keys[0])
	if !ok {
		c.W.Null()
		return nil
	}
	class := o.Class()
	if err := c.Reserve(o.PlainSize()); err != nil {
		return err
	}
	appendValue := class.AppendRDB
	if class.AppendDump != nil {
		appendValue = class.AppendDump
	}
	return c.ReplyDump(func(dst []byte, p *rdb.Compressor) []byte {
		return appendValue(append(dst, class.RDBType(o)), o, p)
	})
}

const (
	errRestoreTTL  = command.ReplyError("ERR Invalid TTL value, must be >= 0")
	errRestoreIdle = command.ReplyError("ERR Invalid IDLETIME value, must be >= 0")
	errRestoreFreq = command.ReplyError("ERR Invalid FREQ value, must be >= 0 and <= 255")
)

var (
	wordAbsTTL = []byte("ABSTTL")
	wordUnlink = []byte("UNLINK")
)

// restoreArgs are the options of RESTORE.
type restoreArgs struct {
	replace  bool
	absolute bool
	idle     int64 // seconds since the last access; negative: not given
	freq     int64 // use counter; negative: not given
}

// parseRestore reads RESTORE key ttl payload [REPLACE] [ABSTTL] [IDLETIME s|FREQ n].
func parseRestore(c *command.Ctx) (p restoreArgs, err error) {
	p.idle, p.freq = -1, -1
	a := c.Args(4)
	for a.More() {
		switch {
		case a.Flag("replace"):
			p.replace = true
		case a.Flag("absttl"):
			p.absolute = true
		case p.freq < 0 && a.Option("idletime"):
			p.idle = a.Int()
			if p.idle < 0 {
				a.Fail(errRestoreIdle)
			}
		case p.idle < 0 && a.Option("freq"):
			p.freq = a.Int()
			if p.freq < 0 || p.freq > 255 {
				a.Fail(errRestoreFreq)
			}
		default:
			a.Fail(command.ErrSyntax)
		}
	}
	return p, a.Err()
}

// runRestore answers RESTORE: OK.
func runRestore(c *command.Ctx) error {
	p, err := parseRestore(c)
	if err != nil {
		return err
	}
	k := c.Keys[0]
	if there := c.Tx.Touch(k); there && !p.replace {
		return command.ErrBusyKey
	}
	ttl, ok := num.ParseInt(c.Arg(2))
	switch {
	case !ok:
		return command.ErrNotInteger
	case ttl < 0:
		return errRestoreTTL
	}
	b := restoreds.Get().(*restored)
	defer b.release()
	b.c, b.key = c, k
	if err := b.decode(c); err != nil {
		return err
	}
	at := keyspace.NoExpiry
	if ttl > 0 {
		at, err = command.ExpireAt(c, ttl, false, !p.absolute)
		if err != nil {
			b.discard()
			return err
		}
		if c.Tx.Expiry().Past(at) {
			b.discard()
			p.drop(c, k)
			c.W.OK()
			return nil
		}
	}
	b.store(c, k, at)
	p.noteAccess(c, k)
	p.propagate(c, at)
	c.W.OK()
	return nil
}

// drop handles a RESTORE whose expiry is in the past: with REPLACE, it deletes the existing key.
func (p *restoreArgs) drop(c *command.Ctx, k keyspace.Key) {
	if p.replace && c.Tx.Delete(k) {
		c.Effect(wordUnlink, k.B)
		c.Event(command.EventGeneric, "del", k.B)
	}
}

// noteAccess gives k the idle time or use counter of the options.
func (p *restoreArgs) noteAccess(c *command.Ctx, k keyspace.Key) {
	if p.idle >= 0 {
		c.Tx.SetIdle(k, p.idle)
	}
	if p.freq >= 0 {
		c.Tx.SetFrequency(k, uint8(p.freq))
	}
}

// propagate records the command line with an absolute time.
func (p *restoreArgs) propagate(c *command.Ctx, at clock.UnixMilli) {
	if at < 0 || p.absolute || !c.Propagating() {
		return
	}
	var buf [num.MaxIntLen]byte
	argv := append(append([][]byte(nil), c.Argv...), wordAbsTTL)
	argv[2] = num.AppendInt(buf[:0], int64(at))
	c.Effect(argv...)
}

// restored is a value that was decoded and not stored yet: a damaged one must
// not replace what is there. It implements value.Builder.
type restored struct {
	c      *command.Ctx
	key    keyspace.Key
	reader rdb.Reader
	text   []byte
	n      int64
	isInt  bool
	kind   dict.Kind // 0 for a string
	word   uint64

	checkRoom func(n int) error // calls c.Reserve; made once, because a method value is allocated
}

// restoreds keeps restored values for reuse. As a value.Builder, one cannot be on the stack.
var restoreds = sync.Pool{New: func() any {
	r := new(restored)
	r.checkRoom = func(n int) error { return r.c.Reserve(n) }
	return r
}}

// release returns r to the pool. That invalidates r.text, which may be a view of a borrowed block.
func (r *restored) release() {
	r.reader.Clear()
	*r = restored{checkRoom: r.checkRoom, reader: r.reader}
	restoreds.Put(r)
}

// String implements value.Builder.
func (r *restored) String(b []byte) { r.text = b }

// Int implements value.Builder.
func (r *restored) Int(n int64) { r.n, r.isInt = n, true }

// Value implements value.Builder.
func (r *restored) Value(kind dict.Kind, word uint64) { r.kind, r.word = kind, word }

// Heap implements value.Builder.
func (r *restored) Heap() *offheap.Heap { return r.c.Tx.Heap(r.key) }

// Limits implements value.Builder.
func (r *restored) Limits() *value.Limits { return r.c.Settings.Limits }

// Deadline implements value.Builder.
func (r *restored) Deadline() clock.UnixMilli { return 0 }

// Spare implements value.LimitedBuilder. The setting is unlimited for the AOF and the primary.
func (r *restored) Spare() int64 {
	if r.c.Caller != nil && r.c.Caller.Unlimited() {
		return math.MaxInt64
	}
	settings := r.c.Settings
	if r.c.Replayed() {
		return settings.MaxBulk
	}
	const copies = 4 // decoding may hold this many copies at once
	return min(settings.MaxBulk, settings.Memory.Spare()/copies)
}

// decode takes the payload of the command apart.
func (r *restored) decode(c *command.Ctx) error {
	options := c.Settings.Dump.DumpOptions
	options.OptionalChecksum = c.Replayed()
	typ, body, err := rdb.ParseDump(c.Arg(3), options)
	if err != nil {
		return command.ReplyError("ERR " + err.Error())
	}
	r.reader.Reset(body)
	r.reader.Borrow(r.Heap().Space())
	r.reader.CheckRoom = r.checkRoom
	ok, err := value.Load(typ, &r.reader, r)
	if ok && err == nil {
		return nil
	}
	if errors.Is(err, budget.ErrMemory) {
		return budget.ErrMemory
	}
	var damage *rdb.Error
	if errors.As(err, &damage) && c.Settings.Dump.Damaged != nil {
		c.Settings.Dump.Damaged(damage)
	}
	return command.ReplyError("ERR " + rdb.ErrDumpFormat.Error())
}

// discard frees a value that is not stored.
func (r *restored) discard() {
	if r.kind != 0 {
		value.Discard(r.Heap(), r.kind, r.word)
	}
}

// store puts the value into k.
func (r *restored) store(c *command.Ctx, k keyspace.Key, at clock.UnixMilli) {
	var overwrite command.Overwrite
	overwrite.Begin(c, k)
	switch {
	case r.kind != 0:
		c.Tx.Store(k, r.kind, r.word, at)
	case r.isInt:
		c.Tx.Strings().SetInt(k, r.n, at)
	default:
		c.Tx.Strings().Set(k, r.text, at)
	}
	c.Event(command.EventNew, "new", k.B)
	c.Event(command.EventGeneric, "restore", k.B)
	overwrite.Notify(c, k)
}
