package bloomcmd

import (
	"cmp"
	"errors"
	"fmt"
	"math"

	"sigrun/internal/base/num"
	"sigrun/internal/base/rng"
	"sigrun/internal/command"
	"sigrun/internal/module/bloom/sketch"
	"sigrun/internal/storage/keyspace"
)

const defaultTightening = 0.5

// bloomArgs describes a new filter.
type bloomArgs struct {
	rate                 float64
	capacity, expansion  int64
	nonScaling, noCreate bool

	// These are options of valkey-bloom. The first two ask for a filter of its type.
	tightening float64
	seed       []byte
	scaleTo    uint64
}

func (f *family) bloomDefaults() bloomArgs {
	rate, _ := num.ParseFloat([]byte(f.config.String(settingBFErrorRate)))
	expansion := f.config.Int(settingBFExpansionFactor)
	return bloomArgs{rate: rate, capacity: f.config.Int(settingBFInitialSize), expansion: expansion}
}

func (o *bloomArgs) config() sketch.BloomConfig {
	c := sketch.BloomConfig{Options: sketch.ExactSize | sketch.Hash64, Expansion: uint32(o.expansion)}
	if o.nonScaling || o.expansion == 0 {
		c.Options, c.Expansion = c.Options|sketch.NonScaling, 2 // unused, but part of a dump
	}
	if o.seed != nil || o.tightening != 0 {
		c.Valkey, c.RandomSeed, c.Tightening = true, true, cmp.Or(o.tightening, defaultTightening)
		if copy(c.Seed[:], o.seed) == 0 {
			rng.Read(c.Seed[:])
		}
	}
	return c
}

func (o *bloomArgs) create(c *command.Ctx, quota *sketch.Quota) error {
	const failed = "ERR could not create filter"
	shape := o.config()
	first, err := shape.First(uint64(o.capacity), o.rate)
	if err != nil {
		return tooLargeOr(err, failed)
	}
	if err := checkReach(&shape, first, o.scaleTo, quota.Bytes); err != nil {
		return err
	}
	b := sketch.NewBloom(heap(c), shape)
	if err := b.AddLayer(first, quota); err != nil {
		b.Free()
		return tooLargeOr(err, failed)
	}
	store(c, b.Sketch)
	bloomEvent(c, b, "bloom.reserve")
	if c.Propagating() {
		o.propagate(c, b.Config())
	}
	return nil
}

func (o *bloomArgs) propagate(c *command.Ctx, shape *sketch.BloomConfig) {
	growth := "NONSCALING"
	if shape.Scales() {
		growth = fmt.Sprint("EXPANSION ", shape.Expansion)
	}
	if shape.Valkey {
		effect(c, "BF.INSERT", fmt.Sprintln("CAPACITY", o.capacity, "ERROR", o.rate, "TIGHTENING", shape.Tightening, growth, "SEED"), shape.Seed[:])
	} else {
		effect(c, "BF.RESERVE", fmt.Sprintln(o.rate, o.capacity, growth))
	}
}

func checkReach(shape *sketch.BloomConfig, first sketch.Layer, want uint64, maxBytes uint64) error {
	if want == 0 {
		return nil
	}
	switch reach, why := shape.Reach(first, maxBytes); {
	case !shape.Scales():
		return command.ReplyError("ERR cannot use NONSCALING and VALIDATESCALETO options together")
	case reach >= want:
		return nil
	case errors.Is(why, sketch.ErrTooLarge):
		return command.ReplyError("ERR provided VALIDATESCALETO causes bloom object to exceed memory limit")
	}
	return command.ReplyError("ERR provided VALIDATESCALETO causes false positive to degrade to 0")
}

// bloomEvent sends an event of valkey-bloom. RedisBloom has none.
func bloomEvent(c *command.Ctx, b sketch.Bloom, event string) {
	if c.Notifying() && b.Config().Valkey {
		c.Event(command.EventGeneric, event, c.Arg(1))
	}
}

// minExpansion lets a primary with Redis 8 say 0 for NONSCALING.
func minExpansion(c *command.Ctx) int64 {
	if c.Replayed() {
		return 0
	}
	return 1
}

func parseExpansion(b []byte) (int64, bool) {
	n, ok := num.ParseInt(b)
	return n, ok && n <= math.MaxUint32
}

// BF.RESERVE key error_rate capacity [EXPANSION expansion] [NONSCALING]
func (f *family) bloomReserve(c *command.Ctx) error {
	if len(c.Argv) > 7 {
		return errArity(c)
	}
	o, a := f.bloomDefaults(), c.Args(2)
	o.rate = operand(c, &a, num.ParseFloat, "ERR bad error rate")
	if !sketch.IsRate(o.rate) {
		a.Fail(command.ReplyError("ERR (0 < error rate range < 1) "))
	}
	o.capacity = operand(c, &a, num.ParseInt, "ERR bad capacity")
	if o.capacity < 1 {
		a.Fail(command.ReplyError("ERR (capacity should be larger than 0)"))
	}
	o.nonScaling = keyword(c, 4, "nonscaling") > 0
	switch at := keyword(c, 4, "expansion"); {
	case at == 0 || a.Err() != nil:
	case at == len(c.Argv)-1:
		return command.ReplyError("ERR no expansion")
	case o.nonScaling:
		return command.ReplyError("Nonscaling filters cannot expand")
	default:
		a = c.Args(at + 1)
		o.expansion = operand(c, &a, parseExpansion, "ERR bad expansion")
		if o.expansion < minExpansion(c) {
			a.Fail(command.ReplyError("ERR expansion should be greater or equal to 1"))
		}
	}
	if err := cmp.Or(a.Err(), blooms.vacant(c, errExists)); err != nil {
		return err
	}
	if err := o.create(c, new(f.quota(c))); err != nil {
		return err
	}
	return replyOK(c)
}

func parseSeed(b []byte) ([]byte, bool) { return b, len(b) == len(sketch.BloomConfig{}.Seed) }

// BF.INSERT key [option ...] ITEMS item ...
func (f *family) bloomInsert(c *command.Ctx) error {
	o, a, shrinks := f.bloomDefaults(), c.Args(2), false
	for a.More() && !abbreviated(c, &a, "items", 1) {
		switch {
		case abbreviated(c, &a, "error", 2):
			o.rate = operand(c, &a, num.ParseFloat, "Bad error rate")
		case abbreviated(c, &a, "capacity", 1):
			o.capacity = operand(c, &a, num.ParseInt, errBadCapacity)
		case abbreviated(c, &a, "expansion", 1):
			o.expansion = operand(c, &a, parseExpansion, "Bad expansion")
			shrinks = o.expansion < minExpansion(c)
		case abbreviated(c, &a, "nocreate", 3):
			o.noCreate = true
		case abbreviated(c, &a, "nonscaling", 1):
			o.nonScaling = true
		case a.Flag("tightening"):
			o.tightening = operand(c, &a, num.ParseFloat, "ERR bad tightening ratio")
			if !sketch.IsRate(o.tightening) {
				a.Fail(command.ReplyError("ERR (0 < tightening ratio range < 1)"))
			}
		case a.Flag("seed"):
			o.seed = operand(c, &a, parseSeed, "ERR invalid seed")
		case a.Flag("validatescaleto"):
			o.scaleTo = operand(c, &a, parsePositive, "ERR bad capacity")
		default:
			return errUnknownArg
		}
	}
	switch {
	case a.Err() != nil:
		return a.Err()
	case a.Left() == 0 && o.seed == nil && o.tightening == 0 && o.scaleTo == 0: // only Valkey needs no items
		return errArity(c)
	case !sketch.IsRate(o.rate) || o.capacity < 1 || shrinks:
		return command.ReplyError("Bad argument received")
	}
	return f.addToBloom(c, c.Argv[len(c.Argv)-a.Left():], func() bloomArgs { return o })
}

// BF.ADD key item
// BF.MADD key item ...
func (f *family) bloomAdd(c *command.Ctx) error { return f.addToBloom(c, c.Argv[2:], f.bloomDefaults) }

// addToBloom stops at the first item that does not fit. Its error ends the reply.
func (f *family) addToBloom(c *command.Ctx, items [][]byte, describe func() bloomArgs) error {
	var m keyspace.Mutable
	b, err := blooms.mutate(c, &m, nil)
	if err != nil {
		return err
	}
	quota, created := f.quota(c), b.Ref == 0
	if created {
		o := describe()
		if o.noCreate {
			return errNotFound
		}
		if err := o.create(c, &quota); err != nil {
			return err
		}
		b, _ = blooms.mutate(c, &m, nil)
	}
	mark, done, changed := c.W.Mark(), 0, false
	for ; done < len(items); done++ {
		added, err := b.Add(items[done], &quota)
		if err != nil {
			if replayedRefusal(c, err) && !variadic(c) {
				c.W.Bool(false)
				return nil
			}
			if !variadic(c) || overBudget(err) && !changed && !created {
				return bloomRefusal(err)
			}
			c.W.Error(bloomRefusal(err).Error())
			break
		}
		c.W.Bool(added)
		changed = changed || added
	}
	if variadic(c) {
		c.W.PatchArray(mark, min(done+1, len(items)))
	}
	if changed {
		m.Changed(1)
		bloomEvent(c, b, "bloom.add")
		// This also drops the options of BF.INSERT, which RedisBloom may not know.
		if c.Propagating() && (created || done < len(c.Argv)-2) {
			effect(c, "BF.MADD", "", items[:done]...)
		}
	}
	return nil
}

// replayedRefusal reports whether the command's writer has had the same error. RedisBloom passes an
// item on even if its filter was full, and that is no reason for a replica to give up its stream.
// A replayed script has to get the error, as it did on its writer.
func replayedRefusal(c *command.Ctx, err error) bool {
	return c.Origin == command.FromReplay && errors.Is(err, sketch.ErrFull)
}

func bloomRefusal(err error) error {
	if errors.Is(err, sketch.ErrFull) {
		return command.ReplyError("ERR non scaling filter is full")
	}
	return tooLargeOr(err, "ERR problem inserting into filter")
}

// BF.EXISTS key item
// BF.MEXISTS key item ...
func bloomExists(c *command.Ctx) error {
	b, err := blooms.read(c, 0, nil)
	if err != nil {
		return err
	}
	for _, item := range items(c) {
		c.W.Bool(b.Ref != 0 && b.Has(item, c.Budget()))
	}
	return c.Budget().Err()
}

// BF.CARD key
func bloomCard(c *command.Ctx) error {
	b, err := blooms.read(c, 0, nil)
	if b.Ref == 0 {
		return c.OrZero(err)
	}
	n, _ := b.Totals()
	c.W.Int(int64(n))
	return nil
}

var bloomFields = [...]struct{ option, name string }{
	{"capacity", "Capacity"}, {"size", "Size"}, {"filters", "Number of filters"},
	{"items", "Number of items inserted"}, {"expansion", "Expansion rate"},
}

// writeBloomField writes the value of bloomFields[i]. The size is what RedisBloom would take.
func writeBloomField(c *command.Ctx, b sketch.Bloom, i int) {
	if bloomFields[i].option == "expansion" && !b.Config().Scales() {
		c.W.Null()
		return
	}
	n, capacity := b.Totals()
	size := 32 + 64*b.Arrays() + b.ArrayBytes()
	c.W.Int([...]int64{int64(capacity), int64(size), int64(b.Arrays()), int64(n), int64(b.Config().Expansion)}[i])
}

// BF.INFO key [field]
func (f *family) bloomInfo(c *command.Ctx) error {
	if len(c.Argv) > 3 {
		return errArity(c)
	}
	b, err := blooms.read(c, 0, errNotFound)
	if err != nil {
		return err
	}
	if len(c.Argv) == 2 {
		c.W.Map(len(bloomFields))
		for i, field := range bloomFields {
			c.W.SimpleString(field.name)
			writeBloomField(c, b, i)
		}
		return nil
	}
	for i, field := range bloomFields {
		if !command.Is(c.Arg(2), field.option) {
			continue
		}
		if c.W.Proto3 {
			c.W.Map(1)
			c.W.SimpleString(field.name)
		} else {
			c.W.Array(1)
		}
		writeBloomField(c, b, i)
		return nil
	}
	return f.moreBloomInfo(c, b)
}

// moreBloomInfo replies with a field that RedisBloom lacks.
func (f *family) moreBloomInfo(c *command.Ctx, b sketch.Bloom) error {
	switch a, shape := c.Args(2), b.Config(); {
	case a.Flag("error"):
		c.W.Double(b.ErrorRate())
	case shape.Scales() && a.Flag("tightening"):
		c.W.Double(cmp.Or(shape.Tightening, defaultTightening))
	case shape.Scales() && a.Flag("maxscaledcapacity"):
		reach, _ := shape.Reach(b.Layers()[0], f.quota(c).Bytes)
		_, capacity := b.Totals()
		c.W.Int(int64(max(reach, capacity)))
	case a.Flag("debug"):
		c.W.Map(3)
		c.W.SimpleString("Error rate")
		c.W.Double(b.ErrorRate())
		c.W.SimpleString("Current error rate")
		c.W.Double(b.ExpectedError())
		field(c, "Memory usage", b.Size())
	default:
		return command.ReplyError("Invalid information value")
	}
	return nil
}

// BF.DEBUG key
func bloomDebug(c *command.Ctx) error {
	b, err := blooms.read(c, 0, errNotFound)
	if err != nil {
		return err
	}
	width := 32
	if b.Config().Valkey || b.Config().Options&sketch.Hash64 != 0 {
		width = 64
	}
	n, _ := b.Totals()
	c.W.Array(1 + b.Arrays())
	c.W.BulkString(fmt.Sprint("size:", n))
	for _, l := range b.Layers() {
		c.W.BulkString(fmt.Sprintf("bytes:%d bits:%d hashes:%d hashwidth:%d capacity:%d size:%d ratio:%.6g",
			l.Bytes, l.Bits, l.Hashes, width, l.Capacity, l.Items, l.Error))
	}
	return nil
}
