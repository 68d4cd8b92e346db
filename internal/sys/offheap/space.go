package offheap

import (
	"fmt"
	"math/bits"
	"sync"
	"sync/atomic"
	"unsafe"

	"sigrun/internal/base/invariant"
	"sigrun/internal/sys/proc"
	"sigrun/internal/sys/vfs"
)

const (
	chunkSize  = 2 << 20 // memory is asked from the system in multiples of this
	chunkPages = chunkSize / pageSize
	// hugeFrom is the offset in bytes from which the space uses huge pages, so that small processes stay small.
	hugeFrom = 8 << 20
	// Free spans are kept in exact lists up to this many pages, then by power of two.
	// Each length has two lists: an even one for dirty spans, then one for clean spans.
	exactLists = 64
	freeLists  = 2 * (exactLists + 32)
)

// Space is a reserved range of addresses and the pages in it. Its methods may
// be called from any goroutine; Ptr and Bytes take no lock.
type Space struct {
	base unsafe.Pointer

	// Compressed and CompressedNodes are what the compressed values and nodes in the space share, such as their codec.
	// The space's owner sets them before there are any.
	Compressed, CompressedNodes any
	// Cold gives access to the values that are on disk. The space's owner sets it before there are any.
	Cold any

	mu        sync.Mutex
	size      uint64 // bytes reserved
	top       uint32 // first page that was never handed out
	committed uint32 // number of usable pages
	spans     table  // array of span descriptors
	pageMap   table  // array of uint32: page number → span index
	spanCount uint32 // descriptors ever used, including the reserved index 0
	unused    list   // free list of span descriptors
	free      [freeLists]list
	nonEmpty  [(freeLists + 63) / 64]uint64
	dirty     uint64 // bytes of free spans whose memory the system still provides

	holes      uint32 // free pages in chunks that are partly in use
	smallBelow uint32 // the pages below this one get no new huge pages

	heaps  []*Heap // indexed by heap ID
	shared sharedHeaps
	ahead  ahead
	pins   pins
	pieces pieces

	inUse atomic.Int64  // bytes of slab and large spans
	grown atomic.Int64  // see Grown
	limit atomic.Uint64 // any lower ref points to readable memory; see Readable
}

// table is a lazily committed array outside the Go heap.
type table struct {
	base      unsafe.Pointer
	reserved  uintptr
	committed uintptr
}

// Options of a Space.
type Options struct {
	// Reserve is the size of the address range in bytes; 0 means DefaultReserve, or
	// less if the system refuses that.
	Reserve uint64
}

// The bounds of DefaultReserve, in bytes.
const (
	minReserve = 16 << 20
	maxReserve = 1 << 40
)

// DefaultReserve returns how many bytes NewSpace would try to reserve now. Under ulimit -v it
// leaves a third of the free addresses to buffers and to the Go heap, and at least enough
// for that heap to grow by one step.
func DefaultReserve() int64 {
	const goArena = 64 << 20
	free := proc.AddressSpace(vfs.OS(""))
	allowed := max(free-max(free/3, goArena+minReserve), minReserve)
	return min(allowed, reserveFor(machineMemory()))
}

// reserveFor returns the size of the range for a machine with so many bytes of RAM and swap, or 0 for an unknown
// amount. Unused addresses cost a kernel nothing, but an emulator such as QEMU keeps a record of every page.
//
// The range cannot grow, so memory has to run out first. The factor allows for gaps between blocks, and the
// headroom for RAM or swap that is added later. A control group's limit plays no part, since it may be raised.
func reserveFor(memory int64) int64 {
	const factor, headroom = 4, 64 << 30
	if memory <= 0 {
		return maxReserve
	}
	return min(factor*min(memory, maxReserve)+headroom, maxReserve)
}

// NewSpace reserves a range of addresses.
func NewSpace(o Options) (*Space, error) {
	sizes := []uint64{o.Reserve}
	if o.Reserve == 0 {
		sizes = nil
		for size := uint64(DefaultReserve()); size >= minReserve; size /= 2 {
			sizes = append(sizes, size)
		}
	}
	var err error
	for _, size := range sizes {
		size = (size + chunkSize - 1) &^ (chunkSize - 1)
		s := &Space{size: size, top: 1, spanCount: 1}
		for i := range s.shared {
			s.shared[i].heap.space, s.shared[i].heap.id = s, sharedID
		}
		if err = s.reserve(); err == nil {
			return s, nil
		}
		_ = s.Close()
	}
	return nil, fmt.Errorf("cannot reserve address space (is ulimit -v too low?): %w", err)
}

func (s *Space) reserve() error {
	pages := s.size >> pageShift
	base, err := reserve(uintptr(s.size), chunkSize)
	if err != nil {
		return err
	}
	s.base = base
	if err := s.pageMap.init(uintptr(pages) * 4); err != nil {
		return err
	}
	return s.spans.init(uintptr(pages+1) * unsafe.Sizeof(span{}))
}

// Close gives everything back to the system. No block may be used afterwards.
func (s *Space) Close() error {
	s.ahead.wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	var err error
	if s.base != nil {
		err = release(s.base, uintptr(s.size))
		s.base = nil
	}
	s.pageMap.close()
	s.spans.close()
	return err
}

func (t *table) init(size uintptr) (err error) {
	t.reserved = (size + chunkSize - 1) &^ (chunkSize - 1)
	t.base, err = reserve(t.reserved, chunkSize)
	return err
}

// grow makes the first n bytes of t usable.
func (t *table) grow(n uintptr) error {
	const step = 64 << 10
	if n <= t.committed {
		return nil
	}
	n = min((n+step-1)&^(step-1), t.reserved)
	if err := commit(unsafe.Add(t.base, t.committed), n-t.committed); err != nil {
		return err
	}
	t.committed = n
	return nil
}

func (t *table) close() {
	if t.base != nil {
		_ = release(t.base, t.reserved)
		t.base = nil
	}
}

func (s *Space) span(i uint32) *span {
	return (*span)(unsafe.Add(s.spans.base, uintptr(i)*unsafe.Sizeof(span{})))
}

func (s *Space) page(p uint32) *uint32 {
	return (*uint32)(unsafe.Add(s.pageMap.base, uintptr(p)*4))
}

// spanOf is the index of the span that block r lies in.
func (s *Space) spanOf(r Ref) uint32 { return *s.page(uint32(r >> refsPage)) }

// InUse is the number of bytes in spans that hold blocks.
func (s *Space) InUse() int64 { return s.inUse.Load() }

// Mapped is the number of bytes that may be resident: spans in use, plus free spans not yet returned to the system.
func (s *Space) Mapped() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.inUse.Load() + int64(s.dirty)
}

// Grown is the total number of bytes that Mapped has grown by. It never falls, and it stands still while allocations
// reuse freed memory.
func (s *Space) Grown() int64 { return s.grown.Load() }

// Readable reports whether r's page and the next one can be read. It lets prefetching
// follow a ref that may be stale.
func (s *Space) Readable(r Ref) bool { return uint64(r) < s.limit.Load() }

// takeSpan returns a span of exactly n pages in state st; its pages are in the
// page map. It panics when the system refuses memory or the range is used up.
func (s *Space) takeSpan(n uint32, st state) uint32 {
	s.mu.Lock()
	defer s.mu.Unlock()
	i, err := s.find(n, s.size)
	if err != nil {
		panic("offheap: " + err.Error())
	}
	s.occupy(i, n, st)
	return i
}

// occupy puts the first n pages of span i, which is on no list, in state st.
func (s *Space) occupy(i, n uint32, st state) {
	sp := s.span(i)
	if sp.pages > n {
		s.splitTail(i, n)
	}
	sp.state = st
	for p := sp.start; p < sp.start+n; p++ {
		*s.page(p) = i
	}
	s.inUse.Add(int64(n) << pageShift)
	if sp.clean {
		s.grown.Add(int64(n) << pageShift)
	}
}

// fit takes the shortest clean or dirty span of at least n pages off its list; 0 if there is none.
func (s *Space) fit(n uint32, clean bool) uint32 {
	for b := s.nextList(listOf(n, clean)); b < freeLists; b = s.nextList(b + 2) {
		best := uint32(0)
		for i := s.free[b].head; i != 0; i = s.span(i).next {
			if p := s.span(i).pages; p >= n && (best == 0 || p < s.span(best).pages) {
				best = i
				if b < 2*exactLists {
					break
				}
			}
		}
		if best != 0 {
			s.removeFree(best)
			return best
		}
	}
	return 0
}

// nextList returns the first of the lists b, b+2, b+4, ... that is not empty, or freeLists.
func (s *Space) nextList(b int) int {
	const everyOther = 0x5555555555555555
	for b < freeLists {
		if w := s.nonEmpty[b/64] >> (b % 64) & everyOther; w != 0 {
			return b + bits.TrailingZeros64(w)
		}
		b = (b/64+1)*64 + b%2
	}
	return freeLists
}

func listOf(pages uint32, clean bool) int {
	b := int(pages)
	if pages >= exactLists {
		b = exactLists + bits.Len32(pages) - 7
	}
	if clean {
		return 2*b + 1
	}
	return 2 * b
}

func (s *Space) addFree(i uint32) {
	sp := s.span(i)
	sp.state = spanFree
	*s.page(sp.start) = i
	*s.page(sp.start + sp.pages - 1) = i
	if !sp.clean {
		s.dirty += uint64(sp.pages) << pageShift
	}
	s.holes += sp.holes()
	b := listOf(sp.pages, sp.clean)
	s.push(&s.free[b], i)
	s.nonEmpty[b/64] |= 1 << (b % 64)
}

func (s *Space) removeFree(i uint32) {
	sp := s.span(i)
	s.holes -= sp.holes()
	b := listOf(sp.pages, sp.clean)
	s.unlink(&s.free[b], i)
	if s.free[b].head == 0 {
		s.nonEmpty[b/64] &^= 1 << (b % 64)
	}
	if !sp.clean {
		s.dirty -= uint64(sp.pages) << pageShift
	}
}

// find takes a free span of at least n pages off its list. If there is none it raises the top,
// but not beyond limit bytes.
func (s *Space) find(n uint32, limit uint64) (uint32, error) {
	// A dirty span costs neither memory nor page faults, so it wins even if a clean one fits better.
	if i := s.fit(n, false); i != 0 {
		return i, nil
	}
	if i := s.fit(n, true); i != 0 {
		return i, nil
	}
	// The new pages join the clean ones below the top. Otherwise blocks of a little more than half
	// a chunk would take a whole one each.
	from := s.top
	if from > 1 {
		if tail := s.span(*s.page(from - 1)); tail.state == spanFree && tail.clean {
			from = tail.start
		}
	}
	need := (from + n + chunkPages - 1) / chunkPages * chunkPages
	if uint64(need)<<pageShift > limit {
		if s.dirty > 0 {
			s.cleanAll() // so that all free neighbours join
			return s.find(n, limit)
		}
		return 0, fmt.Errorf("the %d MiB of addresses that were reserved at startup are used up; "+
			"set maxmemory, or restart with more memory or a higher ulimit -v", s.size>>20)
	}
	if need > s.committed {
		if err := s.commitTo(need); err != nil {
			return 0, fmt.Errorf("the system refuses memory: %w", err)
		}
	}
	s.giveFree(s.claim())
	return s.fit(n, true), nil
}

// claim makes the committed pages above the top one span.
func (s *Space) claim() uint32 {
	i := s.descriptor()
	sp := s.span(i)
	sp.start, sp.pages, sp.clean = s.top, s.committed-s.top, true
	s.top = s.committed
	return i
}

func (s *Space) commitTo(pages uint32) error {
	from, to := uintptr(s.committed)<<pageShift, uintptr(pages)<<pageShift
	err := commit(unsafe.Add(s.base, from), to-from)
	if err == nil {
		err = s.pageMap.grow(uintptr(pages) * 4)
	}
	if err != nil {
		return err
	}
	from = max(from, hugeFrom)
	if from < to {
		adviseHuge(unsafe.Add(s.base, from), to-from)
	}
	s.committed = pages
	s.limit.Store(uint64(pages-1) << refsPage)
	return nil
}

// splitTail cuts span i to n pages; the rest becomes a free span.
func (s *Space) splitTail(i, n uint32) {
	rest := s.descriptor()
	sp, r := s.span(i), s.span(rest)
	r.start, r.pages, r.clean = sp.start+n, sp.pages-n, sp.clean
	sp.pages = n
	s.addFree(rest)
	if r.pages < aheadPages && r.start+r.pages == s.top {
		s.ahead.start(s)
	}
}

func (s *Space) descriptor() uint32 {
	if i := s.unused.head; i != 0 {
		s.unlink(&s.unused, i)
		*s.span(i) = span{}
		return i
	}
	i := s.spanCount
	s.spanCount++
	if err := s.spans.grow(uintptr(s.spanCount) * unsafe.Sizeof(span{})); err != nil {
		panic("offheap: the system refuses memory: " + err.Error())
	}
	return i
}

// giveSpan returns span i to the free ones and joins it with its neighbours.
func (s *Space) giveSpan(i uint32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	sp := s.span(i)
	s.inUse.Add(-int64(sp.pages) << pageShift)
	sp.clean = false
	if sp.pages >= 16*chunkPages || sp.moved { // too big to wait for the next scavenge
		s.advise(releasePages, sp.start, sp.pages)
		sp.clean, sp.moved = true, false
	}
	s.giveFree(i)
}

// giveFree puts span i among the free ones, joined with equally clean or dirty neighbours.
func (s *Space) giveFree(i uint32) {
	sp := s.span(i)
	if prev := *s.page(sp.start - 1); prev != 0 && s.joins(prev, sp.start-1, sp.clean) {
		s.removeFree(prev)
		p := s.span(prev)
		p.pages += sp.pages
		s.retire(i)
		i, sp = prev, p
	}
	if end := sp.start + sp.pages; end < s.top {
		if next := *s.page(end); next != 0 && s.joins(next, end, sp.clean) {
			s.removeFree(next)
			n := s.span(next)
			sp.pages += n.pages
			s.retire(next)
		}
	}
	s.addFree(i)
}

// joins reports whether span i is free, equally clean, and has page p as its first or last one
// (the page map may hold stale entries for inner pages of free spans).
func (s *Space) joins(i, p uint32, clean bool) bool {
	sp := s.span(i)
	return sp.state == spanFree && sp.clean == clean && (sp.start == p || sp.start+sp.pages-1 == p)
}

func (s *Space) retire(i uint32) {
	*s.span(i) = span{}
	s.push(&s.unused, i)
}

// Check walks all spans and reports the first broken invariant.
func (s *Space) Check() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	var before span
	for p := uint32(1); p < s.top; {
		i := *s.page(p)
		sp := s.span(i)
		if i == 0 || sp.start != p || sp.pages == 0 {
			return fmt.Errorf("offheap: page %d maps to span %d, which starts at %d", p, i, sp.start)
		}
		if last := *s.page(p + sp.pages - 1); last != i {
			return fmt.Errorf("offheap: last page of span %d maps to %d", i, last)
		}
		if sp.state == spanFree && before.state == spanFree && sp.clean == before.clean {
			return fmt.Errorf("offheap: free spans meet at page %d", p)
		}
		before = *sp
		p += sp.pages
	}
	return nil
}

func init() {
	invariant.Assert(unsafe.Sizeof(span{}) == 32, "a span descriptor has 32 bytes")
}
