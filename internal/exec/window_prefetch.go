package exec

import (
	"sigrun/internal/command"
	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/keyspace"
)

// Finding a key takes a chain of loads that depend on each other: the bucket, the record, perhaps an element. In a
// large keyspace each one misses the cache. Simply loading them early would not help much, because a load has to
// retire: with 64 of them outstanding, the core stalls all the same. A prefetch instruction does not have to wait.
//
// So a window is a pipeline. All buckets are prefetched first. Then, as requests run, each later stage is prefetched
// at a distance at which the stage before it has arrived.

// recordDistance is how many keys ahead a record is prefetched: about as many loads as a
// processor keeps in flight. Records in a bucket's chain follow at half that distance.
const recordDistance = 24

// elementStep is how many requests lie between the stages that lead to a field or member: the value's first block, the
// directory entry of its table, the bucket, and the element's record.
const elementStep = 3

// prefetcher remembers how far each stage of prefetching has come.
type prefetcher struct {
	hints            []keyspace.Hint // parallel to window.keys
	records, chained int             // next index in hints for each of these stages

	hasElements bool // some request accesses the contents of a value
	// The next index in window.requests for each stage that leads to an element.
	values, directories, elementBuckets, elementRecords int

	lastKey   uint64 // the hash of the key whose value was prefetched last
	lastTable keyspace.TableHint
}

// elementHint is what the stages have found out about the element that a request needs.
type elementHint struct {
	table  keyspace.TableHint
	hash   uint64 // the dict.Hash of the element
	bucket keyspace.Hint
}

func (p *prefetcher) reset() { *p = prefetcher{hints: p.hints[:0]} }

func (r *request) looksIntoValue() bool {
	return r.spec != nil && r.spec.Flags&(command.OfElement|command.OfValue) != 0 && r.keyCount == 1
}

// prefetchBuckets starts loading the bucket of every key. The loop is short, so the
// processor works on many directories at once.
func (win *window) prefetchBuckets() {
	if len(win.keys) <= 1 { // there are no other cache misses to overlap with
		win.prefetch.hasElements = false
		return
	}
	for i := range win.requests {
		r := &win.requests[i]
		for _, k := range win.keysOf(r) {
			win.prefetch.hints = append(win.prefetch.hints, win.keyspace.Prefetcher().Bucket(r.session.DB, k.Hash))
		}
	}
}

// advance notes that request i runs next, and prefetches for the requests after it.
func (win *window) advance(i int) {
	win.running = i
	p, ks, r := &win.prefetch, win.keyspace, &win.requests[i]
	key := int(r.firstKey + r.keyCount)
	for to := min(key+recordDistance, len(p.hints)); p.records < to; p.records++ {
		ks.Prefetcher().Record(&p.hints[p.records])
	}
	for to := min(key+recordDistance/2, len(p.hints)); p.chained < to; p.chained++ {
		ks.Prefetcher().Child(&p.hints[p.chained])
	}
	if p.hasElements {
		win.prefetchElements(i)
	}
}

// prefetchElements takes each stage for the requests at its distance from request i. A stage reads only what the stage
// before it has prefetched, so even at the start of a window the cache misses of several requests overlap.
func (win *window) prefetchElements(i int) {
	p, n := &win.prefetch, len(win.requests)
	p.values = max(p.values, i) // skipped requests need nothing
	for to := min(i+4*elementStep, n); p.values < to; p.values++ {
		win.prefetchValue(p.values)
	}
	for to := min(i+3*elementStep, n); p.directories < to; p.directories++ {
		if e := &win.requests[p.directories].element; e.table.Exists() {
			e.table.Directory(e.hash)
		}
	}
	for to := min(i+2*elementStep, n); p.elementBuckets < to; p.elementBuckets++ {
		if e := &win.requests[p.elementBuckets].element; e.table.Exists() {
			e.bucket = e.table.Element(e.hash)
		}
	}
	for to := min(i+elementStep, n); p.elementRecords < to; p.elementRecords++ {
		win.keyspace.Prefetcher().Record(&win.requests[p.elementRecords].element.bucket)
	}
}

// prefetchValue takes the first stage for request i. Consecutive requests on one key share its lookup.
func (win *window) prefetchValue(i int) {
	r := &win.requests[i]
	if !r.looksIntoValue() {
		return
	}
	p, key := &win.prefetch, win.keys[r.firstKey]
	if key.Hash != p.lastKey {
		p.lastKey, p.lastTable = key.Hash, win.keyspace.Prefetcher().Value(r.session.DB, key)
	}
	r.element.table = p.lastTable
	if p.lastTable.Exists() && r.argCount > 2 {
		r.element.hash = dict.Hash(win.args[r.firstArg+2])
	}
}
