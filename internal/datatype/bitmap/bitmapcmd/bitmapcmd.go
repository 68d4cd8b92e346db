// Package bitmapcmd implements the commands that treat strings as bit arrays: GETBIT, SETBIT,
// BITCOUNT, BITPOS, BITOP and BITFIELD.
//
// Each command or small group has a file with its parsed form, parser and handler. Package bitmap
// does the bit operations. Handlers allocate only for errors and very long commands, and change a
// string in place if it is long enough.
package bitmapcmd

import (
	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
)

// Handlers returns the handlers of this package by the names of their rows.
func Handlers() map[string]command.Handler {
	return map[string]command.Handler{
		"bitcount":    runBitCount,
		"bitfield":    runBitField,
		"bitfield_ro": runBitFieldRO,
		"bitop":       runBitOp,
		"bitpos":      runBitPos,
		"getbit":      runGetBit,
		"setbit":      runSetBit,
	}
}

const (
	errBitOffset = command.ReplyError("ERR bit offset is not an integer or out of range")
	errBit       = command.ReplyError("ERR bit is not an integer or out of range")
)

// bitOffset parses a bit position and checks it against the maximum string size.
func bitOffset(c *command.Ctx, b []byte) (uint64, error) {
	n, ok := num.ParseInt(b)
	if !ok || n < 0 || n/8 >= c.Settings.MaxBulk {
		return 0, errBitOffset
	}
	return uint64(n), nil
}

// read looks up the string at k for reading. An integer value is formatted into buf, which needs num.MaxIntLen bytes.
func read(c *command.Ctx, k keyspace.Key, buf []byte) (b []byte, found bool, err error) {
	o, found, err := c.Read(k, value.Object.IsString)
	if found {
		b = text(o, buf)
	}
	return b, found, err
}

// text returns a view of the string o. An integer is formatted into buf, which needs num.MaxIntLen bytes.
func text(o value.Object, buf []byte) []byte {
	if o.Rec.IsInt() {
		return num.AppendInt(buf[:0], o.Rec.Int())
	}
	return o.Bytes()
}

// editor is a string that is being changed.
type editor struct {
	m     keyspace.Mutable
	b     []byte // a writable view of the string
	added bool   // the key is new
	grown bool   // the string was created or extended, already counted as one change
}

// edit opens the string at k for writing, and creates or extends it so that it has at least n bytes.
func edit(c *command.Ctx, k keyspace.Key, n int) (e editor, err error) {
	m, found := c.Tx.Mutate(k)
	if found && !m.IsString() {
		return e, command.ErrWrongType
	}
	if err := c.ReserveEdit(m.Object, found, n); err != nil {
		return e, err
	}
	if found && m.StringLen() >= n {
		return editor{m: m, b: m.Text()}, nil
	}
	return editor{b: c.Tx.Strings().Edit(k, n), added: !found, grown: true}, nil
}

// changed records n changes and sends the setbit event, unless n is 0.
func (e *editor) changed(c *command.Ctx, k keyspace.Key, n int) {
	switch {
	case n == 0:
		return
	case e.grown:
		c.Tx.AddChanges(n - 1)
	default:
		e.m.Changed(n)
	}
	c.Event(command.EventString, "setbit", k.B)
}
