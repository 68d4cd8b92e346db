// Package stringcmd implements the string commands.
//
// Each command or small group has a file with its parsed form, parser and handler. The
// handler of command X is runX. Replies go straight from the record to the reply
// buffer. Handlers allocate only for errors and rare options.
package stringcmd

import (
	"sigrun/internal/base/clock"
	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
)

// Handlers returns the handlers of this package by the names of their rows.
func Handlers() map[string]command.Handler {
	return map[string]command.Handler{
		"append":      runAppend,
		"decr":        runDecr,
		"decrby":      runDecrBy,
		"delex":       runDelEx,
		"delifeq":     runDelIfEq,
		"digest":      runDigest,
		"get":         runGet,
		"getdel":      runGetDel,
		"getex":       runGetEx,
		"getrange":    runGetRange,
		"getset":      runGetSet,
		"incr":        runIncr,
		"incrbyfloat": runIncrByFloat,
		"increx":      runIncrEx,
		"lcs":         runLCS,
		"incrby":      runIncrBy,
		"mget":        runMGet,
		"mset":        runMSet,
		"msetex":      runMSetEx,
		"msetnx":      runMSetNX,
		"psetex":      runPSetEx,
		"set":         runSet,
		"setex":       runSetEx,
		"setnx":       runSetNX,
		"setrange":    runSetRange,
		"strlen":      runStrLen,
		"substr":      runGetRange,
	}
}

// Command names and keywords used in effects.
var (
	wordDel       = []byte("DEL")
	wordKeepTTL   = []byte("KEEPTTL")
	wordPersist   = []byte("PERSIST")
	wordPExpireAt = []byte("PEXPIREAT")
	wordPXAt      = []byte("PXAT")
	wordSet       = []byte("SET")
)

// read looks k up for a reading command: ok is false if it is absent, and err
// set if it holds no string.
func read(c *command.Ctx, k keyspace.Key) (o value.Object, ok bool, err error) {
	o, ok = c.Tx.LookupRead(k)
	switch {
	case !ok:
		c.Event(command.EventKeyMiss, "keymiss", k.B)
	case !o.IsString():
		err = command.ErrWrongType
	}
	return o, ok, err
}

// lookup looks up the string at k for writing. ok is false if the key is absent, and err is set if it has another type.
func lookup(c *command.Ctx, k keyspace.Key) (o value.Object, ok bool, err error) {
	o, ok = c.Tx.LookupWrite(k)
	if ok && !o.IsString() {
		err = command.ErrWrongType
	}
	return o, ok, err
}

// reply answers with the string o, or nil if it isn't there.
func reply(w *resp.Writer, o value.Object, ok bool) {
	switch {
	case !ok:
		w.Null()
	case o.Rec.IsInt():
		w.BulkInt(o.Rec.Int())
	case o.Compressed():
		o.WithFlat(w.View)
	default:
		w.View(o.Bytes())
	}
}

// text returns a view of the string o. An integer is formatted into buf, which needs num.MaxIntLen bytes.
func text(o value.Object, buf []byte) []byte {
	if o.Rec.IsInt() {
		return num.AppendInt(buf[:0], o.Rec.Int())
	}
	return o.Bytes()
}

// store sets k to b and sends the keyspace events.
func store(c *command.Ctx, k keyspace.Key, b []byte, expiry clock.UnixMilli) {
	if !c.Notifying() {
		c.Tx.Strings().Set(k, b, expiry)
		return
	}
	var overwrite command.Overwrite
	overwrite.Begin(c, k)
	added := c.Tx.Strings().Set(k, b, expiry)
	overwrite.Notify(c, k)
	notifyChange(c, k, added, "set")
	if expiry >= 0 {
		c.Event(command.EventGeneric, "expire", k.B)
	}
}

// notifyChange emits a keyspace event for k, after the event "new" if the key was added.
func notifyChange(c *command.Ctx, k keyspace.Key, added bool, event string) {
	if added {
		c.Event(command.EventNew, "new", k.B)
	}
	c.Event(command.EventString, event, k.B)
}

// removed deletes k and records that as the effect.
func removed(c *command.Ctx, k keyspace.Key) {
	c.Tx.Delete(k)
	c.Effect(wordDel, k.B)
	c.Event(command.EventGeneric, "del", k.B)
}
