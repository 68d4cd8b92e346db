// Package rdbstat validates and counts the values of an RDB file, for check-rdb, and for a server that has to
// know what a file holds before it acts on it.
//
// It loads each value into a private keyspace with the server's own loader, counts it,
// and deletes it. It therefore finds whatever the server would refuse, and needs only
// enough memory for the largest value. It counts elements from the commands that would
// rebuild the value, the one form that all types share.
package rdbstat

import (
	"fmt"
	"math"

	"sigrun/internal/base/clock"
	_ "sigrun/internal/datatype/array" // each type brings its loaders
	_ "sigrun/internal/datatype/hash"
	_ "sigrun/internal/datatype/list"
	_ "sigrun/internal/datatype/pathhash"
	_ "sigrun/internal/datatype/set"
	_ "sigrun/internal/datatype/stream"
	_ "sigrun/internal/datatype/zset"
	"sigrun/internal/net/resp"
	"sigrun/internal/persist/snapshot"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
)

// limits are the encoding limits of a server with default settings.
var limits = value.Limits{
	ListSize:    -2,
	HashEntries: 512,
	HashValue:   64,
	SetInts:     512,
	SetEntries:  128,
	SetValue:    64,
	ZSetEntries: 128,
	ZSetValue:   64,
	StreamBytes: 4096,
	StreamNodes: 100,
	HLLSparse:   3000,
}

// Values loads the values of a file one at a time, and deletes each again. It implements rdbcheck.Values.
type Values struct {
	// Stats receives the statistics. If it is nil, nothing is counted.
	Stats *Stats

	ks         *keyspace.Keyspace
	loader     *snapshot.Loader
	workerLock *keyspace.WorkerLock
	tx         *keyspace.Txn
	key        []byte   // key of the current value
	text       []byte   // commands that would rebuild the current value
	args       [][]byte // scratch space for parsing text
}

// New returns a Values; stats may be nil.
func New(clk clock.Clock, stats *Stats) (*Values, error) {
	ks, err := keyspace.New(keyspace.Options{Databases: 1, Partitions: 1, Clock: clk})
	if err != nil {
		return nil, fmt.Errorf("no memory for values: %w", err)
	}
	ks.KeepExpired(true)
	v := &Values{Stats: stats, ks: ks, loader: snapshot.NewLoader(ks, &limits, true), workerLock: ks.NewWorkerLock()}
	v.tx = ks.NewTxn(v.workerLock, nil)
	v.tx.Begin(keyspace.Replay)
	return v, nil
}

// Close frees the memory.
func (v *Values) Close() error {
	v.loader.Close()
	v.ks.DropWorkerLock(v.workerLock)
	return v.ks.Close()
}

// Value implements rdbcheck.Values.
func (v *Values) Value(db uint64, key []byte, m rdb.Meta, typ byte, r *rdb.Reader) error {
	began := r.Offset()
	v.key = append(v.key[:0], key...)
	unknownModule := typ == rdb.TypeModulePreGA || (typ == rdb.TypeModule2 && !rdb.AtKnownModule(r))
	if unknownModule { // only that module could tell more than its size
		if err := rdb.Skip(r, typ); err != nil {
			return err
		}
		v.count(entry{db, v.key, clock.UnixMilli(m.ExpireMs), "module", r.Offset() - began}, nil)
		return nil
	}
	return v.load(v.key, rdb.NoMeta, typ, r, func(o value.Object) {
		v.count(entry{db, v.key, clock.UnixMilli(m.ExpireMs), o.CoreTypeName(), r.Offset() - began}, &o)
	})
}

// Payload loads the value in a DUMP payload and passes it to visit, which must not keep it.
func (v *Values) Payload(payload []byte, visit func(o value.Object)) error {
	typ, body, err := rdb.ParseDump(payload, rdb.DumpOptions{Relaxed: true})
	if err != nil {
		return err
	}
	return v.load([]byte("payload"), rdb.NoMeta, typ, rdb.NewBytesReader(body), visit)
}

// load loads a value, passes it to visit and deletes it again.
func (v *Values) load(key []byte, m rdb.Meta, typ byte, r *rdb.Reader, visit func(o value.Object)) error {
	v.key = append(v.key[:0], key...)
	if err := v.loader.Key(v.key, m, typ, r); err != nil {
		return err
	}
	v.workerLock.Lock()
	defer v.workerLock.Unlock()
	v.tx.LockAll()
	defer v.tx.Unlock()
	k := keyspace.KeyOf(v.key)
	o, ok := v.tx.LookupNoTouch(k)
	if !ok {
		panic("BUG: rdbstat: a value was loaded and is not there")
	}
	visit(o)
	v.tx.Delete(k)
	return nil
}

// count adds a value to the statistics; o is nil if its elements are unknown.
func (v *Values) count(e entry, o *value.Object) {
	if v.Stats == nil {
		return
	}
	g := v.Stats.group(e.db, e.typ)
	n := int64(1)
	if o != nil && !o.IsModule() {
		v.text = o.Class().AppendCommands(v.text[:0], e.key, *o)
		n = v.countElements(g)
	}
	v.Stats.add(g, e, n)
}

// elementLayout says which arguments of a command are elements of the value.
type elementLayout struct {
	first   int  // the index of the first element's first word
	words   int  // how many words an element has
	single  bool // the command adds one element with many fields, like a stream entry
	indexed bool // each element's first word is an index, which is not counted in its size
}

// elementLayouts describes the commands that rebuild values. Other commands add no elements.
var elementLayouts = map[string]elementLayout{
	"SET":    {first: 2, words: 1},
	"RPUSH":  {first: 2, words: 1},
	"SADD":   {first: 2, words: 1},
	"ZADD":   {first: 2, words: 2},
	"HMSET":  {first: 2, words: 2},
	"HSETEX": {first: 6, words: 2},
	"XADD":   {first: 3, words: 2, single: true},
	"ARMSET": {first: 2, words: 2, indexed: true},
	"PHSET":  {first: 5, words: 2},
}

// countElements adds the sizes of the elements in the commands of v.text to g, and returns their number.
func (v *Values) countElements(g *Group) (n int64) {
	var parser resp.Parser
	for rest := v.text; len(rest) > 0; {
		args, used, err := parser.Next(rest, v.args[:0], resp.Limits{MaxBulk: math.MaxInt})
		if err != nil || len(args) == 0 {
			panic(fmt.Sprintf("BUG: rdbstat: the commands of a value can't be parsed: %v", err))
		}
		rest = rest[used:]
		v.args = args
		if layout, ok := elementLayouts[string(args[0])]; ok {
			n += layout.count(g, args)
		}
	}
	return n
}

// count adds the sizes of the elements in one command to g, and returns their number.
func (l elementLayout) count(g *Group, args [][]byte) (n int64) {
	if l.single && string(args[2]) == "MAXLEN" { // this XADD makes an empty stream
		return 0
	}
	for i := l.first; i+l.words <= len(args); i += l.words {
		size := 0
		for _, word := range args[i : i+l.words] {
			size += len(word)
		}
		if l.indexed {
			size -= len(args[i])
		}
		g.addElement(int64(size))
		n++
	}
	if l.single {
		return 1
	}
	return n
}
