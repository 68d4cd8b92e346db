package hashcmd

import (
	"slices"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/datatype/hash"
)

// What HEXPIRE, HPERSIST and their like answer for a field.
const (
	fieldAbsent  = -2
	fieldLasting = -1 // the field has no expiry
	notMet       = 0  // the condition isn't met
	changed      = 1
	fieldExpired = 2 // the field was deleted, because the time is in the past
)

func runHExpire(c *command.Ctx) error    { return expire(c, true, true) }
func runHExpireAt(c *command.Ctx) error  { return expire(c, true, false) }
func runHPExpire(c *command.Ctx) error   { return expire(c, false, true) }
func runHPExpireAt(c *command.Ctx) error { return expire(c, false, false) }

// expireArgs holds the parsed arguments of HEXPIRE and its variants.
type expireArgs struct {
	at     clock.UnixMilli
	when   command.ExpireWhen
	fields [][]byte

	optionsLast bool // options follow the fields
}

// parseExpire reads HEXPIRE key n [NX|XX|GT|LT …] FIELDS n field [field …]. The conditions may also come last.
func parseExpire(c *command.Ctx, seconds, relative bool) (p expireArgs, err error) {
	p.fields, p.optionsLast, err = fieldsAndOptions(c, 3, 1, func(a command.Args) (err error) {
		p.when, err = p.when.Parse(a)
		return err
	})
	if err != nil {
		return p, err
	}
	n, ok := num.ParseInt(c.Arg(2))
	switch {
	case !ok:
		return p, command.ErrNotInteger
	case n < 0:
		return p, command.ErrBadExpire(c.Spec.Name)
	}
	p.at, err = command.ExpireAt(c, n, seconds, relative)
	return p, err
}

// expire answers HEXPIRE and its like: for each field what became of it.
func expire(c *command.Ctx, seconds, relative bool) error {
	p, err := parseExpire(c, seconds, relative)
	if err != nil {
		return err
	}
	var t target
	ok, err := t.open(c)
	if err != nil {
		return err
	}
	fields := p.fields
	past := c.Tx.Expiry().Past(p.at)
	c.W.Array(len(fields))
	var met [][]byte
	for i, f := range fields {
		result := fieldAbsent
		if ok {
			result = t.expireField(f, &p, past)
		}
		if result > notMet {
			met = withField(met, fields, i)
		}
		c.W.Int(int64(result))
	}
	switch {
	case len(met) == 0:
	case past:
		t.expired(met)
	case p.optionsLast || t.anyDead(fields):
		t.touched(met, p.at)
	default:
		t.done(len(met))
		if seconds || relative {
			t.propagateExpire(p.at)
		}
		t.event("hexpire", met)
	}
	return nil
}

// expireField sets a field's expiry if the conditions in p hold, or deletes the field if the time is past. It returns
// the field's reply code.
func (t *target) expireField(field []byte, p *expireArgs, past bool) int {
	holds := func(old clock.UnixMilli) bool { return p.when.Holds(old != hash.NoExpiry, old, p.at) }
	var exists, met bool
	if past {
		var old clock.UnixMilli
		old, exists = t.hash.Expiry(field)
		met = holds(old)
	} else {
		exists, met = t.hash.SetExpiryIf(field, p.at, holds)
	}
	switch {
	case !exists:
		return fieldAbsent
	case !met:
		return notMet
	case past:
		t.hash.Remove(field)
		return fieldExpired
	}
	return changed
}

// withField returns some, which holds some of fields[:i], with fields[i] appended. As long as no field has been left
// out, the result is a view of fields, and so allocates nothing.
func withField(some, fields [][]byte, i int) [][]byte {
	if len(some) == i {
		return slices.Clip(fields[:i+1])
	}
	return append(some, fields[i])
}

// expired notes that a command gave these fields an expiry that had passed, so
// that they were deleted.
func (t *target) expired(fields [][]byte) {
	t.done(len(fields))
	t.c.Tx.Stats.Parts += uint64(len(fields))
	t.propagateFields(fields, wordHDel, t.key.B)
	t.event("hexpired", fields)
	t.dropIfEmpty()
}

// anyDead reports whether any of the fields has expired but is still stored. The effect
// must then name only the fields that the command changed, because no field is dead
// during replay.
func (t *target) anyDead(fields [][]byte) bool {
	return slices.ContainsFunc(fields, t.hash.IsDead)
}

// propagateFields records an effect that consists of words followed by fields.
func (t *target) propagateFields(fields [][]byte, words ...[]byte) {
	if !t.c.Propagating() {
		return
	}
	var room [24][]byte
	t.c.Effect(append(append(room[:0], words...), fields...)...)
}

// propagateExpire records the command line as HPEXPIREAT, with its conditions.
func (t *target) propagateExpire(at clock.UnixMilli) {
	argv := t.c.Argv
	switch {
	case !t.c.Propagating():
	case len(argv) == plainExpire:
		var buf [num.MaxIntLen]byte
		t.c.Effect(wordHPExpireAt, t.key.B, num.AppendInt(buf[:0], int64(at)), argv[3], argv[4], argv[5])
	default:
		line := append([][]byte(nil), argv...)
		line[0], line[2] = wordHPExpireAt, num.AppendInt(nil, int64(at))
		t.c.Effect(line...)
	}
}

// plainExpire is how many arguments HEXPIRE has for one field, without conditions.
const plainExpire = 6

// runHPersist answers HPERSIST key FIELDS n field [field …]: for each field
// whether it lost an expiry.
func runHPersist(c *command.Ctx) error {
	fields, err := onlyFields(c)
	if err != nil {
		return err
	}
	var t target
	ok, err := t.open(c)
	if err != nil {
		return err
	}
	c.W.Array(len(fields))
	var lasting [][]byte
	for i, f := range fields {
		result := fieldAbsent
		if ok {
			result = t.persistField(f)
		}
		if result == changed {
			lasting = withField(lasting, fields, i)
		}
		c.W.Int(int64(result))
	}
	switch {
	case len(lasting) == 0:
	case t.anyDead(fields):
		t.touched(lasting, hash.NoExpiry)
	default:
		t.done(len(lasting))
		t.event("hpersist", lasting)
	}
	return nil
}

// persistField takes the expiry of a field away.
func (t *target) persistField(field []byte) int {
	expires := func(old clock.UnixMilli) bool { return old != hash.NoExpiry }
	switch exists, persisted := t.hash.SetExpiryIf(field, hash.NoExpiry, expires); {
	case !exists:
		return fieldAbsent
	case !persisted:
		return fieldLasting
	}
	return changed
}
