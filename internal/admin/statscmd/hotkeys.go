package statscmd

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"sigrun/internal/base/version"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/telemetry/hotkeys"
)

// This file implements BIGKEYS, and HOTKEYS in Sigrun's and Valkey's forms. They report what package hotkeys has
// already found, and do no searching themselves.

// KeyHandlers returns the handlers of BIGKEYS and HOTKEYS by full name. largest returns the result of the background
// scan for large keys.
func KeyHandlers(s Server, largest func() *hotkeys.Largest) map[string]command.Handler {
	h := keyHandlers{s}
	return map[string]command.Handler{
		"bigkeys":       func(c *command.Ctx) error { return bigKeys(c, largest()) },
		"hotkeys":       hotKeys,
		"hotkeys|get":   h.getHotKeys,
		"hotkeys|help":  hotKeysHelp,
		"hotkeys|reset": resetHotKeys,
		"hotkeys|start": h.startSession,
		"hotkeys|stop":  stopSession,
	}
}

// keyHandlers implements the HOTKEYS subcommands that need to know this node's hash slots.
type keyHandlers struct{ Server }

// defaultCount is the default number of keys in a reply.
const defaultCount = 10

// options holds the parsed options of HOTKEYS or BIGKEYS.
type options struct {
	count  int
	second bool   // BY TIME (HOTKEYS) or BY ELEMENTS (BIGKEYS)
	kind   string // the type of values; "" for any
}

// parse reads [COUNT n] [BY first|second], and also [TYPE type] if typed is set.
func parse(c *command.Ctx, first, second string, typed bool) (o options, err error) {
	o.count = defaultCount
	a := c.Args(1)
	for a.More() {
		switch {
		case a.Option("count"):
			n := a.Int()
			if a.Err() == nil && (n < 1 || n > math.MaxInt32) {
				return o, command.ReplyError("ERR COUNT must be > 0")
			}
			o.count = int(n)
		case a.Option("by"):
			o.second = a.Flag(second)
			if !o.second && !a.Flag(first) {
				return o, command.ErrSyntax
			}
		case typed && a.Option("type"):
			o.kind = string(a.Next())
		default:
			return o, command.ErrSyntax
		}
	}
	return o, a.Err()
}

// hotKeys is HOTKEYS [COUNT n] [BY CALLS|TIME].
func hotKeys(c *command.Ctx) error {
	o, err := parse(c, "calls", "time", false)
	if err != nil {
		return err
	}
	tops, seconds := sampled(c, o.second, o.count)
	unit, per := 1.0, "calls-per-second"
	if o.second {
		unit, per = 1e3, "usec-per-second"
	}
	here := c.Tx.DB()
	defer c.Tx.Select(here)
	c.W.Array(len(tops))
	for i := range tops {
		t := &tops[i]
		c.W.Map(7)
		name(c, t.DB, t.Key)
		c.W.BulkString(per)
		c.W.Double(round(float64(t.Weight) / unit / seconds))
		c.W.BulkString("error")
		c.W.Double(round(float64(t.Error) / unit / seconds))
		c.W.BulkString("writes-percent")
		c.W.Double(round(100 * float64(t.Writes) / float64(max(t.Weight, 1))))
		kind, bytes := "none", 0
		c.Tx.Select(t.DB)
		if v, ok := c.Tx.LookupRaw(keyspace.KeyOf(t.Key)); ok && !t.Cut && !c.Tx.Expiry().Hides(v) {
			kind, bytes = v.TypeName(), visibleSize(c, v)
		}
		c.W.BulkString("type")
		c.W.BulkString(kind)
		c.W.BulkString("memory")
		c.W.Int(int64(bytes))
	}
	return nil
}

// sampled returns up to count of the hottest keys that the user may read, according to the always-on sampling. seconds
// is the period that the samples cover.
func sampled(c *command.Ctx, byTime bool, count int) (tops []hotkeys.Top, seconds float64) {
	tops, millis := exec.EngineOf(c).Stats.HotKeys(byTime)
	return visible(c, tops, count), max(float64(millis)/1000, 1)
}

// visible returns the first count keys that the user may see.
func visible(c *command.Ctx, tops []hotkeys.Top, count int) []hotkeys.Top {
	tops = slices.DeleteFunc(tops, func(t hotkeys.Top) bool { return !maySee(c, t.Key, t.Cut) })
	return tops[:min(len(tops), count)]
}

// getHotKeys implements HOTKEYS GET. It replies in Redis's format if HOTKEYS START has created a session, or if
// redis-version is at least 8.6. Otherwise it replies in Valkey's format.
func (h keyHandlers) getHotKeys(c *command.Ctx) error {
	e := exec.EngineOf(c)
	if s := e.Stats.HotKeySession(); s != nil {
		h.reportSession(c, s)
		return nil
	}
	if version.AtLeast(c.Settings.RedisVersion, version.Redis86) {
		c.W.Null()
		return nil
	}

	tops, seconds := sampled(c, false, cmp.Or(int(e.Config.Int(config.HotKeysTopK)), defaultCount))
	c.W.Array(len(tops))
	for _, t := range tops {
		c.W.Map(3)
		name(c, t.DB, t.Key)
		c.W.BulkString("qps")
		c.W.Int(int64(math.Round(float64(t.Guaranteed()) / seconds)))
	}
	return nil
}

// resetHotKeys is HOTKEYS RESET.
func resetHotKeys(c *command.Ctx) error {
	measured := &exec.EngineOf(c).Stats
	switch {
	case !c.ReadsAllKeys():
		return command.ReplyError("NOPERM No permissions to access all keys")
	case measured.HotKeySession().Running():
		return command.ReplyError("ERR hotkey tracking session in progress, stop tracking first")
	}
	measured.SetHotKeySession(nil)
	measured.ForgetHotKeys()
	c.W.OK()
	return nil
}

func hotKeysHelp(c *command.Ctx) error {
	c.Help(
		"(no subcommand) [COUNT <n>] [BY CALLS | TIME]",
		"    List the most used keys of the last two minutes. The server samples them all the time.",
		"START METRICS <n> [CPU] [NET] [COUNT <k>] [DURATION <seconds>] [SAMPLE <ratio>] [SLOTS <n> <slot> ...]",
		"    Start a session that measures CPU time or network traffic per key.",
		"STOP",
		"    End the session, and keep its results.",
		"GET",
		"    Report the session. Without one, list the keys with the most calls per second.",
		"RESET",
		"    Discard the samples and the results of a stopped session.",
	)
	return nil
}

// maySee reports whether the user may read key. If the name is truncated, the user must be allowed to read every key
// with that prefix. The database is not checked, because HOTKEYS and BIGKEYS require access to all databases.
func maySee(c *command.Ctx, key []byte, truncated bool) bool {
	if truncated {
		return c.MayUsePrefixes([]string{string(key)}, false)
	}
	return c.MayUseKey(key, false)
}

// name writes the map entries "key" and "db".
func name(c *command.Ctx, db int, key []byte) {
	c.W.BulkString("key")
	c.W.Bulk(key)
	c.W.BulkString("db")
	c.W.Int(int64(db))
}

// round rounds f to two decimal places.
func round(f float64) float64 { return math.Round(f*100) / 100 }

// BIGKEYS [COUNT n] [BY MEMORY|ELEMENTS] [TYPE type]

// bigKeys replies with the keys that still exist, at their current size. A key whose name was too
// long to keep cannot be looked up, and is reported as it was found.
func bigKeys(c *command.Ctx, l *hotkeys.Largest) error {
	o, err := parse(c, "memory", "elements", true)
	if err != nil {
		return err
	}
	here := c.Tx.DB()
	defer c.Tx.Select(here)
	var all []hotkeys.Found
	for _, f := range l.All() {
		if !maySee(c, f.Key, f.Cut()) {
			continue
		}
		if !f.Cut() {
			c.Tx.Select(f.DB)
			v, ok := c.Tx.LookupRaw(keyspace.KeyOf(f.Key))
			if !ok || c.Tx.Expiry().Hides(v) {
				continue
			}
			f.Type, f.Size, f.Len = v.TypeName(), visibleSize(c, v), hotkeys.Len(v)
		}
		wanted := o.kind == "" || strings.EqualFold(o.kind, f.Type)
		countsBytes := o.second && o.kind == "" && f.Type == "string" // a string's Len is bytes, not elements
		if wanted && !countsBytes {
			all = append(all, f)
		}
	}
	by := func(f *hotkeys.Found) int {
		if o.second {
			return f.Len
		}
		return f.Size
	}
	slices.SortFunc(all, func(a, b hotkeys.Found) int {
		return cmp.Or(cmp.Compare(by(&b), by(&a)), cmp.Compare(a.DB, b.DB), slices.Compare(a.Key, b.Key))
	})
	all = all[:min(len(all), o.count)]
	c.W.Array(len(all))
	for _, f := range all {
		c.W.Map(5)
		name(c, f.DB, f.Key)
		c.W.BulkString("type")
		c.W.BulkString(f.Type)
		c.W.BulkString("elements")
		c.W.Int(int64(f.Len))
		c.W.BulkString("memory")
		c.W.Int(int64(f.Size))
	}
	return nil
}
