// Package hashcmd implements the hash commands.
//
// Each command or small group has its own file. Package hash stores the fields and knows which have
// expired; this package produces the replies, events and effects. Replies go straight from the hash
// to the reply buffer.
package hashcmd

import (
	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/datatype/hash"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/keyspace"
)

// Handlers returns the handlers of this package by the names of their rows.
func Handlers() map[string]command.Handler {
	return map[string]command.Handler{
		"hdel":         runHDel,
		"hexists":      runHExists,
		"hexpire":      runHExpire,
		"hexpireat":    runHExpireAt,
		"hexpiretime":  runHExpireTime,
		"hget":         runHGet,
		"hgetall":      runHGetAll,
		"hgetdel":      runHGetDel,
		"hgetex":       runHGetEx,
		"hincrby":      runHIncrBy,
		"hincrbyfloat": runHIncrByFloat,
		"hkeys":        runHKeys,
		"hlen":         runHLen,
		"hmget":        runHMGet,
		"hmset":        runHMSet,
		"hpersist":     runHPersist,
		"hpexpire":     runHPExpire,
		"hpexpireat":   runHPExpireAt,
		"hpexpiretime": runHPExpireTime,
		"hpttl":        runHPTTL,
		"hrandfield":   runHRandField,
		"hscan":        runHScan,
		"hset":         runHSet,
		"hsetex":       runHSetEx,
		"hsetnx":       runHSetNX,
		"hstrlen":      runHStrLen,
		"httl":         runHTTL,
		"hvals":        runHVals,
	}
}

// Command names and keywords used in effects.
var (
	wordFields     = []byte("FIELDS")
	wordHDel       = []byte("HDEL")
	wordHPersist   = []byte("HPERSIST")
	wordHPExpireAt = []byte("HPEXPIREAT")
	wordHSet       = []byte("HSET")
	wordHSetEx     = []byte("HSETEX")
	wordKeepTTL    = []byte("KEEPTTL")
	wordOne        = []byte("1")
	wordPXAt       = []byte("PXAT")
)

const errFieldCount = command.ReplyError(
	"ERR numfields should be greater than 0 and match the provided number of fields")

// read looks k up for a reading command: ok is false if it is absent, and err
// set if it holds no hash.
func read(c *command.Ctx, k keyspace.Key) (h hash.Hash, ok bool, err error) {
	o, ok, err := c.Read(k, hash.Is)
	if ok {
		h = hash.Of(o, c.Tx.Expiry().Horizon())
	}
	return h, ok, err
}

// target is the hash that a command changes or creates.
type target struct {
	hash hash.Hash
	c    *command.Ctx
	key  keyspace.Key
	m    keyspace.Mutable
	new  bool
}

// open looks up the command's hash for writing. ok is false if the key is absent, and err is set if it has another
// type.
func (t *target) open(c *command.Ctx) (ok bool, err error) {
	t.c, t.key = c, c.Keys[0]
	if ok, err = c.Mutate(&t.m, t.key, hash.Is); ok {
		t.hash = hash.Of(t.m.Object, c.Tx.Expiry().Horizon())
	}
	return ok, err
}

// create makes an empty hash for a key that is absent, with room for fields and
// values in pairs; done stores it.
func (t *target) create(pairs [][]byte) {
	t.hash = hash.NewFor(t.c.Tx.Heap(t.key), t.c.Settings.Limits, pairs)
	t.new = true
}

// done writes the hash back to its key and records n changes.
func (t *target) done(n int) {
	if t.new {
		t.c.Tx.Store(t.key, t.hash.Kind, t.hash.Word, keyspace.NoExpiry)
		t.c.Tx.AddChanges(n - 1)
		t.c.Event(command.EventNew, "new", t.key.B)
		return
	}
	if t.hash.Kind != t.m.Kind() || t.hash.Word != t.m.Word() {
		t.m.Set(t.hash.Kind, t.hash.Word)
	}
	if t.hash.Timed() {
		t.m.NoteDue(t.hash.Due())
	}
	t.m.Changed(n)
}

// event sends a keyspace event about fields of the hash.
func (t *target) event(name string, fields [][]byte) {
	if t.c.Notifying() {
		t.notify(name, fields, 1)
	}
}

// eventOfPairs sends a keyspace event about the fields in a list of field-value pairs.
func (t *target) eventOfPairs(name string, pairs [][]byte) {
	if t.c.Notifying() {
		t.notify(name, pairs, 2)
	}
}

// notify sends an event about the fields words[0], words[step] and so on. It copies them to a new slice, so that words
// does not escape to the heap.
func (t *target) notify(name string, words [][]byte, step int) {
	t.c.Event(command.EventHash, name, t.key.B)
	events := t.c.Settings.Events
	if !events.WantsFields() {
		return
	}
	fields := make([][]byte, len(words)/step)
	for i := range fields {
		fields[i] = words[i*step]
	}
	events.FieldEvent(name, t.key.B, fields, t.c.Tx.DB())
}

// revived notes that fields were overwritten that had expired.
func (t *target) revived(fields [][]byte) {
	if len(fields) > 0 {
		t.c.Tx.Stats.Parts += uint64(len(fields))
		t.event("hexpired", fields)
	}
}

// dropIfEmpty deletes the key if its hash, which was stored by done, has no fields
// left.
func (t *target) dropIfEmpty() {
	if t.hash.Len() == 0 {
		t.m.Remove()
		t.c.Event(command.EventGeneric, "del", t.key.B)
	}
}

// reply appends a field or value as a string.
func reply(w *resp.Writer, v hash.Value) {
	if v.IsInt {
		w.BulkInt(v.Int)
	} else {
		w.Bulk(v.Bytes())
	}
}

// fieldBlock parses "FIELDS n field …", with step arguments per field. word is the index of FIELDS. It returns the
// arguments of the fields, and a reader for the remaining arguments.
func fieldBlock(c *command.Ctx, word, step int) (fields [][]byte, after command.Args, err error) {
	n, ok := num.ParseInt(c.Arg(word + 1))
	if !ok {
		return nil, after, command.ErrNotInteger
	}
	first := word + 2
	if room := (len(c.Argv) - first) / step; n < 1 || n > int64(room) {
		return nil, after, errFieldCount
	}
	end := first + int(n)*step
	return c.Argv[first:end], c.Args(end), nil
}

// onlyFields reads the fields of a command that has nothing else behind its key.
func onlyFields(c *command.Ctx) (fields [][]byte, err error) {
	if !command.Is(c.Arg(2), "fields") {
		return nil, command.ErrSyntax
	}
	fields, after, err := fieldBlock(c, 2, 1)
	if after.More() {
		return nil, errFieldCount
	}
	return fields, err
}

// fieldsAndOptions parses a FIELDS block. It calls parse for the options before the block, starting at argument from,
// and again for any after it. optionsLast reports whether there are trailing options, which Valkey 9.1 rejects. Invalid
// trailing options get Valkey's error.
func fieldsAndOptions(
	c *command.Ctx, from, step int, parse func(command.Args) error,
) (fields [][]byte, optionsLast bool, err error) {
	word := findFields(c, from)
	if word == 0 {
		return nil, false, errFieldCount
	}
	if err := parse(c.ArgsTo(from, word)); err != nil {
		return nil, false, err
	}
	fields, after, err := fieldBlock(c, word, step)
	if after.More() && parse(after) != nil {
		return nil, false, errFieldCount
	}
	return fields, after.More(), err
}

// findFields returns the index of the keyword FIELDS at or after from, or 0. It ignores the last argument.
func findFields(c *command.Ctx, from int) int {
	for i := from; i < len(c.Argv)-1; i++ {
		if command.Is(c.Argv[i], "fields") {
			return i
		}
	}
	return 0
}
