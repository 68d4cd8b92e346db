package lua

import (
	"iter"
	"math"
	"math/bits"
)

// Table is a Lua table. It has the same layout as in Lua 5.1, because the order of pairs exposes it. Integer keys from
// 1 to n are in an array, where n is chosen so that more than half is in use. All other keys are in nodes chained from
// their main position (Brent's variation).
type Table struct {
	self     object
	array    []Value
	nodes    []node // the hash part; the length is 0 or a power of two
	lastFree int    // all nodes from this index on are in use
	meta     *Table
	recycler *recycler // allocator for array and nodes
	readonly bool
	mark     uint32 // State.round of the last memory measurement that reached t
}

// node is a slot in the hash part of a table. A key with a nil value marks a removed entry.
type node struct {
	key, val Value
	next     int32 // index plus one of the next node of the chain
}

const (
	tableBytes = 160
	nodeBytes  = 40
	valueBytes = 16
)

// NewTable makes a table with room for that many array elements and other keys. It is not counted; see Thread.NewTable.
func NewTable(array, hash int) *Table {
	return heap.table(array, hash)
}

// heap is a recycler that is never active, and so always allocates from Go's heap. It serves the tables that may
// outlive a run.
var heap recycler

func (t *Table) init(r *recycler, array, hash int) {
	t.self.kind, t.self.table = KindTable, t
	t.recycler = &heap
	if r.active {
		t.recycler = r
	}
	if array > 0 {
		t.array = r.arrays.get(r, array, valueBytes)
	}
	if hash > 0 {
		t.setNodes(hash)
	}
}

// Value returns the table as a value.
func (t *Table) Value() Value { return Value{o: &t.self} }

// SetReadonly forbids or allows changes by scripts.
func (t *Table) SetReadonly(on bool) { t.readonly = on }

// Readonly reports whether scripts may not change the table.
func (t *Table) Readonly() bool { return t.readonly }

// SetMeta sets the metatable, or none.
func (t *Table) SetMeta(m *Table) { t.meta = m }

// Meta returns the metatable, or nil.
func (t *Table) Meta() *Table { return t.meta }

func (t *Table) setNodes(size int) {
	t.nodes, t.lastFree = nil, 0
	if size > 0 {
		n := 1 << bits.Len(uint(size-1))
		t.nodes = t.recycler.nodes.get(t.recycler, n, nodeBytes)
		t.lastFree = n
	}
}

func (t *Table) bytes() int {
	return tableBytes + cap(t.array)*valueBytes + len(t.nodes)*nodeBytes
}

func (t *Table) mainPosition(k Value) int {
	size := uint32(len(t.nodes))
	switch k.o.kind {
	case KindNumber:
		if k.n == 0 {
			return 0
		}
		b := math.Float64bits(k.n)
		return int((uint32(b) + uint32(b>>32)) % ((size - 1) | 1))
	case KindString:
		return int(k.o.stringHash() & (size - 1))
	case KindBool:
		return int(uint32(k.n) & (size - 1))
	}
	if !k.o.hashed { // objects that States share are hashed in advance
		k.o.hash, k.o.hashed = newIdentity(), true
	}
	return int(k.o.hash % ((size - 1) | 1))
}

// Get returns the value at k without metamethods.
func (t *Table) Get(k Value) Value {
	if p := t.slot(k); p != nil {
		return *p
	}
	return Nil
}

// GetInt returns the value at an integer key.
func (t *Table) GetInt(i int) Value {
	if uint(i-1) < uint(len(t.array)) {
		return t.array[i-1]
	}
	if len(t.nodes) == 0 {
		return Nil
	}
	return t.Get(Number(float64(i)))
}

// GetString returns the value at a string key.
func (t *Table) GetString(k string) Value {
	if len(t.nodes) == 0 {
		return Nil
	}
	o := object{kind: KindString, s: k}
	return t.getStr(&o)
}

func (t *Table) getStr(o *object) Value {
	if i := t.stringNode(o); i >= 0 {
		return t.nodes[i].val
	}
	return Nil
}

// stringNode returns the index of the node that has the string o as its key, or -1.
func (t *Table) stringNode(o *object) int {
	if len(t.nodes) == 0 {
		return -1
	}
	h := o.stringHash()
	i := int(h) & (len(t.nodes) - 1)
	for ; i >= 0; i = int(t.nodes[i].next) - 1 {
		if k := t.nodes[i].key.o; k == o || k != nil && k.hash == h && k.kind == KindString && k.s == o.s {
			break
		}
	}
	return i
}

// node returns the index of the node that has the key k, or -1.
func (t *Table) node(k Value) int {
	switch {
	case k.o == nil || len(t.nodes) == 0:
		return -1
	case k.o.kind == KindString:
		return t.stringNode(k.o)
	}
	i := t.mainPosition(k)
	for i >= 0 && t.nodes[i].key != k {
		i = int(t.nodes[i].next) - 1
	}
	return i
}

// element returns the place of k if it is in the array, else nil.
func (t *Table) element(k Value) *Value {
	if i := int(k.n); k.o == &numberObject && float64(i) == k.n && uint(i-1) < uint(len(t.array)) {
		return &t.array[i-1]
	}
	return nil
}

// slot returns the place of k if it has one.
func (t *Table) slot(k Value) *Value {
	if p := t.element(k); p != nil {
		return p
	}
	if i := t.node(k); i >= 0 {
		return &t.nodes[i].val
	}
	return nil
}

// Set stores v at k, which is neither nil nor NaN, without metamethods. It returns by how many bytes the table grew.
func (t *Table) Set(k, v Value) int {
	if p := t.slot(k); p != nil {
		*p = v
		return 0
	}
	before := t.bytes() // as in C Lua, a new key takes a slot even for nil, and may cause a rehash
	*t.insert(k) = v
	return max(t.bytes()-before, 0)
}

// SetString stores v at a string key.
func (t *Table) SetString(k string, v Value) int { return t.Set(String(k), v) }

// SetInt stores v at an integer key.
func (t *Table) SetInt(i int, v Value) int {
	if uint(i-1) < uint(len(t.array)) {
		t.array[i-1] = v
		return 0
	}
	return t.Set(Number(float64(i)), v)
}

// insert makes a place for k, which has none.
func (t *Table) insert(k Value) *Value {
	if len(t.nodes) == 0 {
		return t.rehash(k)
	}
	main := t.mainPosition(k)
	if t.nodes[main].val.o == nil {
		n := &t.nodes[main]
		n.key = k
		return &n.val
	}
	free := t.freePosition()
	if free < 0 {
		return t.rehash(k)
	}
	other := t.mainPosition(t.nodes[main].key)
	if other == main {
		n := &t.nodes[free]
		n.next = t.nodes[main].next
		t.nodes[main].next = int32(free) + 1
		n.key = k
		return &n.val
	}
	// The node in k's main position belongs to another chain, so it moves to the free place.
	prev := other
	for t.nodes[prev].next != int32(main)+1 {
		prev = int(t.nodes[prev].next) - 1
	}
	t.nodes[prev].next = int32(free) + 1
	t.nodes[free] = t.nodes[main]
	t.nodes[main] = node{key: k}
	return &t.nodes[main].val
}

func (t *Table) freePosition() int {
	for t.lastFree > 0 {
		t.lastFree--
		if t.nodes[t.lastFree].key.o == nil {
			return t.lastFree
		}
	}
	return -1
}

// arrayClass returns the smallest i with k <= 1<<i, or -1 if k cannot be an array index.
func arrayClass(k Value) int {
	i := int(k.n)
	if k.o != &numberObject || float64(i) != k.n || i < 1 || i > 1<<26 {
		return -1
	}
	return bits.Len(uint(i - 1))
}

// rehash sizes the array and the nodes anew for what is in use and for k, and makes a place for k.
func (t *Table) rehash(k Value) *Value {
	var nums [28]int
	inArray, total := 0, 1
	class, limit := 0, 1
	for i, v := range t.array {
		for i+1 > limit {
			class++
			limit *= 2
		}
		if v.o != nil {
			nums[class]++
			inArray++
		}
	}
	total += inArray
	for i := range t.nodes {
		if n := &t.nodes[i]; n.val.o != nil {
			total++
			if c := arrayClass(n.key); c >= 0 {
				nums[c]++
				inArray++
			}
		}
	}
	if c := arrayClass(k); c >= 0 {
		nums[c]++
		inArray++
	}
	size, used := arraySize(&nums, inArray)
	t.resize(size, total-used)
	return t.place(k)
}

// place returns a place for k, which is in none of the nodes.
func (t *Table) place(k Value) *Value {
	if p := t.element(k); p != nil {
		return p
	}
	return t.insert(k)
}

// arraySize returns the largest power of two for which the array part would be more than half full, and the number of
// keys that it would hold.
func arraySize(nums *[28]int, candidates int) (size, used int) {
	sum := 0
	for i, p := 0, 1; p/2 < candidates && i < len(nums); i, p = i+1, p*2 {
		if nums[i] > 0 {
			sum += nums[i]
			if sum > p/2 {
				size, used = p, sum
			}
		}
		if sum == candidates {
			break
		}
	}
	return size, used
}

func (t *Table) resize(array, hash int) {
	oldNodes := t.nodes
	oldArray := t.array
	if array > len(oldArray) {
		grown := t.recycler.arrays.get(t.recycler, array, valueBytes)
		copy(grown, oldArray)
		t.array = grown
	} else if array < len(oldArray) {
		t.array = append([]Value(nil), oldArray[:array]...)
	}
	t.setNodes(hash)
	for i := array; i < len(oldArray); i++ {
		if oldArray[i].o != nil {
			t.Set(Number(float64(i+1)), oldArray[i])
		}
	}
	for i := len(oldNodes) - 1; i >= 0; i-- {
		if n := &oldNodes[i]; n.val.o != nil {
			*t.place(n.key) = n.val
		}
	}
}

// Len implements the # operator. For a table with holes, it finds the same border as Lua 5.1.
func (t *Table) Len() int {
	j := len(t.array)
	if j > 0 && t.array[j-1].o == nil {
		i := 0
		for j-i > 1 {
			if m := (i + j) / 2; t.array[m-1].o == nil {
				j = m
			} else {
				i = m
			}
		}
		return i
	}
	if len(t.nodes) == 0 {
		return j
	}
	i := j
	j++
	for t.GetInt(j).o != nil {
		i = j
		if j > math.MaxInt32 {
			return i
		}
		j *= 2
	}
	for j-i > 1 {
		if m := (i + j) / 2; t.GetInt(m).o == nil {
			j = m
		} else {
			i = m
		}
	}
	return i
}

// Next returns the key and value after k in the order of pairs, nil keys at the end. ok is false if k is not a key.
func (t *Table) Next(k Value) (key, val Value, ok bool) {
	key, val, at := t.after(k, 0)
	return key, val, at >= 0
}

// All yields the keys and values in the order of pairs. Meanwhile t must not change.
func (t *Table) All() iter.Seq2[Value, Value] {
	return func(yield func(k, v Value) bool) {
		for i, v := range t.array {
			if !v.IsNil() && !yield(Number(float64(i+1)), v) {
				return
			}
		}
		for i := range t.nodes {
			if n := &t.nodes[i]; !n.val.IsNil() && !yield(n.key, n.val) {
				return
			}
		}
	}
}

// after is Next that also returns the position of key, or -1 if k is not a key. Positions count
// from 1, the array first. If hint is the position of k, k need not be looked up.
func (t *Table) after(k Value, hint int) (key, val Value, at int) {
	switch i := hint - 1 - len(t.array); {
	case k.o == nil:
	case t.element(k) != nil:
		at = int(k.n)
	case uint(i) < uint(len(t.nodes)) && t.nodes[i].key == k:
		at = hint
	default:
		i = t.node(k)
		if i < 0 {
			return Nil, Nil, -1
		}
		at = len(t.array) + i + 1
	}
	for ; at < len(t.array); at++ {
		if t.array[at].o != nil {
			return Number(float64(at + 1)), t.array[at], at + 1
		}
	}
	for ; at < len(t.array)+len(t.nodes); at++ {
		if n := &t.nodes[at-len(t.array)]; n.val.o != nil {
			return n.key, n.val, at + 1
		}
	}
	return Nil, Nil, at
}
