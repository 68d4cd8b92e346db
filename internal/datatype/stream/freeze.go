package stream

import (
	"sigrun/internal/datatype/stream/streamlog"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/bigbuf"
	"sigrun/internal/sys/offheap"
)

// saving is the state of an incremental stream save, which handles one block of entries or one pending entry per step.
type saving struct {
	f    *streamlog.Frozen
	next step // the next step; nil before the first
	g, c int  // indexes of the current group and consumer

	// The arguments of the current call, and what it has taken: finished bytes, with blocks of
	// entries among them that still need encoding.
	h      *offheap.Heap
	key    []byte
	out    line
	blocks []block
	add    line // makes commands of entries
}

// block is a block of entries in saving.out.
type block struct {
	key      streamlog.ID
	from, to int
}

// step saves one piece of a stream, and returns the next step or nil at the end.
type step func(s *saving) step

// maxSteps bounds the steps taken while the stream is locked, which last on the order of ten microseconds.
const maxSteps = 256

// freeze starts an incremental save of a large stream. It returns nil if the stream is small enough to save at once.
func freeze(o value.Object) value.Saving {
	if Of(o).PlainBytes() < value.FreezeFrom {
		return nil
	}
	return &saving{f: streamlog.Freeze(o.Heap, offheap.Ref(o.Rec.Word()))}
}

// State implements value.Saving.
func (s *saving) State() any { return s.f }

// Gone implements value.Saving. It is always false, because a stream never changes its encoding.
func (s *saving) Gone() bool { return false }

// TakeRDB implements value.Saving.
func (s *saving) TakeRDB(h *offheap.Heap, n int) (done bool) { return s.take(h, n, rdbBegin) }

// TakeCommands implements value.Saving.
func (s *saving) TakeCommands(key []byte, h *offheap.Heap, n int) (done bool) {
	s.key = key
	return s.take(h, n, addEntries)
}

// AppendRDB implements value.Saving.
func (s *saving) AppendRDB(dst []byte, p *rdb.Compressor) []byte {
	return s.encode(dst, func(dst []byte, b block) []byte { return rdb.AppendElement(dst, s.out.dst[b.from:b.to], p) })
}

// AppendCommands implements value.Saving.
func (s *saving) AppendCommands(dst, key []byte) []byte {
	return s.encode(dst, func(dst []byte, b block) []byte {
		it := streamlog.Entries(b.key, s.out.dst[b.from:b.to])
		s.add.dst = dst
		s.add.entries(key, &it)
		return s.add.dst
	})
}

// encode appends the output of the last take to dst, and calls add to encode each block of entries in it.
func (s *saving) encode(dst []byte, add func(dst []byte, b block) []byte) []byte {
	from := 0
	for _, b := range s.blocks {
		dst = append(dst, s.out.dst[from:b.from]...)
		dst = add(dst, b)
		from = b.to
	}
	dst = append(dst, s.out.dst[from:]...)
	s.out.dst, s.blocks = bigbuf.Emptied(s.out.dst), s.blocks[:0]
	return dst
}

// takeBlock copies a block of entries to the output, to be encoded later.
func (s *saving) takeBlock(key streamlog.ID, lp []byte) {
	from := len(s.out.dst)
	s.out.dst = append(s.out.dst, lp...)
	s.blocks = append(s.blocks, block{key, from, len(s.out.dst)})
}

// Skip implements value.Saving.
func (s *saving) Skip(h *offheap.Heap, n int) (done bool) { return s.f.Close(h, n) }

// take runs steps until it has about n bytes of output. The first call starts with the step begin.
func (s *saving) take(h *offheap.Heap, n int, begin step) (done bool) {
	s.h = h
	if s.next == nil {
		s.next = begin
	}
	for steps := 0; len(s.out.dst) < n && steps < maxSteps; steps++ {
		s.next = s.next(s)
		if s.next == nil {
			s.next, done = closing, s.f.Close(h, maxSteps)
			break
		}
	}
	return done
}

// closing is an empty last step. It makes each further take call Frozen.Close, until the snapshot's memory is freed.
func closing(*saving) step { return nil }

// The steps that write a stream in RDB format.

func rdbBegin(s *saving) step {
	s.out.dst = rdb.AppendLen(s.out.dst, s.f.Nodes)
	return rdbNode
}

func rdbNode(s *saving) step {
	if s.f.NextNode(s.h, func(key streamlog.ID, lp []byte) {
		s.out.dst = appendKey(s.out.dst, key)
		s.takeBlock(key, lp)
	}) {
		return rdbNode
	}
	f := s.f
	s.out.dst = appendHead(s.out.dst, f.Len, f.LastID, f.FirstID, f.MaxDelete, f.Added, len(f.Groups))
	return rdbGroup
}

func rdbGroup(s *saving) step {
	if s.g == len(s.f.Groups) {
		return rdbProducers
	}
	g := &s.f.Groups[s.g]
	s.out.dst = appendGroupHead(s.out.dst, g.Name, g.LastID, g.EntriesRead, g.Pending, nil)
	return rdbNack
}

func rdbNack(s *saving) step {
	id, ms, count, ok := s.f.NextPending(s.h, s.g)
	if ok {
		s.out.dst = appendNack(s.out.dst, id, ms, count)
		return rdbNack
	}
	g := &s.f.Groups[s.g]
	s.out.dst = appendConsumersHead(s.out.dst, len(g.Consumers), g.Released, g.HasConsumer)
	return rdbReleased
}

func rdbReleased(s *saving) step {
	if id, ok := s.f.NextReleased(s.h, s.g); ok {
		s.out.dst = appendRawID(s.out.dst, id)
		return rdbReleased
	}
	s.c = 0
	return rdbConsumer
}

func rdbConsumer(s *saving) step {
	g := &s.f.Groups[s.g]
	if s.c == len(g.Consumers) {
		s.g++
		return rdbGroup
	}
	c := &g.Consumers[s.c]
	s.out.dst = appendConsumerHead(s.out.dst, c.Name, int64(c.Seen), int64(c.Active), c.Pending, nil)
	return rdbOf
}

func rdbOf(s *saving) step {
	id, ok := s.f.NextOf(s.h, s.g, s.c)
	if ok {
		s.out.dst = appendRawID(s.out.dst, id)
		return rdbOf
	}
	s.c++
	return rdbConsumer
}

func rdbProducers(s *saving) step {
	if !s.f.Producers.InUse {
		return nil
	}
	s.out.dst = appendProducersHead(s.out.dst, s.f.Producers)
	return rdbProducer
}

func rdbProducer(s *saving) step {
	if p, ok := s.f.NextProducer(s.h); ok {
		s.out.dst = appendProducer(s.out.dst, p)
		return rdbProducer
	}
	s.out.dst = appendTotals(s.out.dst, s.f.Producers)
	return nil
}

// The steps that write a stream as commands.

func addEntries(s *saving) step {
	if s.f.NextNode(s.h, s.takeBlock) {
		return addEntries
	}
	f := s.f
	s.out.numbers(s.key, f.Len, f.LastID, f.Added, f.MaxDelete)
	return createGroup
}

func createGroup(s *saving) step {
	if s.g == len(s.f.Groups) {
		s.out.retention(s.key, s.f.Producers)
		return recordProducer
	}
	g := &s.f.Groups[s.g]
	s.out.create(s.key, g.Name, g.LastID, g.EntriesRead)
	s.c = 0
	return createConsumer
}

func createConsumer(s *saving) step {
	g := &s.f.Groups[s.g]
	if s.c == len(g.Consumers) {
		return releaseEntry
	}
	s.out.createConsumer(s.key, g.Name, g.Consumers[s.c].Name)
	return claimEntry
}

func claimEntry(s *saving) step {
	id, ok := s.f.NextOf(s.h, s.g, s.c)
	if !ok {
		s.c++
		return createConsumer
	}
	g := &s.f.Groups[s.g]
	ms, count := s.f.FindPending(s.h, s.g, id)
	s.out.claim(s.key, g.Name, g.Consumers[s.c].Name, id, ms, count)
	return claimEntry
}

func releaseEntry(s *saving) step {
	id, ok := s.f.NextReleased(s.h, s.g)
	if !ok {
		s.g++
		return createGroup
	}
	_, count := s.f.FindPending(s.h, s.g, id)
	s.out.release(s.key, s.f.Groups[s.g].Name, id, count)
	return releaseEntry
}

func recordProducer(s *saving) step {
	p, ok := s.f.NextProducer(s.h)
	if !ok {
		return nil
	}
	s.out.records(s.key, p)
	return recordProducer
}
