package debugcmd

import (
	"fmt"
	"strconv"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/bigbuf"
)

// DEBUG DIGEST

func digestOfAll(_ *debugger, c *command.Ctx) error {
	d, err := digestAll(c.Tx)
	if err == nil {
		c.W.SimpleString(d.String())
	}
	return err
}

// DEBUG DIGEST-VALUE [key ...]

func digestOfKeys(_ *debugger, c *command.Ctx) error {
	keys := c.Argv[2:]
	c.W.Array(len(keys))
	for _, k := range keys {
		if d, err := digestValue(c, k); err != nil {
			c.W.Error(err.Error())
		} else {
			c.W.SimpleString(d.String())
		}
	}
	return nil
}

// DEBUG OBJECT key [fast]

func object(_ *debugger, c *command.Ctx) error {
	k := keyspace.KeyOf(c.Arg(2))
	o, err := lookupValue(c, k.B)
	if err != nil {
		return err
	}
	fast := len(c.Argv) > 3 && command.Is(c.Arg(3), "fast")
	length := ""
	if !fast {
		compressor := rdb.TakeCompressor(c.Config.Bool(config.RDBCompression))
		defer compressor.Release()
		bigbuf.WithArena(func(b []byte) []byte {
			b = o.Class().AppendRDB(b, o, compressor)
			length = " serializedlength:" + strconv.Itoa(len(b))
			return b
		})
	}
	nodes := nodesOf(c.Tx.Decoded(o), fast)
	// The format requires an address. Show a part of the key's hash, so as not to leak the real one.
	c.W.SimpleString(fmt.Sprintf("Value at:%#x refcount:1 encoding:%s%s lru:%d lru_seconds_idle:%d%s",
		k.Hash>>16, o.Class().Encoding(o), length, o.Rec.Access(), c.Tx.Access().Idle(o.Rec), nodes))
	return nil
}

// DEBUG POPULATE count [prefix [size]]

// populate creates string keys, and skips any that exist. Nothing is propagated to the AOF or to replicas.
func populate(_ *debugger, c *command.Ctx) error {
	prefix, size := []byte("key"), int64(0)
	count, ok := num.ParseInt(c.Arg(2))
	if len(c.Argv) > 3 {
		prefix = c.Arg(3)
	}
	if ok && len(c.Argv) > 4 {
		size, ok = num.ParseInt(c.Arg(4))
	}
	if !ok || count < 0 || size < 0 {
		return command.ErrNotPositive
	}
	if size > c.Settings.MaxBulk {
		return command.ErrStringTooLong
	}
	var key, text []byte
	padded := make([]byte, size)
	for i := range count {
		key = strconv.AppendInt(append(append(key[:0], prefix...), ':'), i, 10)
		k := keyspace.KeyOf(key)
		if c.Tx.Exists(k) {
			continue
		}
		text = strconv.AppendInt(append(text[:0], "value:"...), i, 10)
		v := text
		if size > 0 {
			clear(padded[:min(len(padded), maxText)])
			copy(padded, text)
			v = padded
		}
		c.Tx.Strings().Set(k, v, keyspace.NoExpiry)
	}
	c.W.OK()
	return nil
}

// maxText is the maximum length in bytes of the text "value:<n>" that DEBUG POPULATE stores.
const maxText = len("value:") + 20

// DEBUG HTSTATS dbid [full]

func tableStats(_ *debugger, c *command.Ctx) error {
	db, ok := num.ParseInt(c.Arg(2))
	if !ok {
		return command.ErrNotInteger
	}
	if db < 0 || db >= int64(c.Tx.Keyspace().Databases()) {
		return command.ReplyError("ERR Out of range database")
	}
	full := len(c.Argv) > 3 && command.Is(c.Arg(3), "full")
	here := c.Tx.DB()
	c.Tx.Select(int(db))
	b := append([]byte(nil), "[Dictionary HT]\n"...)
	if n := c.Tx.Database().Len(); n > 0 {
		b = appendTableStats(b, c.Tx.Database().TableStats(), n, full)
	}
	b = append(b, "[Expires HT]\n"...) // always empty: expiry times are stored with their keys
	c.Tx.Select(here)
	c.W.Verbatim("txt", b)
	return nil
}

// bucketSlots is the number of keys that a hash table bucket holds without overflow buckets.
const bucketSlots = 10

func appendTableStats(b []byte, s dict.Stats, entries int, full bool) []byte {
	b = fmt.Appendf(b,
		"Hash table 0 stats (main hash table):\n table size: %d\n number of entries: %d\n rehashing index: -1\n",
		s.Buckets*bucketSlots, entries)
	if full {
		b = fmt.Appendf(b, " segments: %d\n top-level buckets: %d\n child buckets: %d\n max chain length: %d\n",
			s.Segments, s.Buckets, s.Children, s.LongestChain)
	}
	return b
}

// DEBUG HTSTATS-KEY key [full]

const errNoTable = command.ReplyError(
	"ERR The value stored at the specified key is not represented using an hash table")

// keyTableStats replies with statistics on the hash table that holds a value's elements.
func keyTableStats(_ *debugger, c *command.Ctx) error {
	k := keyspace.KeyOf(c.Arg(2))
	if err := c.Tx.Cold().LoadKey(k); err != nil {
		return err
	}
	o, ok := c.Tx.LookupNoTouch(k)
	if !ok {
		return command.ErrNoKey
	}
	t := c.Tx.Decoded(o).Table()
	if t == nil {
		return errNoTable
	}
	full := len(c.Argv) > 3 && command.Is(c.Arg(3), "full")
	c.W.Verbatim("txt", appendTableStats(nil, t.Stats(o.Heap), t.Len(), full))
	return nil
}
