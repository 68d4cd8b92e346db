package command

import (
	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/config"
	"sigrun/internal/memory/budget"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/logs"
)

// Handler runs a command inside an open transaction. It parses all of its
// arguments before it changes anything. A ReplyError that it returns becomes the
// reply, and a *Wait makes the client wait. Otherwise it has written exactly one reply to c.W
// (or none, if the command has no reply).
type Handler func(c *Ctx) error

// EventClass is the class of a keyspace event (notify-keyspace-events).
type EventClass uint32

// Classes of keyspace events.
const (
	EventGeneric EventClass = 1 << iota
	EventString
	EventList
	EventSet
	EventHash
	EventZSet
	EventExpired
	EventEvicted
	EventStream
	EventKeyMiss
	EventModule
	EventNew
	EventOverwritten
	EventTypeChanged
	EventArray
	EventPathHash
)

// Events receives keyspace notifications.
type Events interface {
	KeyEvent(class EventClass, event string, key []byte, db int)
	// FieldEvent is called after KeyEvent for a hash, with the fields that the event affected.
	FieldEvent(event string, key []byte, fields [][]byte, db int)

	// Wants reports whether events of any of the classes have a consumer. WantsFields reports whether field events do.
	Wants(classes EventClass) bool
	WantsFields() bool
}

// Settings is the configuration that handlers obey.
type Settings struct {
	MaxBulk int64         // the longest string allowed (proto-max-bulk-len), in bytes
	Limits  *value.Limits // the sizes at which values change their encoding
	Dump    DumpRules
	// Cluster reports whether a command must stay within one hash slot. It is nil outside of a cluster.
	Cluster interface{ OneSlot() bool }
	// DropsEmptyJSON, unless nil, reports whether replayed commands come from a server that deletes
	// a JSON key when its root is emptied.
	DropsEmptyJSON func() bool
	Events         Events // nil while notify-keyspace-events is off
	RedisVersion   string // the release of Redis that the server claims to be (redis-version)

	Memory   *budget.Pool // shared by all command budgets; nil for no limit
	MaxSteps int64        // command-work-limit; 0 for no limit
	// EvictFirst, unless nil, starts evicting keys for a write. The returned event fires when the write should retry.
	// It is the zero Event if eviction would not help. EvictFirst is safe for concurrent use.
	EvictFirst func(*Reservation) event.Event
	// Unpin, unless nil, drops the part of the replication backlog that may have pinned a string of that size.
	Unpin func(size int)
	// EndSlice, unless nil, lets a long read yield to other commands. Ctx.EndSlice calls it, except in a transaction, a
	// script or a replay.
	EndSlice func(c *Ctx) error

	Replaying bool // all commands come from an AOF or a primary
	// InGroup is set in a quorum group, where even the changes that Valkey does not replicate must be propagated.
	InGroup bool
}

// Origin says what a command is a part of. It is 0 for a plain request of a client.
type Origin uint8

// The origins of nested commands.
const (
	FromTransaction Origin = iota + 1
	FromScript
	FromReplay // from an AOF or a primary; must be applied unchanged
)

// Caller is the client for which a command runs. Commands about connections or the
// server get more from it through exec.SessionOf and exec.EngineOf.
type Caller interface {
	// ReadsAllKeys reports whether ACL rules let the running command read every key.
	ReadsAllKeys() bool
	// MayUsePrefixes reports whether ACL rules let the running command read all keys with these prefixes, and also
	// write them if write is set.
	MayUsePrefixes(prefixes []string, write bool) bool
	// MayUseKey reports whether ACL rules let the running command read key, or write it if write is set.
	MayUseKey(key []byte, write bool) bool
	// Replicated reports whether replicas may read the feed.
	Replicated() bool
	// Unlimited reports whether proto-max-bulk-len is lifted for the client's requests.
	Unlimited() bool
	// MaxBulk returns the length in bytes to which the client's user may grow a string (user-max-bulk-len).
	MaxBulk() int
	// Library returns the first recognized library name that the client announced with CLIENT SETINFO, or "".
	Library() string
	// WantsValkeyReplies reports whether the client expects Valkey's modules rather than those of Redis.
	WantsValkeyReplies() bool
}

// Ctx is one running command. A handler must not keep any part of it.
type Ctx struct {
	Spec *Spec
	// Argv is the command line, name first. Its elements are views that are valid until
	// the handler returns.
	Argv [][]byte
	// Keys is the hashed keys of Argv, in the order of the key specs.
	Keys     []keyspace.Key
	Tx       *keyspace.Txn
	W        *resp.Writer
	Settings *Settings
	Config   *config.Store // the full configuration; nil without a server
	Caller   Caller        // nil if the command runs without a server
	Logf     logs.Func     // nil without a server
	Origin   Origin
	Batch    *budget.Tally // the data that the running transaction or script has added; nil outside of those
	Resumed  *Wait         // what the command waited for, if it is running again
	Outcome  Outcome
	// ReplyStart is the offset in W.Buf at which the command's reply begins.
	ReplyStart int

	repliesFirst bool // the handler is within ReplyFirst
	meter        meter
	optimistic   optimisticRead
	resumedAt    keyspace.Stats // Tx.Stats at the last Resume
}

// Nested reports whether the command is part of a transaction, a script or a replay.
func (c *Ctx) Nested() bool { return c.Origin != 0 }

// Replayed reports whether the command, or the script that calls it, has run on another server or
// before a restart. Sigrun's own limits do not apply then.
func (c *Ctx) Replayed() bool { return c.Origin == FromReplay || c.Settings.Replaying }

// Notifying reports whether keyspace notifications are on. Handlers use it to skip work that only Event needs.
func (c *Ctx) Notifying() bool { return c.Settings.Events != nil }

// Now returns the command's timestamp, which does not advance while the command runs.
func (c *Ctx) Now() clock.UnixMilli { return c.Tx.Now() }

// Arg returns argument i. Argument 0 is the command's name, such as CONFIG in CONFIG GET.
func (c *Ctx) Arg(i int) []byte { return c.Argv[i] }

// Event sends a keyspace notification about key, if notifications are on.
func (c *Ctx) Event(class EventClass, event string, key []byte) {
	reported := class == EventKeyMiss && c.repeatsLookups()
	if c.Notifying() && !reported {
		c.Settings.Events.KeyEvent(class, event, key, c.Tx.DB())
	}
}

// Read looks up k for reading, and checks its type with the function is. ok is false if the key is missing, which
// raises a keymiss event, or has another type, which returns ErrWrongType. For a compressed collection, Read returns a
// plain copy, or an OOM error if the copies of a command with very many keys no longer fit into memory.
func (c *Ctx) Read(k keyspace.Key, is func(value.Object) bool) (o value.Object, ok bool, err error) {
	if o, ok = c.Tx.LookupRead(k); !ok {
		c.Event(EventKeyMiss, "keymiss", k.B)
		return o, false, nil
	}
	if !is(o) {
		return o, false, ErrWrongType
	}
	if o.Compressed() {
		return c.decode(o)
	}
	return o, true, nil
}

// decode is the end of Read for a compressed value.
func (c *Ctx) decode(o value.Object) (_ value.Object, ok bool, err error) {
	if copied := c.Tx.DecodedBytes(); copied > budget.FreeBytes {
		if err := CheckRoom(c, copied); err != nil {
			return o, false, err
		}
	}
	return c.Tx.Decoded(o), true, nil
}

// Mutate opens k for writing into m, which is a parameter to avoid a copy. It returns ErrWrongType for another type,
// and counts no miss.
func (c *Ctx) Mutate(m *keyspace.Mutable, k keyspace.Key, is func(value.Object) bool) (ok bool, err error) {
	if ok = m.Open(c.Tx, k); ok && !is(m.Object) {
		return false, ErrWrongType
	}
	return ok, nil
}

// OrZero replies 0 if err is nil, and returns err. Handlers call it when Read or Mutate returns false.
func (c *Ctx) OrZero(err error) error {
	if err == nil {
		c.W.Int(0)
	}
	return err
}

// Effect propagates args to the AOF and replicas instead of the running command, to state its change deterministically.
// Each call adds one command. Nothing is propagated if the handler changes nothing. If it calls neither Effect nor
// NoEffect, its own command line is propagated.
func (c *Ctx) Effect(args ...[]byte) { c.Outcome.Effects.Add(args...) }

// NoEffect keeps the command line from being propagated to the AOF and replicas.
func (c *Ctx) NoEffect() { c.Outcome.Effects.replaced = true }

// Propagating reports whether effects have a reader, such as the AOF or a replica. Handlers use it to skip work that
// only Effect needs.
func (c *Ctx) Propagating() bool { return c.Outcome.Effects.Wanted }

// Replicated reports whether replicas may read the effects. They can be older servers, so a
// recent command then states its change in commands that all versions know.
func (c *Ctx) Replicated() bool { return c.Propagating() && c.Caller != nil && c.Caller.Replicated() }

// Hide marks argument i as a secret, which logs and MONITOR redact. Argument 0 is the command's name.
func (c *Ctx) Hide(i int) { c.Outcome.Secrets = c.Outcome.Secrets.With(i) }

// HideFrom marks argument first and all that follow as secrets.
func (c *Ctx) HideFrom(first int) {
	for i := first; i < len(c.Argv); i++ {
		c.Hide(i)
	}
}

// ReadsAllKeys reports whether the command may read keys that its arguments do not name.
func (c *Ctx) ReadsAllKeys() bool { return c.Caller == nil || c.Caller.ReadsAllKeys() }

// MayUsePrefixes reports whether the command may read, and with write also change, all keys
// that have one of the prefixes.
func (c *Ctx) MayUsePrefixes(prefixes []string, write bool) bool {
	return c.Caller == nil || c.Caller.MayUsePrefixes(prefixes, write)
}

// MayUseKey reports whether ACL rules let the command read key, or change it if write is set. It is for keys in the
// selected database that are not among the command's key arguments.
func (c *Ctx) MayUseKey(key []byte, write bool) bool {
	return c.Caller == nil || c.Caller.MayUseKey(key, write)
}

// Begin prepares c for the next command line. The executor calls it, and then sets Keys.
func (c *Ctx) Begin(s *Spec, argv [][]byte) {
	c.Spec, c.Argv = s, argv
	o := &c.Outcome
	o.Effects.Reset()
	o.Wait, o.Secrets, o.Published, o.Starved, o.OverShare = nil, 0, false, false, ""
}
