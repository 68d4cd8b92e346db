package compress

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"sigrun/internal/base/rng"
	"sigrun/internal/datatype/list"
	"sigrun/internal/datatype/list/quicklist"
	"sigrun/internal/datatype/stream"
	"sigrun/internal/datatype/stream/streamlog"
	"sigrun/internal/storage/eviction"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/nodecodec"
	"sigrun/internal/storage/value"
	"sigrun/internal/testkit"
)

var queue = keyspace.KeyOf([]byte("queue"))

// useQueue calls use with a list that has one element in each node. That counts as an access to the key.
func (f *fixture) useQueue(use func(q quicklist.List)) {
	f.locked(func() {
		if !f.Exists(queue) {
			f.Store(queue, value.KindList, uint64(quicklist.New(f.Heap(queue), 1, 0).Ref()), keyspace.NoExpiry)
		}
		m, _ := f.Mutate(queue)
		l := list.Of(m.Object)
		q, _ := l.Quick()
		use(q)
		testkit.NoError(f.t, q.Check())
	})
}

func (f *fixture) push(front bool, n int) {
	f.useQueue(func(q quicklist.List) {
		for range n {
			element := []byte(testkit.Document(q.Len()) + testkit.Document(q.Len()))
			if front {
				q.PushFront(element)
			} else {
				q.PushBack(element)
			}
		}
	})
}

// plainNodes returns the indexes of the queue's nodes that are not compressed.
func (f *fixture) plainNodes() (indexes []int) {
	f.useQueue(func(q quicklist.List) {
		chain := q.Chain()
		for i, p := 0, chain.End(false); p != noNode; i, p = i+1, chain.Beside(p, false) {
			if chain.Node(p).State != nodecodec.Compressed {
				indexes = append(indexes, i)
			}
		}
	})
	return indexes
}

func (f *fixture) expectPlainNodes(want ...int) {
	f.t.Helper()
	if got := f.plainNodes(); !slices.Equal(got, want) {
		f.t.Errorf("the plain nodes are %v, want %v", got, want)
	}
}

func TestIdleNodesOfABusyListAreCompressed(t *testing.T) {
	f := newFixture(t)
	f.push(false, 300)
	read := func(i int) { f.useQueue(func(q quicklist.List) { q.Seek(i) }) }
	f.expectStored("the first pass", idleOnes, 0)
	f.pass(2999 * time.Millisecond)
	read(7)
	f.expectStored("before the idle time", idleOnes, 0)
	f.pass(time.Millisecond)
	f.push(false, 2)
	f.expectStored("the second pass", idleOnes, 297)
	f.expectPlainNodes(0, 7, 299, 300, 301)

	f.pass(3 * time.Second) // now the whole key is idle
	f.expectStored("the third pass", idleOnes, 3)
	f.expectPlainNodes(0, 301)
}

// TestNewNodesAreFoundAtOnce bounds the work of a writer at the memory limit, whichever end it pushes at.
func TestNewNodesAreFoundAtOnce(t *testing.T) {
	const backlog, added = 1000, 20
	f := newFixture(t)
	f.push(false, backlog)
	f.expectStored("the backlog", allOnes, backlog-2)
	for _, front := range []bool{false, true} {
		f.push(front, added)
		visited := 0
		for goal := f.frames() + added; f.frames() < goal && visited < backlog; {
			visited += f.oneBatch(allOnes).visited
		}
		if visited > 5*added {
			t.Errorf("front %v: %d visits for %d new nodes, want at most %d", front, visited, added, 5*added)
		}
	}
}

// oneBatch gathers, encodes and commits once.
func (f *fixture) oneBatch(s selection) tally {
	c := &f.ks.Compression.Codec
	e := c.Encoder()
	defer c.Return(e)
	b := batch{sweep: keyspace.Sweep{Share: f.ks.Rest}}
	b.gather(f.Txn, s)
	b.encode(e, func() {})
	b.commit(f.Txn)
	return b.tally
}

// compressAsWriter runs batches on the queue alone, until it has no more work or most have run. It returns how many
// have run.
func (f *fixture) compressAsWriter(most int) (batches int) {
	f.SweepFirst(queue)
	defer f.ForgetFirst()
	for ; batches < most && f.HasFirst(); batches++ {
		f.oneBatch(allOnes)
	}
	return batches
}

// TestWriterFindsItsWholeBacklog lets the sweep and a writer move the hand in turns. Then the sweep stays away, as it
// does among a million other keys.
func TestWriterFindsItsWholeBacklog(t *testing.T) {
	testkit.SlowUnderRace(t)
	for seed := range uint64(40) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			f, r := newFixture(t), rng.New(seed)
			nodes := 400
			f.push(false, nodes)
			for range 200 {
				switch r.Uint64n(8) {
				case 0:
					f.push(r.Uint64n(2) == 0, 3)
					nodes += 3
				case 1:
					f.compressAsWriter(2)
				case 2:
					f.pass(time.Second)
				case 3:
					f.oneBatch(allOnes)
				default:
					f.oneBatch(idleOnes)
				}
			}
			if most := 2 * nodes; f.compressAsWriter(most) == most {
				t.Errorf("the writer is not done with %d nodes after %d batches", nodes, most)
			}
			f.expectPlainNodes(0, nodes-1)
			if batches := f.compressAsWriter(nodes); batches != 1 {
				t.Errorf("the next writer needs %d batches to find nothing, want 1", batches)
			}
		})
	}
}

func TestCommitSparesANodeThatHasChanged(t *testing.T) {
	f := newFixture(t)
	f.push(false, 100)
	changed := []byte(testkit.Document(1) + testkit.Document(1))
	changed[200] ^= 1
	changes := []func(q quicklist.List){
		func(q quicklist.List) { q.Seek(1).Replace(changed) },
		func(q quicklist.List) { q.DropFront(10) },
	}
	c := &f.ks.Compression
	e := c.Codec.Encoder()
	defer c.Codec.Return(e)
	for i, change := range changes {
		b := batch{sweep: keyspace.Sweep{Share: f.ks.Rest}}
		for b.tally.gathered == 0 {
			b.gather(f.Txn, allOnes)
		}
		b.encode(e, func() {})
		f.useQueue(change)
		b.commit(f.Txn)
		if f.frames() != 0 || !b.tally.pending {
			t.Errorf("change %d: %d frames, pending is %v; want 0 and true", i, f.frames(), b.tally.pending)
		}
	}
}

func TestRetriesEnd(t *testing.T) {
	const nodes = 100
	f := newFixture(t)
	f.useQueue(func(q quicklist.List) {
		for i := range nodes {
			q.PushBack([]byte(testkit.Noise(i, 1000)))
		}
	})
	f.expectStored("noise", allOnes, 0)
	retrying := allOnes
	retrying.retry = true
	batches := 0
	f.sweepOnce(retrying, func() {
		batches++
		if batches > 2*nodes {
			t.Fatalf("the round has not ended after %d batches", batches)
		}
	})
}

// Unlike in a long value, the last node is taken too.
func TestRetriesEndInAShortStream(t *testing.T) {
	f := newFixture(t)
	f.addEntryOf(testkit.Noise(0, 1000))
	f.expectStored("noise", allOnes, 0)
	retrying := allOnes
	retrying.retry = true
	batches := 0
	f.sweepOnce(retrying, func() {
		batches++
		if batches > 2 {
			t.Fatalf("the round has not ended after %d batches", batches)
		}
	})
}

// addEntry appends a document to the stream at queue.
func (f *fixture) addEntry() { f.addEntryOf(testkit.Document(0)) }

func (f *fixture) addEntryOf(body string) {
	f.locked(func() {
		if !f.Exists(queue) {
			_, root := streamlog.New(f.Heap(queue))
			f.Store(queue, value.KindStream, uint64(root), keyspace.NoExpiry)
		}
		m, _ := f.Mutate(queue)
		s := stream.Of(m.Object)
		pairs := [][]byte{[]byte("body"), []byte(body)}
		s.Append(s.LastID().Next(), pairs, streamlog.Limits{})
		m.Changed(1)
	})
}

func TestShortStreamInUseIsProtected(t *testing.T) {
	f := newFixture(t)
	f.addEntry()
	f.expectStored("a new stream", idleOnes, 0)
	f.pass(3 * time.Second)
	f.expectStored("an idle stream", idleOnes, 1)
	f.addEntry()
	f.expectStored("a stream in use", allOnes, 0)
	f.expectStored("as a last resort", evenInUse, 1)
}

// An LRM policy cannot tell that a key is idle, only that nobody has changed it.
func TestSweepEndsUnderLRM(t *testing.T) {
	f := newFixture(t)
	f.locked(func() { f.ks.SetPolicy(eviction.AllKeysLRM, 5, 10, 1) })
	f.pass(time.Second)
	f.addEntry()
	f.pass(3 * time.Second)
	f.expectStored("an unchanged stream", idleOnes, 1)
	if f.sweepOnce(idleOnes, func() {}).pending {
		t.Error("work is pending after everything was compressed")
	}
}

func TestIdleStreamIsNotProtectedUnderLRM(t *testing.T) {
	f := newFixture(t)
	f.locked(func() { f.ks.SetPolicy(eviction.AllKeysLRM, 5, 10, 1) })
	f.pass(time.Second)
	for _, what := range []string{"an unchanged stream", "a stream that has been compressed before"} {
		f.addEntry()
		f.pass(30 * time.Second)
		f.expectStored(what, idleOnes, 1)
	}
}
