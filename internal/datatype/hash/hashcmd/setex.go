package hashcmd

import (
	"sigrun/internal/base/clock"
	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/datatype/hash"
	"sigrun/internal/storage/keyspace"
)

// presence is a condition on whether a key or field exists, as set by NX and XX.
type presence uint8

const (
	whatever presence = iota
	absent
	present
)

// take consumes the next argument if it is the keyword ifAbsent or ifPresent, and sets p. It does not consume a keyword
// that contradicts p.
func (p *presence) take(a *command.Args, ifAbsent, ifPresent string) bool {
	switch {
	case *p != present && a.Flag(ifAbsent):
		*p = absent
	case *p != absent && a.Flag(ifPresent):
		*p = present
	default:
		return false
	}
	return true
}

// fails reports whether the condition p is violated, given whether the key or field exists.
func (p presence) fails(there bool) bool { return p == absent && there || p == present && !there }

// setExArgs is HSETEX parsed. Its slices are views.
type setExArgs struct {
	key    presence // NX or XX
	field  presence // FNX or FXX
	expiry command.Expiry
	pairs  [][]byte

	optionsLast bool // options follow the fields
}

// parseSetEx reads HSETEX key [NX|XX] [FNX|FXX] [EX s|PX ms|EXAT s|PXAT ms|KEEPTTL]
// FIELDS n field value [field value …]. The options may also come last.
func parseSetEx(c *command.Ctx) (p setExArgs, err error) {
	p.pairs, p.optionsLast, err = fieldsAndOptions(c, 2, 2, p.parseOptions)
	return p, err
}

func (p *setExArgs) parseOptions(a command.Args) error {
	for a.More() {
		switch {
		case p.key.take(&a, "nx", "xx"):
		case p.field.take(&a, "fnx", "fxx"):
		case a.Expiry(&p.expiry):
		case a.KeepTTL(&p.expiry):
		default:
			a.Fail(command.ErrSyntax)
		}
	}
	return a.Err()
}

// runHSetEx answers HSETEX: 1, or 0 if a condition failed.
func runHSetEx(c *command.Ctx) error {
	p, err := parseSetEx(c)
	if err != nil {
		return err
	}
	var t target
	there, err := t.open(c)
	switch {
	case err != nil:
		return err
	case p.key.fails(there):
		c.W.Int(0)
		return nil
	}
	at, err := p.expiry.AtOrNow(c)
	switch {
	case err != nil:
		return err
	case !p.holds(&t, there):
		c.W.Int(0)
		return nil
	case p.expiry.Timed() && c.Tx.Expiry().Past(at):
		p.expireNow(&t, there)
	default:
		p.set(&t, there, at)
	}
	c.W.Int(1)
	return nil
}

// holds reports whether all fields satisfy the FNX or FXX condition.
func (p *setExArgs) holds(t *target, there bool) bool {
	if p.field == whatever {
		return true
	}
	for i := 0; i < len(p.pairs); i += 2 {
		if p.field.fails(there && t.hash.Has(p.pairs[i])) {
			return false
		}
	}
	return true
}

// set sets the fields.
func (p *setExArgs) set(t *target, there bool, at clock.UnixMilli) {
	c := t.c
	expiry := at
	switch at {
	case keyspace.NoExpiry:
		expiry = hash.NoExpiry
	case keyspace.KeepTTL:
		expiry = hash.KeepExpiry
	}
	if !there {
		t.create(p.pairs)
	}
	var dead [][]byte
	for i := 0; i < len(p.pairs); i += 2 {
		if t.hash.Set(c.Settings.Limits, p.pairs[i], p.pairs[i+1], expiry) == hash.Revived {
			dead = append(dead, p.pairs[i])
		}
	}
	t.done(len(p.pairs) / 2)
	t.revived(dead)
	p.propagate(t, at, dead)
	t.eventOfPairs("hset", p.pairs)
	if p.expiry.Timed() {
		t.eventOfPairs("hexpire", p.pairs)
	}
}

// propagate records the effect, without conditions and with an absolute time. The effect
// first deletes the dead fields; otherwise a replay with KEEPTTL would keep their old
// expiry.
func (p *setExArgs) propagate(t *target, at clock.UnixMilli, dead [][]byte) {
	c := t.c
	if at == keyspace.NoExpiry && c.Replicated() {
		t.propagateFields(p.pairs, wordHSet, t.key.B)
		return
	}
	if t.hasAmbiguousKey() {
		t.propagateEach(p.pairs)
		return
	}
	relative := p.expiry.Timed() && !p.expiry.Millis()
	unconditional := p.key == whatever && p.field == whatever
	replaysAsSent := !relative && unconditional && !p.optionsLast && (len(dead) == 0 || !p.expiry.Keeps())
	if !c.Propagating() || replaysAsSent {
		return
	}
	if p.expiry.Timed() && len(p.pairs) == 2 {
		var buf [num.MaxIntLen]byte
		c.Effect(wordHSetEx, t.key.B, wordPXAt, num.AppendInt(buf[:0], int64(at)), wordFields, wordOne, p.pairs[0],
			p.pairs[1])
		return
	}
	line := [][]byte{wordHSetEx, t.key.B}
	switch {
	case p.expiry.Timed():
		line = append(line, wordPXAt, num.AppendInt(nil, int64(at)))
	case p.expiry.Keeps():
		line = append(line, wordKeepTTL)
		if len(dead) > 0 {
			t.propagateFields(dead, wordHDel, t.key.B)
		}
	}
	line = append(line, wordFields, num.AppendInt(nil, int64(len(p.pairs)/2)))
	c.Effect(append(line, p.pairs...)...)
}

// hasAmbiguousKey reports whether the key is named like the keyword FIELDS. Valkey 9.1 refuses HSETEX then.
func (t *target) hasAmbiguousKey() bool { return command.Is(t.key.B, "fields") }

// propagateEach records the fields that were just set, with their expiries, without HSETEX.
func (t *target) propagateEach(pairs [][]byte) {
	t.propagateFields(pairs, wordHSet, t.key.B)
	for i := 0; i < len(pairs); i += 2 {
		if at, _ := t.hash.Expiry(pairs[i]); at != hash.NoExpiry {
			t.c.Effect(wordHPExpireAt, t.key.B, num.AppendInt(nil, int64(at)), wordFields, wordOne, pairs[i])
		}
	}
}

// expireNow handles an HSETEX whose expiry is in the past. It deletes the fields, including any that had already
// expired.
func (p *setExArgs) expireNow(t *target, there bool) {
	c := t.c
	var gone [][]byte
	if there {
		for i := 0; i < len(p.pairs); i += 2 {
			if t.hash.Discard(p.pairs[i]) {
				gone = append(gone, p.pairs[i])
			}
		}
	} else {
		c.Event(command.EventNew, "new", t.key.B)
	}
	if len(gone) > 0 {
		t.done(len(gone))
		t.propagateFields(gone, wordHDel, t.key.B)
	}
	c.Tx.Stats.Parts += uint64(len(p.pairs) / 2)
	t.eventOfPairs("hset", p.pairs)
	t.eventOfPairs("hexpire", p.pairs)
	t.eventOfPairs("hexpired", p.pairs)
	switch {
	case there:
		t.dropIfEmpty()
	default:
		c.Event(command.EventGeneric, "del", t.key.B)
	}
}
