package bloomcmd

import (
	"errors"
	"fmt"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/memory/budget"
	"sigrun/internal/module/bloom/sketch"
	"sigrun/internal/storage/keyspace"
)

// The CF.* commands work on cuckoo filters (package sketch). Unlike a Bloom filter, those can delete items, and can
// hold one item several times.
//
// A command that adds may create the filter first, with defaults from the settings. A replica may have other settings.
// So the creation is propagated as a CF.RESERVE with all options spelled out, and the items follow in a command of
// their own.

const errSmallCapacity = command.ReplyError("Capacity must be at least (BucketSize * 2)")

// The limits of the options.
const (
	maxBucketSize      = 255
	maxIterations      = 65535
	maxCuckooExpansion = 32768
)

// cuckooOptions describe a new cuckoo filter.
type cuckooOptions struct {
	capacity, bucketSize, maxIterations, expansion int64
	noCreate                                       bool
}

func (in *instance) cuckooDefaults() cuckooOptions {
	o := cuckooOptions{
		bucketSize:    in.config.Int(settingCFBucketSize),
		maxIterations: in.config.Int(settingCFMaxIterations),
		expansion:     in.config.Int(settingCFExpansionFactor),
	}
	o.capacity = max(in.config.Int(settingCFInitialSize), o.minCapacity())
	return o
}

// minCapacity returns the smallest valid capacity: the two buckets that an item needs.
func (o *cuckooOptions) minCapacity() int64 { return 2 * o.bucketSize }

// create stores a new filter under the first key.
func (o *cuckooOptions) create(c *command.Ctx, quota *sketch.Quota) error {
	plan := sketch.PlanCuckoo(uint64(o.capacity), uint64(o.bucketSize), uint64(o.maxIterations), uint64(o.expansion))
	filter, err := sketch.NewCuckoo(heap(c), plan, 1, quota)
	if err != nil {
		return limitErrorOr(err, errSmallCapacity)
	}
	store(c, filter.Sketch)
	if c.Propagating() {
		propagate(c, "CF.RESERVE", fmt.Sprintf("%d BUCKETSIZE %d MAXITERATIONS %d EXPANSION %d",
			o.capacity, o.bucketSize, o.maxIterations, o.expansion))
	}
	return nil
}

// CF.RESERVE key capacity [BUCKETSIZE n] [MAXITERATIONS n] [EXPANSION n]
func (in *instance) cuckooReserve(c *command.Ctx) error {
	if len(c.Argv)%2 == 0 {
		return command.ErrArity(c.Spec)
	}
	o := in.cuckooDefaults()
	a := c.Args(2)
	o.capacity = a.IntOr(errBadCapacity)
	option := func(name string, into *int64, low, high int64) {
		if !a.Seek(name) {
			return
		}
		*into = optionValue(c, &a, num.ParseInt, command.ReplyError("Couldn't parse "+name))
		if *into < low || *into > high {
			a.Failf("%s: value must be an integer between %d and %d, inclusive.", name, low, high)
		}
	}
	option("MAXITERATIONS", &o.maxIterations, 1, maxIterations)
	option("BUCKETSIZE", &o.bucketSize, 1, maxBucketSize)
	option("EXPANSION", &o.expansion, 0, maxCuckooExpansion)
	if o.capacity < o.minCapacity() {
		a.Fail(errSmallCapacity)
	}
	if err := a.Err(); err != nil {
		return err
	}

	if err := cuckoos.checkAbsent(c, errExists); err != nil {
		return err
	}
	if err := o.create(c, new(in.quota(c))); err != nil {
		return err
	}
	return replyOK(c)
}

// openCuckoo opens the command's filter for writing, through m. If the key is missing, it creates a filter with options
// o.
func (in *instance) openCuckoo(
	c *command.Ctx, m *keyspace.Mutable, o cuckooOptions, quota *sketch.Quota,
) (filter sketch.Cuckoo, created bool, err error) {
	filter, err = cuckoos.mutate(c, m, nil)
	if err != nil {
		return filter, false, err
	}
	if filter.Exists() {
		if int64(filter.Arrays()) >= in.config.Int(settingCFMaxExpansions) && !c.Replayed() {
			return filter, false, command.ReplyError("Maximum expansions reached")
		}
		return filter, false, nil
	}

	if o.noCreate {
		return filter, false, errNotFound
	}
	if err := o.create(c, quota); err != nil {
		return filter, false, err
	}
	filter, err = cuckoos.mutate(c, m, nil)
	return filter, true, err
}

// addMode says whether to add an item that the filter seems to have already.
type addMode uint8

const (
	always addMode = iota
	onlyIfNew
)

// CF.ADD key item
// CF.ADDNX key item
func (in *instance) cuckooAdd(mode addMode) command.Handler {
	return func(c *command.Ctx) error {
		var m keyspace.Mutable
		quota := in.quota(c)
		filter, created, err := in.openCuckoo(c, &m, in.cuckooDefaults(), &quota)
		if err != nil {
			return err
		}
		if mode == onlyIfNew && filter.Count(c.Arg(2)) > 0 {
			c.W.Bool(false)
			return nil
		}
		if err := filter.Add(c.Arg(2), &quota); err != nil {
			return limitErrorOr(err, "Filter is full")
		}
		m.Changed(1)
		if created { // create propagated CF.RESERVE in place of this command
			c.Effect(c.Argv...)
		}
		c.W.Bool(true)
		return nil
	}
}

// parseInsert parses the options of CF.INSERT and returns the items. Options may be abbreviated, as in RedisBloom.
func (o *cuckooOptions) parseInsert(c *command.Ctx) (items [][]byte, err error) {
	a := c.Args(2)
	for a.More() && !a.Abbreviation("items", 1) {
		switch {
		case a.Abbreviation("capacity", 1):
			o.capacity = optionValue(c, &a, num.ParseInt, errBadCapacity)
			if o.capacity < o.minCapacity() && !c.Replayed() {
				a.Fail(errSmallCapacity)
			}
		case a.Abbreviation("nocreate", 1):
			o.noCreate = true
		default:
			a.Fail(errUnknownArg)
		}
	}
	if !a.More() {
		a.Fail(command.ErrArity(c.Spec))
	}
	return a.Rest(), a.Err()
}

// CF.INSERT key [CAPACITY capacity] [NOCREATE] ITEMS item ...
// CF.INSERTNX key [CAPACITY capacity] [NOCREATE] ITEMS item ...
func (in *instance) cuckooInsert(mode addMode) command.Handler {
	return func(c *command.Ctx) error {
		o := in.cuckooDefaults()
		items, err := o.parseInsert(c)
		if err != nil {
			return err
		}
		var m keyspace.Mutable
		quota := in.quota(c)
		filter, _, err := in.openCuckoo(c, &m, o, &quota)
		if err != nil {
			return err
		}

		var added [][]byte // collected only for propagation
		before := filter.State().Items
		c.W.Array(len(items))
		for _, item := range items {
			if mode == onlyIfNew && c.Budget().Work(filter.Steps()) && filter.Count(item) > 0 {
				c.W.Int(0)
				continue
			}
			err := filter.Add(item, &quota)
			replyInserted(c, mode, err)
			if err == nil && c.Propagating() {
				added = append(added, item)
			}
		}

		if filter.State().Items != before {
			m.Changed(1)
		}
		// Only the items that went in are propagated, so a replica need not repeat the test of CF.INSERTNX.
		if len(added) > 0 {
			propagate(c, "CF.INSERT", "ITEMS", added...)
		}
		return nil
	}
}

// replyInserted writes the entry for an item that Cuckoo.Add has returned err for. -1 says that the filter is full.
func replyInserted(c *command.Ctx, mode addMode, err error) {
	switch {
	case errors.Is(err, sketch.ErrTooLarge), overBudget(err):
		c.W.Error(limitErrorOr(err, errTooLarge).Error())
	case c.W.Proto3 && mode == always:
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
	if filter.Exists() {
		if err := charge(c, stepsForItems(c, filter.Steps())); err != nil {
			return err
		}
	}
	for _, item := range beginItems(c) {
		c.W.Bool(filter.Exists() && filter.Count(item) > 0)
	}
	return nil
}

// CF.COUNT key item
func cuckooCount(c *command.Ctx) error {
	filter, err := cuckoos.read(c, 0, nil)
	if !filter.Exists() {
		return c.OrZero(err)
	}
	c.W.Int(int64(filter.Count(c.Arg(2))))
	return nil
}

// chargeCompaction charges the budget for compacting filter. The first freePerSlot steps per slot are free.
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
		// Refusing to compact would block all deletions, so compaction is free up to a typical maximum of tables.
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
	const freeStepsPerSlot = 4
	if err := chargeCompaction(c, filter, freeStepsPerSlot); err != nil {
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
	const filterBytes, tableBytes = 40, 16 // RedisBloom's overheads, so that Size matches its reply
	c.W.Map(8)
	writeField(c, "Size", filterBytes+tableBytes*filter.Arrays()+filter.ArrayBytes())
	writeField(c, "Number of buckets", s.Buckets)
	writeField(c, "Number of filters", filter.Arrays())
	writeField(c, "Number of items inserted", s.Items)
	writeField(c, "Number of items deleted", s.Deletes)
	writeField(c, "Bucket size", s.BucketSize)
	writeField(c, "Expansion rate", s.Expansion)
	writeField(c, "Max iterations", s.MaxIterations)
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
