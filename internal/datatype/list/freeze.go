package list

import (
	"sigrun/internal/datatype/list/quicklist"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/bigbuf"
	"sigrun/internal/sys/offheap"
)

// saving is a list that is saved a node at a time.
type saving struct {
	f     *quicklist.Frozen
	count uint64 // number of nodes at the freeze
	begun bool   // count has been written

	raw   []byte // contents of the nodes copied by the last TakeRDB
	nodes []taken
	push  pushes
}

// taken locates one copied node in saving.raw.
type taken struct {
	end   int
	plain bool
}

// freeze starts an incremental save of a large list. It returns nil if the list is small enough to save at once.
func freeze(o value.Object) value.Saving {
	l := Of(o)
	if q, long := l.Quick(); long && q.PlainSize() >= value.FreezeFrom {
		return &saving{f: q.Freeze(), count: uint64(q.Nodes())}
	}
	return nil
}

// State implements value.Saving.
func (s *saving) State() any { return s.f }

// Gone implements value.Saving.
func (s *saving) Gone() bool { return s.f.Gone() }

// TakeRDB implements value.Saving.
func (s *saving) TakeRDB(h *offheap.Heap, n int) (done bool) {
	for steps := 0; !done && len(s.raw) < n && steps < maxSteps; steps++ {
		done = s.f.Next(h, s.take)
	}
	return done
}

// maxSteps bounds the nodes that are visited while a list is locked, including the new ones that are skipped.
const maxSteps = 256

func (s *saving) take(b []byte, plain bool) {
	s.raw = append(s.raw, b...)
	s.nodes = append(s.nodes, taken{len(s.raw), plain})
}

// TakeCommands implements value.Saving.
func (s *saving) TakeCommands(_ []byte, h *offheap.Heap, n int) (done bool) { return s.TakeRDB(h, n) }

// each calls f with the nodes that were taken, and then forgets them.
func (s *saving) each(f func(b []byte, plain bool)) {
	from := 0
	for _, n := range s.nodes {
		f(s.raw[from:n.end], n.plain)
		from = n.end
	}
	s.raw, s.nodes = bigbuf.Emptied(s.raw), s.nodes[:0]
}

// AppendRDB implements value.Saving.
func (s *saving) AppendRDB(dst []byte, p *rdb.Compressor) []byte {
	if !s.begun {
		s.begun = true
		dst = rdb.AppendLen(dst, s.count)
	}
	s.each(func(b []byte, plain bool) { dst = appendNode(dst, b, plain, p) })
	return dst
}

// AppendCommands implements value.Saving.
func (s *saving) AppendCommands(dst, key []byte) []byte {
	s.push.begin(dst, key)
	s.each(s.pushNode)
	return s.push.dst
}

func (s *saving) pushNode(b []byte, plain bool) {
	if plain {
		s.push.add(listpack.TextEntry(b))
		s.push.flush()
		return
	}
	s.push.all(quicklist.ReadPack(b, 0, false))
}

// Skip implements value.Saving.
func (s *saving) Skip(h *offheap.Heap, n int) (done bool) {
	for ; !done && n > 0; n-- {
		done = s.f.Next(h, nil)
	}
	return done
}
