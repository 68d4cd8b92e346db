package offheap

import (
	"syscall"
	"unsafe"
)

// Idle is the number of bytes in free spans that may still be resident.
func (s *Space) Idle() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return int64(s.dirty)
}

// Scavenge returns idle pages to the system until none is left or more reports false. It calls more, without a lock, at
// the start and after every 2 MiB at most. The argument of more and the result are the bytes returned so far.
func (s *Space) Scavenge(more func(returned int64) bool) (returned int64) {
	for more(returned) {
		s.mu.Lock()
		i := s.takeIdle()
		s.mu.Unlock()
		if i == 0 {
			break
		}
		returned += s.returnPages(s.span(i))
		s.mu.Lock()
		s.span(i).clean = true
		s.giveFree(i)
		s.mu.Unlock()
	}
	return returned
}

// cleanAll returns all idle pages to the system. s is locked.
func (s *Space) cleanAll() {
	for i := s.takeIdle(); i != 0; i = s.takeIdle() {
		s.returnPages(s.span(i))
		s.span(i).clean = true
		s.giveFree(i)
	}
}

// takeIdle takes a dirty span that lies within one chunk off the lists; 0 if there is none. It chooses one of the
// shortest, because those are the least likely to fit a later allocation. s is locked.
func (s *Space) takeIdle() uint32 {
	b := s.nextList(listOf(1, false))
	if b == freeLists {
		return 0
	}
	s.suspendHuge()
	i := s.free[b].head
	s.removeFree(i)
	sp := s.span(i)
	if inChunk := chunkPages - sp.start%chunkPages; sp.pages > inChunk {
		s.splitTail(i, inChunk)
		*s.page(sp.start + inChunk - 1) = i
	}
	sp.state = spanLarge // so that no neighbour joins it meanwhile
	return i
}

// returnPages returns the memory of a span from takeIdle to the system, and reports its size in bytes.
func (s *Space) returnPages(sp *span) int64 {
	if sp.pages < chunkPages {
		s.advise(splitHuge, sp.start, sp.pages)
	}
	s.advise(releasePages, sp.start, sp.pages)
	return int64(sp.pages) << pageShift
}

// systemPage is the size of the system's pages, which may be larger than ours.
var systemPage = uintptr(syscall.Getpagesize())

// advise calls f for the system's pages that lie wholly within the given ones. The system
// itself would round the length up, and discard a neighbour's data.
func (s *Space) advise(f func(p unsafe.Pointer, size uintptr), first, pages uint32) {
	from := (uintptr(first)<<pageShift + systemPage - 1) &^ (systemPage - 1)
	to := uintptr(first+pages) << pageShift &^ (systemPage - 1)
	if from < to {
		f(unsafe.Add(s.base, from), to-from)
	}
}

// lazyZero is the size in bytes from which Zero leaves the work to the system.
const lazyZero = 16 << 20

// Zero clears a part of a block. A long one takes next to no time, and no memory until it is written.
func Zero(b []byte) {
	if len(b) >= lazyZero {
		const chunk = chunkPages << pageShift // whole chunks can still become huge pages
		head := int(-uintptr(unsafe.Pointer(&b[0])) % chunk)
		size := (len(b) - head) / chunk * chunk
		if zeroPages(unsafe.Pointer(&b[head]), uintptr(size)) {
			clear(b[:head])
			b = b[head+size:]
		}
	}
	clear(b)
}

// A hole is a free page in a chunk that is partly in use. Linux makes such chunks huge
// pages again in the background, which would undo the work of Scavenge within minutes. So
// the space asks for no new huge pages while it has many holes. Those that it has stay.

// holes is the number of holes in the free span sp.
func (sp *span) holes() uint32 {
	first, end := (sp.start+chunkPages-1)/chunkPages, (sp.start+sp.pages)/chunkPages
	return sp.pages - (max(first, end)-first)*chunkPages
}

// manyHoles is the number of holes above which huge pages cost too much memory.
func (s *Space) manyHoles() uint32 { return uint32(s.inUse.Load()>>pageShift)/16 + 2*chunkPages }

// suspendHuge stops new huge pages if there are many holes. s is locked.
func (s *Space) suspendHuge() {
	if s.holes > s.manyHoles() && s.smallBelow < s.committed {
		s.smallBelow = s.committed
		s.advise(adviseSmall, 0, s.smallBelow)
	}
}

// resumeHuge undoes suspendHuge once the holes are filled or have joined. s is locked.
func (s *Space) resumeHuge() {
	const first = hugeFrom >> pageShift
	if s.smallBelow > first && s.holes <= s.manyHoles()/2 {
		s.advise(adviseHuge, first, s.smallBelow-first)
		s.smallBelow = 0
	}
}
