package bloomcmd

import (
	"sigrun/internal/command"
	"sigrun/internal/module/bloom"
	"sigrun/internal/module/bloom/sketch"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

const (
	errNotFound = command.ReplyError("ERR not found")
	errExists   = command.ReplyError("ERR item exists")
)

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

// mutate opens the first key into m, for a change.
func (k kind[T]) mutate(c *command.Ctx, m *keyspace.Mutable, missing error) (T, error) {
	if !m.Open(c.Tx, c.Keys[0]) {
		return T{}, missing
	}
	return k.of(m.Object)
}

// checkAbsent returns nil if the first key does not exist, taken if it holds this kind of sketch, and WRONGTYPE
// otherwise.
func (k kind[T]) checkAbsent(c *command.Ctx, taken error) error {
	o, ok := c.Tx.LookupWrite(c.Keys[0])
	if !ok {
		return nil
	}
	if _, err := k.of(o); err != nil {
		return err
	}
	return taken
}

// heap returns the heap in which the first key's value is allocated.
func heap(c *command.Ctx) *offheap.Heap { return c.Tx.Heap(c.Keys[0]) }

// store makes s the value of the first key.
func store(c *command.Ctx, s sketch.Sketch) {
	if c.Tx.Store(c.Keys[0], value.KindSketch, uint64(s.Ref), keyspace.NoExpiry) {
		c.Event(command.EventNew, "new", c.Arg(1))
	}
}
