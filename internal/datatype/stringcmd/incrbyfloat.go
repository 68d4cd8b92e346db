package stringcmd

import (
	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
)

// longText is a buffer size, in bytes, that fits all but huge results of a float increment.
const longText = 64

// runIncrByFloat answers INCRBYFLOAT key increment: the sum. It stays text even if it
// is whole, and the feed gets the sum, so that no replica has to add in the same
// precision.
func runIncrByFloat(c *command.Ctx) error {
	k := c.Keys[0]
	o, found, err := lookup(c, k)
	if err != nil {
		return err
	}
	sum, err := floatValue(o, found)
	if err != nil {
		return err
	}
	by, ok := num.ParseLongDouble(c.Arg(2))
	if !ok {
		return command.ErrNotFloat
	}
	sum = sum.Add(by)
	if !sum.Finite() {
		return command.ErrNaN
	}
	var buf [longText]byte
	b := num.AppendLongDouble(buf[:0], sum)
	added := c.Tx.Strings().SetText(k, b, keyspace.KeepTTL)
	c.Effect(wordSet, k.B, b, wordKeepTTL)
	notifyChange(c, k, added, "incrbyfloat")
	c.W.Bulk(b)
	return nil
}

// floatValue is the string o as a number, or 0 if its key was not found.
func floatValue(o value.Object, found bool) (num.LongDouble, error) {
	if !found {
		return num.LongDouble{}, nil
	}
	var buf [num.MaxIntLen]byte
	x, ok := num.ParseLongDouble(text(o, buf[:]))
	if !ok {
		return x, command.ErrNotFloat
	}
	return x, nil
}
