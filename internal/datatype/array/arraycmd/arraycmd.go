// Package arraycmd implements the array commands of Redis 8.8.
//
// Package array stores the elements; this package produces the replies and events. A missing key reads as an empty
// array. Every write is its own effect.
package arraycmd

import (
	"math"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/datatype/array"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
)

// Handlers returns the handlers of this package by the names of their rows.
func Handlers() map[string]command.Handler {
	return map[string]command.Handler{
		"arcount":     runARCount,
		"ardel":       runARDel,
		"ardelrange":  runARDelRange,
		"arget":       runARGet,
		"argetrange":  runARGetRange,
		"argrep":      runARGrep,
		"arinfo":      runARInfo,
		"arinsert":    runARInsert,
		"arlastitems": runARLastItems,
		"arlen":       runARLen,
		"armget":      runARMGet,
		"armset":      runARMSet,
		"arnext":      runARNext,
		"arop":        runAROp,
		"arring":      runARRing,
		"arscan":      runARScan,
		"arseek":      runARSeek,
		"arset":       runARSet,
	}
}

const (
	errIndex = command.ReplyError("ERR invalid array index")
	errLimit = command.ReplyError("ERR LIMIT must be positive")
)

// errArity returns the error for a wrong argument count that the command table's arity check cannot catch.
func errArity(c *command.Ctx) error {
	return command.Errorf("ERR wrong number of arguments for '%s' command", c.Spec.Name)
}

func parseIndex(arg []byte) (index uint64, ok bool) {
	index, ok = num.ParseLooseUint(arg)
	return index, ok && index <= array.MaxIndex
}

// nextIndex consumes the next argument and parses it as an array index.
func nextIndex(args *command.Args) uint64 {
	index, ok := parseIndex(args.Next())
	if !ok {
		args.Fail(errIndex)
	}
	return index
}

// checkIndexes checks the first of every step arguments. After that, indexOf may be used on them.
func checkIndexes(args [][]byte, step int) error {
	for i := 0; i < len(args); i += step {
		if _, ok := parseIndex(args[i]); !ok {
			return errIndex
		}
	}
	return nil
}

func indexOf(arg []byte) uint64 {
	index, _ := parseIndex(arg)
	return index
}

// nextLimit takes the argument of LIMIT.
func nextLimit(args *command.Args) int64 {
	limit := args.Int()
	if limit <= 0 {
		args.Fail(errLimit)
	}
	return limit
}

// read looks up the key of a command that only reads.
func read(c *command.Ctx) (array.Array, error) {
	o, ok, err := c.Read(c.Keys[0], array.Is)
	if !ok {
		return array.Array{}, err
	}
	return array.Of(o), nil
}

// readAfter returns the parse error of args, if any. Otherwise it looks up the command's array for reading.
func readAfter(c *command.Ctx, args *command.Args) (array.Array, error) {
	if err := args.Err(); err != nil {
		return array.Array{}, err
	}
	return read(c)
}

// target is the array that a command changes.
type target struct {
	array  array.Array // the zero Array while the key is missing
	exists bool
	m      keyspace.Mutable
}

func (t *target) open(c *command.Ctx) (err error) {
	t.exists, err = c.Mutate(&t.m, c.Keys[0], array.Is)
	if t.exists {
		t.array = array.Of(t.m.Object)
	}
	return err
}

// openToWrite checks the lengths of the arguments and opens the command's array for writing. If the key is missing, it
// creates an array, which t.done stores.
func (t *target) openToWrite(c *command.Ctx) error {
	for _, arg := range c.Argv {
		if len(arg) > array.MaxValue {
			return command.ErrStringTooLong
		}
	}
	err := t.open(c)
	if err == nil && !t.exists {
		t.array = array.New(c.Tx.Heap(c.Keys[0]))
	}
	return err
}

// done ends a command that has made n changes, and sends the keyspace event named after the command.
func (t *target) done(c *command.Ctx, n int) {
	key := c.Keys[0]
	if t.exists {
		t.m.Changed(n)
	} else {
		c.Tx.Store(key, value.KindArray, t.array.Word(), keyspace.NoExpiry)
		c.Tx.AddChanges(n - 1)
		c.Event(command.EventNew, "new", key.B)
	}
	c.Event(command.EventArray, c.Spec.Name, key.B)
	if t.array.Count() == 0 {
		t.m.Remove()
		c.Event(command.EventGeneric, "del", key.B)
	}
}

// replyUint writes an integer, or a big number if n does not fit one.
func replyUint(w *resp.Writer, n uint64) {
	if n <= math.MaxInt64 {
		w.Int(int64(n))
		return
	}
	var room listpack.TextBuffer
	w.BigNumber(num.AppendUint(room[:0], n))
}

// replyPair writes an element with its index.
func replyPair(w *resp.Writer, index uint64, v array.Value) {
	w.Array(2)
	replyUint(w, index)
	w.Entry(v)
}
