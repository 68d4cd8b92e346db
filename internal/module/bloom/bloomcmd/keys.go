// Package bloomcmd has the commands of sketches: BF.*, CF.*, CMS.*, TOPK.* and TDIGEST.*.
// Replies and errors are those of RedisBloom 2.8; docs/sketches.md lists the differences.
//
// A replica may have other settings. So the feed gets all parameters of a new filter, and
// only the items that no limit has refused.
package bloomcmd

import (
	"bytes"
	"errors"
	"slices"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/module/bloom"
	"sigrun/internal/module/bloom/sketch"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/budget"
	"sigrun/internal/sys/offheap"
)

// family has the handlers that depend on settings.
type family struct{ config *config.Store }

// Handlers are the commands of this package.
func Handlers(settings *config.Store) map[string]command.Handler {
	f := &family{settings}
	return map[string]command.Handler{
		"bf.add": f.bloomAdd, "bf.madd": f.bloomAdd, "bf.insert": f.bloomInsert, "bf.reserve": f.bloomReserve,
		"bf.exists": bloomExists, "bf.mexists": bloomExists, "bf.card": bloomCard, "bf.info": f.bloomInfo, "bf.debug": bloomDebug,
		"bf.scandump": bloomScanDump, "bf.loadchunk": f.bloomLoadChunk, "bf.load": bloomLoad,

		"cf.add": f.cuckooAdd(false), "cf.addnx": f.cuckooAdd(true), "cf.insert": f.cuckooInsert(false), "cf.insertnx": f.cuckooInsert(true),
		"cf.reserve": f.cuckooReserve, "cf.exists": cuckooExists, "cf.mexists": cuckooExists, "cf.count": cuckooCount,
		"cf.del": cuckooDel, "cf.compact": cuckooCompact, "cf.info": cuckooInfo, "cf.debug": cuckooDebug,
		"cf.scandump": cuckooScanDump, "cf.loadchunk": f.cuckooLoadChunk,

		"cms.initbydim": f.countMinInit(gridBySize), "cms.initbyprob": f.countMinInit(gridByError),
		"cms.incrby": countMinIncrBy, "cms.query": countMinQuery, "cms.merge": countMinMerge, "cms.info": countMinInfo,

		"topk.reserve": f.topKReserve, "topk.add": topKAdd, "topk.incrby": topKIncrBy, "topk.query": topKQuery,
		"topk.count": topKCount, "topk.list": topKList, "topk.info": topKInfo,

		"tdigest.create": digestCreate, "tdigest.reset": digestReset, "tdigest.add": digestAdd, "tdigest.merge": f.digestMerge,
		"tdigest.min": digestEnd(false), "tdigest.max": digestEnd(true), "tdigest.info": digestInfo,
		"tdigest.quantile": digestQuery(parseQuantile, quantile), "tdigest.cdf": digestQuery(parseValue("cdf"), cdf),
		"tdigest.rank": digestQuery(parseValue("value"), rank), "tdigest.revrank": digestQuery(parseValue("value"), reverseRank),
		"tdigest.byrank": digestQuery(parseRank, byRank(false)), "tdigest.byrevrank": digestQuery(parseRank, byRank(true)),
		"tdigest.trimmed_mean": digestTrimmedMean,
	}
}

const (
	errNotFound    = command.ReplyError("ERR not found")
	errExists      = command.ReplyError("ERR item exists")
	errUnknownArg  = command.ReplyError("Unknown argument received")
	errBadCapacity = command.ReplyError("Bad capacity")
	errTooLarge    = command.ReplyError("ERR Insufficient memory: the sketch exceeds sketch-max-allocation")
)

func errArity(c *command.Ctx) error {
	return command.ReplyError("ERR wrong number of arguments for '" + c.Spec.Name + "' command")
}

// tooLargeOr words an error of package sketch.
func tooLargeOr(err error, otherwise command.ReplyError) error {
	switch {
	case overBudget(err):
		return err
	case errors.Is(err, sketch.ErrTooLarge):
		return errTooLarge
	}
	return otherwise
}

func overBudget(err error) bool {
	return errors.Is(err, budget.ErrMemory) || errors.Is(err, budget.ErrWork)
}

// quota is what the command may use.
func (f *family) quota(c *command.Ctx) sketch.Quota {
	if c.Replayed() {
		return sketch.Quota{Bytes: sketch.MaxQuota}
	}
	return sketch.Quota{Bytes: uint64(f.config.Int(settingMaxAllocation)), Budget: c.Budget()}
}

// charge returns an error unless the command may take that many steps.
func charge(c *command.Ctx, steps int) error {
	c.Budget().Work(steps)
	return c.Budget().Err()
}

// chargeGrid charges for visiting the cells of the items. Each item has that many arguments.
func chargeGrid(c *command.Ctx, g sketch.Grid, arguments int) error {
	for i := 2; i < len(c.Argv); i += arguments {
		c.Budget().Work(g.Steps(c.Arg(i)))
	}
	return c.Budget().Err()
}

// kind finds the sketches of one type. For an absent key, its methods return the zero T and
// the error missing, which may be nil.
type kind[T ~struct{ sketch.Sketch }] sketch.Type

const (
	blooms    = kind[sketch.Bloom](sketch.TypeBloom)
	cuckoos   = kind[sketch.Cuckoo](sketch.TypeCuckoo)
	countMins = kind[sketch.CountMin](sketch.TypeCountMin)
	topKs     = kind[sketch.TopK](sketch.TypeTopK)
	digests   = kind[sketch.TDigest](sketch.TypeTDigest)
)

func (k kind[T]) of(o value.Object) (T, error) {
	if !bloom.Is(o, sketch.Type(k)) {
		return T{}, command.ErrWrongType
	}
	return T{bloom.Of(o)}, nil
}

// read looks up key number i.
func (k kind[T]) read(c *command.Ctx, i int, missing error) (T, error) {
	o, ok := c.Tx.LookupRead(c.Keys[i])
	if !ok {
		c.Event(command.EventKeyMiss, "keymiss", c.Keys[i].B)
		return T{}, missing
	}
	return k.of(o)
}

// mutate looks up the first key for a change.
func (k kind[T]) mutate(c *command.Ctx, m *keyspace.Mutable, missing error) (T, error) {
	if !m.Open(c.Tx, c.Keys[0]) {
		return T{}, missing
	}
	return k.of(m.Object)
}

// vacant returns an error if the first key is taken.
func (k kind[T]) vacant(c *command.Ctx, taken error) error {
	o, ok := c.Tx.LookupWrite(c.Keys[0])
	if !ok {
		return nil
	}
	if _, err := k.of(o); err != nil {
		return err
	}
	return taken
}

func heap(c *command.Ctx) *offheap.Heap { return c.Tx.Heap(c.Keys[0]) }

// store gives s to the first key.
func store(c *command.Ctx, s sketch.Sketch) {
	if c.Tx.Store(c.Keys[0], value.KindSketch, uint64(s.Ref), keyspace.NoExpiry) {
		c.Event(command.EventNew, "new", c.Arg(1))
	}
}

func replyOK(c *command.Ctx) error {
	c.W.OK()
	return nil
}

// variadic reports whether the command takes many items, and so replies with an array.
func variadic(c *command.Ctx) bool { return c.Spec.Arity < 0 }

// items returns the arguments after the key, and starts a reply with an entry for each.
func items(c *command.Ctx) [][]byte {
	if variadic(c) {
		c.W.Array(len(c.Argv) - 2)
	}
	return c.Argv[2:]
}

// field writes an entry of a map.
func field[N int | int64 | uint64 | float64](c *command.Ctx, name string, n N) {
	c.W.SimpleString(name)
	c.W.Int(int64(n))
}

// keyword is the position of a word among the arguments from number from on, or 0.
func keyword(c *command.Ctx, from int, word string) int {
	if i := slices.IndexFunc(c.Argv[from:], func(arg []byte) bool { return command.Is(arg, word) }); i >= 0 {
		return from + i
	}
	return 0
}

// abbreviated is Args.Flag for the options of INSERT. RedisBloom looks only at their first
// letters, and sends them to replicas as they came.
func abbreviated(c *command.Ctx, a *command.Args, word string, letters int) bool {
	next := c.Arg(len(c.Argv) - a.Left())
	if !command.Is(next[:min(letters, len(next))], word[:letters]) {
		return false
	}
	a.Next()
	return true
}

// operand reads the value of an option.
func operand[T any](c *command.Ctx, a *command.Args, parse func([]byte) (T, bool), bad command.ReplyError) T {
	if !a.More() {
		a.Fail(errArity(c))
	}
	v, ok := parse(a.Next())
	if !ok {
		a.Fail(bad)
	}
	return v
}

func parsePositive(b []byte) (uint64, bool) {
	n, ok := num.ParseInt(b)
	return uint64(n), ok && n > 0
}

func parseRate(b []byte) (float64, bool) {
	f, ok := num.ParseFloat(b)
	return f, ok && sketch.IsRate(f)
}

// effect feeds a command on the first key. Words are separated by blanks, and raw follows them.
func effect(c *command.Ctx, name, words string, raw ...[]byte) {
	c.Effect(slices.Concat([][]byte{[]byte(name), c.Arg(1)}, bytes.Fields([]byte(words)), raw)...)
}
