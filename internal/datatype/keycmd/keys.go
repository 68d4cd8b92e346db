package keycmd

import (
	"bytes"

	"sigrun/internal/base/event"
	"sigrun/internal/base/glob"
	"sigrun/internal/base/hashslot"
	"sigrun/internal/command"
	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
)

// runKeys answers KEYS pattern: the keys that match.
func runKeys(c *command.Ctx) error {
	pattern := c.Arg(1)
	prefix := glob.Prefix(pattern)
	mark, n := c.W.Mark(), 0
	c.Tx.Database().EachFor(pattern, func(o value.Object) {
		key := o.Rec.Key()
		if bytes.HasPrefix(key, prefix) && command.Matches(pattern, key) && !c.Tx.Expiry().Hides(o) {
			c.W.Bulk(key)
			n++
		}
	})
	c.W.PatchArray(mark, n)
	return nil
}

// runRandomKey answers RANDOMKEY: some key, or nil if there is none.
func runRandomKey(c *command.Ctx) error {
	if key, ok := c.Tx.Database().Random(c.Tx.Rand()); ok {
		c.W.Bulk(key)
	} else {
		c.W.Null()
	}
	return nil
}

// parseScan reads SCAN cursor [MATCH pattern] [COUNT n] [TYPE name]; typ is empty for all
// types.
func parseScan(c *command.Ctx) (s command.Scan, typ string, err error) {
	a := c.Args(1)
	s = a.Scan()
	for a.More() {
		if !a.Option("type") {
			a.ScanOption(&s)
		} else {
			typ = a.TypeName()
		}
	}
	return s, typ, a.Err()
}

// runScan answers SCAN: the next cursor and some keys. Keys that have expired
// are deleted on the way.
func runScan(c *command.Ctx) error {
	s, typ, err := parseScan(c)
	if err != nil {
		return err
	}
	var dead []keyspace.Key
	var stall event.Event
	start := c.W.Mark()
	c.ReplyScan(&s, spareCursorBits(c), func(position uint64, count int) (next uint64, n int) {
		next, stall = c.Tx.Scan(s.Pattern, position, count, func(o value.Object) {
			key := o.Rec.Key()
			switch {
			case !s.Matches(key):
			case typ != "" && o.TypeName() != typ:
			case c.Tx.Expiry().Hides(o):
				dead = append(dead, keyspace.KeyOf(bytes.Clone(key)))
			default:
				c.W.Bulk(key)
				n++
			}
		})
		return next, n
	})
	if stall.Exists() {
		c.W.Buf = c.W.Buf[:start]
		return command.WaitForStall(stall)
	}
	c.Tx.DeleteExpired(dead)
	return nil
}

// spareCursorBits returns the mask of the bits in a SCAN cursor that can carry a tag (see dict.SpareCursorBits): the
// finest-grained bits of the position, and the bits that no position uses.
func spareCursorBits(c *command.Ctx) uint64 {
	const tag = 1<<dict.TagBits - 1
	if hasSlots := c.Settings.Cluster != nil; hasSlots { // the slot is in the low bits
		return tag << hashslot.SlotBits
	}
	const unused = 3 // a position has 50 bits
	return tag>>unused | (1<<unused-1)<<(53-unused)
}
