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

// Scavenge returns the memory of one of the longest idle spans to the system and reports
// its size in bytes, or 0 if there is none. It calls pause, without a lock, after
// every 2 MiB at most.
func (s *Space) Scavenge(pause func()) int64 {
	i := s.takeIdle()
	if i == 0 {
		return 0
	}
	sp := s.span(i)
	size := int64(sp.pages) << pageShift
	for from, end := sp.start, sp.start+sp.pages; from < end; {
		pages := min(end-from, chunkPages-from%chunkPages)
		if pages < chunkPages {
			s.advise(splitHuge, from, pages)
		}
		s.advise(releasePages, from, pages)
		from += pages
		pause()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	sp.clean = true
	s.giveFree(i)
	return size
}

// takeIdle takes one of the longest dirty spans off its list; 0 if there is none.
func (s *Space) takeIdle() uint32 {
	s.mu.Lock()
	defer s.mu.Unlock()
	for b := freeLists - 2; b >= 0; b -= 2 {
		if i := s.free[b].head; i != 0 {
			s.suspendHuge()
			s.removeFree(i)
			s.span(i).state = spanLarge // so that no neighbour joins it meanwhile
			return i
		}
	}
	return 0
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
		const chunk = chunkPages << pageShift // whole ones can still become huge pages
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
