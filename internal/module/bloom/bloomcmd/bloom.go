package bloomcmd

import (
	"errors"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/module/bloom/sketch"
	"sigrun/internal/storage/keyspace"
)

// BF.ADD, BF.MADD and BF.INSERT all end in addToBloom, which creates the filter if it is missing. A command with
// several items can succeed in part. It then keeps what it has added, and propagates only those items, as a BF.MADD.

const (
	errRateRange       = command.ReplyError("ERR (0 < error rate range < 1) ")
	errCapacityRange   = command.ReplyError("ERR (capacity should be larger than 0)")
	errExpansionRange  = command.ReplyError("ERR expansion should be greater or equal to 1")
	errTighteningRange = command.ReplyError("ERR (0 < tightening ratio range < 1)")
	errNoExpansion     = command.ReplyError("ERR no expansion")
	errCannotExpand    = command.ReplyError("Nonscaling filters cannot expand")
	errBadArgument     = command.ReplyError("Bad argument received")
)

// BF.RESERVE key error_rate capacity [EXPANSION expansion] [NONSCALING]
func (in *instance) bloomReserve(c *command.Ctx) error {
	if len(c.Argv) > 7 {
		return command.ErrArity(c.Spec)
	}
	o := in.bloomDefaults()
	if err := o.parseReserve(c); err != nil {
		return err
	}
	if err := blooms.checkAbsent(c, errExists); err != nil {
		return err
	}
	if err := o.create(c, new(in.quota(c))); err != nil {
		return err
	}
	return replyOK(c)
}

func (o *bloomOptions) parseReserve(c *command.Ctx) error {
	a := c.Args(2)
	o.rate = a.FloatOr("ERR bad error rate")
	if !sketch.IsRate(o.rate) {
		a.Fail(errRateRange)
	}
	o.capacity = a.IntOr("ERR bad capacity")
	if o.capacity < 1 {
		a.Fail(errCapacityRange)
	}

	o.nonScaling = a.Has("nonscaling")
	if a.Seek("expansion") {
		a.Need(errNoExpansion)
		if o.nonScaling {
			a.Fail(errCannotExpand)
		}
		o.expansion = command.Parse(&a, parseExpansion, "ERR bad expansion")
		if o.expansion < minExpansion(c) {
			a.Fail(errExpansionRange)
		}
	}
	return a.Err()
}

// BF.INSERT key [option ...] ITEMS item ...
func (in *instance) bloomInsert(c *command.Ctx) error {
	o := in.bloomDefaults()
	items, err := o.parseInsert(c)
	if err != nil {
		return err
	}
	return in.addToBloom(c, items, func() bloomOptions { return o })
}

// parseInsert accepts abbreviations. RedisBloom looks only at the first letters of these options, and sends them to
// replicas as they came.
func (o *bloomOptions) parseInsert(c *command.Ctx) (items [][]byte, err error) {
	a := c.Args(2)
	badExpansion := false // the default may be 0, but the option may not
	for a.More() && !a.Abbreviation("items", 1) {
		switch {
		case a.Abbreviation("error", 2):
			o.rate = optionValue(c, &a, num.ParseFloatOrHex, "Bad error rate")
		case a.Abbreviation("capacity", 1):
			o.capacity = optionValue(c, &a, num.ParseInt, errBadCapacity)
		case a.Abbreviation("expansion", 1):
			o.expansion = optionValue(c, &a, parseExpansion, "Bad expansion")
			badExpansion = o.expansion < minExpansion(c)
		case a.Abbreviation("nocreate", 3):
			o.noCreate = true
		case a.Abbreviation("nonscaling", 1):
			o.nonScaling = true
		case a.Flag("tightening"):
			o.tightening = optionValue(c, &a, num.ParseFloatOrHex, "ERR bad tightening ratio")
			if !sketch.IsRate(o.tightening) {
				a.Fail(errTighteningRange)
			}
		case a.Flag("seed"):
			o.seed = optionValue(c, &a, parseSeed, "ERR invalid seed")
		case a.Flag("validatescaleto"):
			o.scaleTo = optionValue(c, &a, parsePositive, "ERR bad capacity")
		default:
			a.Fail(errUnknownArg)
		}
	}

	items = a.Rest()
	valkeyDialect := o.asksForValkeyType() || o.scaleTo != 0 // valkey-bloom allows BF.INSERT without items
	if len(items) == 0 && !valkeyDialect {
		a.Fail(command.ErrArity(c.Spec))
	}
	if !sketch.IsRate(o.rate) || o.capacity < 1 || badExpansion {
		a.Fail(errBadArgument)
	}
	return items, a.Err()
}

// BF.ADD key item
// BF.MADD key item ...
func (in *instance) bloomAdd(c *command.Ctx) error {
	return in.addToBloom(c, c.Argv[firstItem:], in.bloomDefaults)
}

// addToBloom calls options only if it has to create the filter. It stops at the first item that does not fit, whose
// error ends the reply.
func (in *instance) addToBloom(c *command.Ctx, items [][]byte, options func() bloomOptions) error {
	var m keyspace.Mutable
	b, err := blooms.mutate(c, &m, nil)
	if err != nil {
		return err
	}
	quota := in.quota(c)
	created := !b.Exists()
	if created {
		o := options()
		if o.noCreate {
			return errNotFound
		}
		if err := o.create(c, &quota); err != nil {
			return err
		}
		b, _ = blooms.mutate(c, &m, nil)
	}

	mark := c.W.Mark()
	done, changed, err := addItems(c, b, items, &quota)
	switch {
	case err == nil:
	case !variadic(c) && failedOnOriginToo(c, err):
		c.W.Bool(false)
		return nil
	case !variadic(c), overBudget(err) && !changed && !created: // the error is the whole reply
		return bloomRefusal(err)
	default:
		c.W.Error(bloomRefusal(err).Error())
	}
	if variadic(c) {
		c.W.PatchArray(mark, min(done+1, len(items)))
	}

	if changed {
		m.Changed(1)
		bloomEvent(c, b, "bloom.add")
		// The options of BF.INSERT are left out too, because RedisBloom may not know them.
		verbatim := !created && done == len(c.Argv)-firstItem
		if c.Propagating() && !verbatim {
			propagate(c, "BF.MADD", "", items[:done]...)
		}
	}
	return nil
}

// addItems adds items and replies to each, until one fails. done is the number of items handled before the failure.
func addItems(c *command.Ctx, b sketch.Bloom, items [][]byte, quota *sketch.Quota) (done int, changed bool, err error) {
	for i, item := range items {
		added, err := b.Add(item, quota)
		if err != nil {
			return i, changed, err
		}
		c.W.Bool(added)
		changed = changed || added
	}
	return len(items), changed, nil
}

// failedOnOriginToo reports whether a replayed command also failed with err on the server that first ran it.
// RedisBloom propagates an item even if its filter was full, and that is no reason for a replica to abort replication.
// A replayed script must still get the error, as it did originally.
func failedOnOriginToo(c *command.Ctx, err error) bool {
	return c.Origin == command.FromReplay && errors.Is(err, sketch.ErrFull)
}

// bloomRefusal is the reply to an error of Bloom.Add.
func bloomRefusal(err error) error {
	if errors.Is(err, sketch.ErrFull) {
		return command.ReplyError("ERR non scaling filter is full")
	}
	return limitErrorOr(err, "ERR problem inserting into filter")
}

// BF.EXISTS key item
// BF.MEXISTS key item ...
func bloomExists(c *command.Ctx) error {
	b, err := blooms.read(c, 0, nil)
	if err != nil {
		return err
	}
	for _, item := range beginItems(c) {
		c.W.Bool(b.Exists() && b.Has(item, c.Budget()))
	}
	return c.Budget().Err()
}

// BF.CARD key
func bloomCard(c *command.Ctx) error {
	b, err := blooms.read(c, 0, nil)
	if !b.Exists() {
		return c.OrZero(err)
	}
	items, _ := b.Totals()
	c.W.Int(int64(items))
	return nil
}
