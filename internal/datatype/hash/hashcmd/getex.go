package hashcmd

import (
	"sigrun/internal/base/clock"
	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/datatype/hash"
)

// parseGetEx reads HGETEX key [EX s|PX ms|EXAT s|PXAT ms|PERSIST] FIELDS n field
// [field …]. The option may also come last.
func parseGetEx(c *command.Ctx) (e command.Expiry, fields [][]byte, err error) {
	fields, _, err = fieldsAndOptions(c, 2, 1, func(a command.Args) error {
		for a.More() {
			if !a.Expiry(&e) && !a.Persist(&e) {
				a.Fail(command.ErrSyntax)
			}
		}
		return a.Err()
	})
	return e, fields, err
}

// runHGetEx answers HGETEX: the values of the fields, whose expiry changes.
func runHGetEx(c *command.Ctx) error {
	e, fields, err := parseGetEx(c)
	if err != nil {
		return err
	}
	h, ok, err := read(c, c.Keys[0])
	if err != nil {
		return err
	}
	at, err := e.AtOrNow(c)
	if err != nil {
		return err
	}
	if ok && !valuesFit(c, &h, fields) {
		return nil
	}
	c.W.Array(len(fields))
	if !ok || !e.Timed() && !e.Persistent() {
		for _, f := range fields {
			replyField(c, &h, ok, f)
		}
		return nil
	}
	var t target
	if _, err := t.open(c); err != nil {
		return err
	}
	past := e.Timed() && c.Tx.Expiry().Past(at)
	var done [][]byte
	for i, f := range fields {
		replyField(c, &t.hash, true, f)
		if t.touchField(f, at, past) {
			done = withField(done, fields, i)
		}
	}
	switch {
	case len(done) == 0:
	case past:
		t.expired(done)
	default:
		t.touched(done, at)
	}
	return nil
}

// touchField gives a field, if it is there, the expiry at, or takes it away for
// NoExpiry, or deletes it if that time has passed. It reports whether anything
// changed.
func (t *target) touchField(field []byte, at clock.UnixMilli, past bool) bool {
	if at == hash.NoExpiry {
		return t.persistField(field) == changed
	}
	return t.expireField(field, &expireArgs{at: at}, past) > notMet
}

// touched finishes a command that set the expiry of fields to at, or removed it: it stores the hash, records the effect
// and sends the event.
func (t *target) touched(fields [][]byte, at clock.UnixMilli) {
	t.done(len(fields))
	switch {
	case at == hash.NoExpiry:
		t.propagateFields(fields, wordHPersist, t.key.B, wordFields, count(fields))
		t.event("hpersist", fields)
		return
	case len(fields) == 1:
		var buf [num.MaxIntLen]byte
		t.c.Effect(wordHPExpireAt, t.key.B, num.AppendInt(buf[:0], int64(at)), wordFields, wordOne, fields[0])
	default:
		t.propagateFields(fields, wordHPExpireAt, t.key.B, num.AppendInt(nil, int64(at)), wordFields, count(fields))
	}
	t.event("hexpire", fields)
}

// count formats the number of fields for an effect.
func count(fields [][]byte) []byte { return num.AppendInt(nil, int64(len(fields))) }
