package hashcmd

import (
	"sigrun/internal/command"
	"sigrun/internal/datatype/hash"
)

// runHSet answers HSET key field value [field value …]: how many fields are new.
func runHSet(c *command.Ctx) error {
	added, err := set(c)
	if err != nil {
		return err
	}
	c.W.Int(int64(added))
	return nil
}

// runHMSet answers HMSET key field value [field value …]: OK.
func runHMSet(c *command.Ctx) error {
	if _, err := set(c); err != nil {
		return err
	}
	c.W.OK()
	return nil
}

// set sets the fields of HSET and HMSET.
func set(c *command.Ctx) (added int, err error) {
	pairs := c.Argv[2:]
	if len(pairs)%2 != 0 {
		return 0, command.ErrArity(c.Spec)
	}
	var t target
	ok, err := t.open(c)
	switch {
	case err != nil:
		return 0, err
	case !ok:
		t.create(pairs)
	default:
		t.hash.Prepare(c.Settings.Limits, pairs)
	}
	unset := pairs
	if !ok && t.hash.Fill(c.Settings.Limits, pairs) {
		added, unset = t.hash.Len(), nil
	}
	var revived [][]byte
	for i := 0; i < len(unset); i += 2 {
		switch t.hash.Set(c.Settings.Limits, pairs[i], pairs[i+1], hash.NoExpiry) {
		case hash.Revived:
			revived = append(revived, pairs[i])
			added++
		case hash.Added:
			added++
		}
	}
	t.done(len(pairs) / 2)
	t.revived(revived)
	t.eventOfPairs("hset", pairs)
	return added, nil
}

// runHSetNX answers HSETNX key field value: 1, or 0 if the field is there.
func runHSetNX(c *command.Ctx) error {
	pair := c.Argv[2:4]
	var t target
	ok, err := t.open(c)
	switch {
	case err != nil:
		return err
	case !ok:
		t.create(pair)
	case t.hash.Has(pair[0]):
		c.W.Int(0)
		return nil
	default:
		t.hash.Prepare(c.Settings.Limits, pair)
	}
	if t.hash.Timed() { // on replay, an expired field could still make HSETNX fail
		c.Effect(wordHSet, t.key.B, pair[0], pair[1])
	}
	out := t.hash.Set(c.Settings.Limits, pair[0], pair[1], hash.NoExpiry)
	t.done(1)
	if out == hash.Revived {
		t.revived(pair[:1])
	}
	t.event("hset", pair[:1])
	c.W.Int(1)
	return nil
}
