package bloomcmd

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/module/bloom/sketch"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/budget"
)

const errSmallCapacity = command.ReplyError("Capacity must be at least (BucketSize * 2)")

// cuckooArgs describes a new filter.
type cuckooArgs struct {
	capacity, bucketSize, maxIterations, expansion int64
	noCreate                                       bool
}

func (f *family) cuckooDefaults() cuckooArgs {
	size := f.config.Int(settingCFBucketSize)
	return cuckooArgs{
		capacity: max(f.config.Int(settingCFInitialSize), 2*size), bucketSize: size,
		maxIterations: f.config.Int(settingCFMaxIterations), expansion: f.config.Int(settingCFExpansionFactor),
	}
}

func (o *cuckooArgs) create(c *command.Ctx, quota *sketch.Quota) error {
	plan := sketch.PlanCuckoo(uint64(o.capacity), uint64(o.bucketSize), uint64(o.maxIterations), uint64(o.expansion))
	filter, err := sketch.NewCuckoo(heap(c), plan, 1, quota)
	if err != nil {
		return tooLargeOr(err, errSmallCapacity)
	}
	store(c, filter.Sketch)
	if c.Propagating() {
		effect(c, "CF.RESERVE", fmt.Sprintln(o.capacity, "BUCKETSIZE", o.bucketSize, "MAXITERATIONS", o.maxIterations, "EXPANSION", o.expansion))
	}
	return nil
}

// CF.RESERVE key capacity [BUCKETSIZE n] [MAXITERATIONS n] [EXPANSION n]
func (f *family) cuckooReserve(c *command.Ctx) error {
	if len(c.Argv)%2 == 0 {
		return errArity(c)
	}
	o, a := f.cuckooDefaults(), c.Args(2)
	o.capacity = operand(c, &a, num.ParseInt, errBadCapacity)
	for _, option := range []struct {
		name      string
		into      *int64
		low, high int64
	}{{"MAXITERATIONS", &o.maxIterations, 1, 65535}, {"BUCKETSIZE", &o.bucketSize, 1, 255}, {"EXPANSION", &o.expansion, 0, 32768}} {
		at := keyword(c, 3, strings.ToLower(option.name))
		if at == 0 || a.Err() != nil {
			continue
		}
		a = c.Args(at + 1)
		n := operand(c, &a, num.ParseInt, command.ReplyError("Couldn't parse "+option.name))
		*option.into = n
		if n < option.low || n > option.high {
			a.Fail(command.ReplyError(fmt.Sprintf("%s: value must be an integer between %d and %d, inclusive.", option.name, option.low, option.high)))
		}
	}
	if o.capacity < 2*o.bucketSize {
		a.Fail(errSmallCapacity)
	}
	if err := cmp.Or(a.Err(), cuckoos.vacant(c, errExists)); err != nil {
		return err
	}
	if err := o.create(c, new(f.quota(c))); err != nil {
		return err
	}
	return replyOK(c)
}

// openCuckoo returns the filter to add to.
func (f *family) openCuckoo(c *command.Ctx, m *keyspace.Mutable, o cuckooArgs, quota *sketch.Quota) (_ sketch.Cuckoo, created bool, _ error) {
	filter, err := cuckoos.mutate(c, m, nil)
	switch {
	case err != nil:
	case filter.Ref != 0:
		if int64(filter.Arrays()) >= f.config.Int(settingCFMaxExpansions) && !c.Replayed() {
			err = command.ReplyError("Maximum expansions reached")
		}
	case o.noCreate:
		err = errNotFound
	default:
		if err = o.create(c, quota); err == nil {
			filter, err = cuckoos.mutate(c, m, nil)
			created = true
		}
	}
	return filter, created, err
}

// CF.ADD key item
// CF.ADDNX key item
func (f *family) cuckooAdd(unique bool) command.Handler {
	return func(c *command.Ctx) error {
		var m keyspace.Mutable
		quota := f.quota(c)
		filter, created, err := f.openCuckoo(c, &m, f.cuckooDefaults(), &quota)
		if err != nil {
			return err
		}
		if unique && filter.Count(c.Arg(2)) > 0 {
			c.W.Bool(false)
			return nil
		}
		if err := filter.Add(c.Arg(2), &quota); err != nil {
			return tooLargeOr(err, "Filter is full")
		}
		m.Changed(1)
		if created {
			c.Effect(c.Argv...)
		}
		c.W.Bool(true)
		return nil
	}
}

func (f *family) parseCuckooInsert(c *command.Ctx) (_ cuckooArgs, items [][]byte, _ error) {
	o, a := f.cuckooDefaults(), c.Args(2)
	for a.More() && !abbreviated(c, &a, "items", 1) {
		switch {
		case abbreviated(c, &a, "capacity", 1):
			o.capacity = operand(c, &a, num.ParseInt, errBadCapacity)
			if o.capacity < 2*o.bucketSize && !c.Replayed() {
				a.Fail(errSmallCapacity)
			}
		case abbreviated(c, &a, "nocreate", 1):
			o.noCreate = true
		default:
			a.Fail(errUnknownArg)
		}
	}
	if !a.More() {
		return o, nil, cmp.Or(a.Err(), errArity(c))
	}
	return o, c.Argv[len(c.Argv)-a.Left():], nil
}

// CF.INSERT key [CAPACITY capacity] [NOCREATE] ITEMS item ...
// CF.INSERTNX key [CAPACITY capacity] [NOCREATE] ITEMS item ...
func (f *family) cuckooInsert(unique bool) command.Handler {
	return func(c *command.Ctx) error {
		o, items, err := f.parseCuckooInsert(c)
		if err != nil {
			return err
		}
		var m keyspace.Mutable
		quota := f.quota(c)
		filter, _, err := f.openCuckoo(c, &m, o, &quota)
		if err != nil {
			return err
		}
		var added [][]byte
		before := filter.State().Items
		c.W.Array(len(items))
		for _, item := range items {
			if unique && c.Budget().Work(filter.Steps()) && filter.Count(item) > 0 {
				c.W.Int(0)
				continue
			}
			err := filter.Add(item, &quota)
			replyInserted(c, unique, err)
			if err == nil && c.Propagating() {
				added = append(added, item)
			}
		}
		if filter.State().Items != before {
			m.Changed(1)
		}
		if len(added) > 0 {
			effect(c, "CF.INSERT", "ITEMS", added...)
		}
		return nil
	}
}

func replyInserted(c *command.Ctx, unique bool, err error) {
	switch {
	case errors.Is(err, sketch.ErrTooLarge), overBudget(err):
		c.W.Error(tooLargeOr(err, errTooLarge).Error())
	case c.W.Proto3 && !unique:
		c.W.Bool(err == nil)
	case err == nil:
		c.W.Int(1)
	default:
		c.W.Int(-1)
	}
}

// CF.EXISTS key item
// CF.MEXISTS key item ...
func cuckooExists(c *command.Ctx) error {
	filter, err := cuckoos.read(c, 0, nil)
	if err != nil {
		return err
	}
	if filter.Ref != 0 {
		if err := charge(c, budget.Product(len(c.Argv)-2, filter.Steps())); err != nil {
			return err
		}
	}
	for _, item := range items(c) {
		c.W.Bool(filter.Ref != 0 && filter.Count(item) > 0)
	}
	return nil
}

// CF.COUNT key item
func cuckooCount(c *command.Ctx) error {
	filter, err := cuckoos.read(c, 0, nil)
	if filter.Ref == 0 {
		return c.OrZero(err)
	}
	c.W.Int(int64(filter.Count(c.Arg(2))))
	return nil
}

// chargeCompaction charges for the work beyond that many steps for each slot.
func chargeCompaction(c *command.Ctx, filter sketch.Cuckoo, freePerSlot int) error {
	c.Budget().Allow(budget.Product(filter.ArrayBytes(), freePerSlot))
	return charge(c, filter.CompactSteps())
}

// CF.DEL key item
func cuckooDel(c *command.Ctx) error {
	var m keyspace.Mutable
	filter, err := cuckoos.mutate(c, &m, errNotFound)
	if err != nil {
		return command.ReplyError("Not found")
	}
	if filter.CompactionDue() {
		// Refusing would block all deletions, so this allows for the most tables that are usual.
		const usualTables = 32
		if err := chargeCompaction(c, filter, 2*usualTables); err != nil {
			return err
		}
	}
	deleted := filter.Delete(c.Arg(2))
	c.W.Bool(deleted)
	if deleted {
		m.Changed(1)
	}
	return nil
}

// CF.COMPACT key
func cuckooCompact(c *command.Ctx) error {
	var m keyspace.Mutable
	filter, err := cuckoos.mutate(c, &m, errNotFound)
	if err != nil {
		return command.ReplyError("Cuckoo filter was not found")
	}
	if err := chargeCompaction(c, filter, 4); err != nil {
		return err
	}
	if filter.Compact(true) {
		m.Changed(1)
	}
	return replyOK(c)
}

// CF.INFO key
func cuckooInfo(c *command.Ctx) error {
	filter, err := cuckoos.read(c, 0, errNotFound)
	if err != nil {
		return err
	}
	s := filter.State()
	c.W.Map(8)
	field(c, "Size", 40+16*filter.Arrays()+filter.ArrayBytes()) // what RedisBloom would take
	field(c, "Number of buckets", s.Buckets)
	field(c, "Number of filters", filter.Arrays())
	field(c, "Number of items inserted", s.Items)
	field(c, "Number of items deleted", s.Deletes)
	field(c, "Bucket size", s.BucketSize)
	field(c, "Expansion rate", s.Expansion)
	field(c, "Max iterations", s.MaxIterations)
	return nil
}

// CF.DEBUG key
func cuckooDebug(c *command.Ctx) error {
	filter, err := cuckoos.read(c, 0, errNotFound)
	if err != nil {
		return err
	}
	s := filter.State()
	c.W.BulkString(fmt.Sprintf("bktsize:%d buckets:%d items:%d deletes:%d filters:%d max_iterations:%d expansion:%d",
		s.BucketSize, s.Buckets, s.Items, s.Deletes, filter.Arrays(), s.MaxIterations, s.Expansion))
	return nil
}
