package exec

import (
	"sigrun/internal/command"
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

// elementDistance is how many requests ahead the bucket of a field or member is
// prefetched. By then the key's record has arrived. The element's own record follows
// at half that distance.
const elementDistance = 10

// prefetcher remembers how far each stage of prefetching has come.
type prefetcher struct {
	hints            []keyspace.Hint // parallel to window.keys
	records, chained int             // next index in hints for each of these stages

	hasElements                    bool // some request accesses the contents of a value
	elementBuckets, elementRecords int  // indexes into window.requests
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

func (win *window) prefetchElements(i int) {
	p, ks := &win.prefetch, win.keyspace
	p.elementBuckets = max(p.elementBuckets, i) // skipped requests need nothing
	for to := min(i+elementDistance, len(win.requests)); p.elementBuckets < to; p.elementBuckets++ {
		if r := &win.requests[p.elementBuckets]; r.looksIntoValue() {
			var element []byte
			if r.argCount > 2 {
				element = win.args[r.firstArg+2]
			}
			r.element = ks.Prefetcher().Part(r.session.DB, win.keys[r.firstKey], element)
		}
	}
	for to := min(i+elementDistance/2, len(win.requests)); p.elementRecords < to; p.elementRecords++ {
		ks.Prefetcher().Record(&win.requests[p.elementRecords].element)
	}
}
