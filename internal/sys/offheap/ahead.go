package offheap

import (
	"sync"
	"unsafe"

	"sigrun/internal/sys/thread"
)

// The first touch of a huge page clears two megabytes, and in a virtual machine also faults them in
// on the host. That would stall an event loop for milliseconds. So when few touched pages are left,
// a background goroutine commits the next chunk and touches it.

// aheadPages is the number of remaining free pages at which the next chunk is prefaulted. It is enough for a few
// thousand small records, yet wastes little memory.
const aheadPages = chunkPages / 10

// ahead is the state of prefaulting the next chunk in the background. Space.mu guards it.
type ahead struct {
	busy  bool
	seen  uint32 // first page of the free span at the top, as of the last ReleaseUnused
	age   int    // consecutive calls of ReleaseUnused that found seen unchanged
	wide  int    // chunks below hugeFrom that were made huge pages
	small uint32 // first page of the chunk that keepSmall has chosen, or 0
	done  sync.WaitGroup
}

// idleCallsBeforeRelease is the number of ReleaseUnused calls for which the free pages at the top must stay unused
// before they are released.
const idleCallsBeforeRelease = 2

// start begins prefaulting the next chunk, unless that is running or not needed yet. s is locked.
func (a *ahead) start(s *Space) {
	if a.busy || uint64(s.committed)<<pageShift < hugeFrom || s.top != s.committed {
		return
	}
	a.busy = true
	a.done.Go(s.prepare)
}

func (a *ahead) wait() { a.done.Wait() }

// prepare commits the next chunk, adds it to the free pages, and faults its memory in. If that
// fails, the first user of the memory does it.
func (s *Space) prepare() {
	from, pages := s.nextChunk()
	chunk, widen := s.nextToWiden()
	thread.RunAtLowestPriority(func() { // must not take a lock that an event loop might wait for
		s.advise(populate, from, pages)
		if widen {
			collapse(unsafe.Add(s.base, chunk*chunkSize), chunkSize)
		}
	})
}

// nextToWiden picks a chunk that began as small pages to become a huge one, when the process
// has grown so much that this makes no difference to its size.
func (s *Space) nextToWiden() (chunk int, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if uint64(s.committed)<<pageShift < 2*hugeFrom || s.ahead.wide == hugeFrom/chunkSize {
		return 0, false
	}
	s.ahead.wide++
	return s.ahead.wide - 1, true
}

// ReleaseUnused releases the memory prepared for growth if nothing has grown for a while. Call
// it about ten times a second.
func (s *Space) ReleaseUnused() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.top == 1 {
		return // nothing was ever allocated
	}
	s.resumeHuge()
	i := *s.page(s.top - 1)
	tail := s.span(i)
	if tail.state != spanFree || tail.start != s.ahead.seen {
		s.ahead.allowHuge(s)
	}
	if tail.state != spanFree || tail.pages > 2*chunkPages && !tail.clean { // too long to release under the lock
		return
	}
	a := &s.ahead
	if tail.start != a.seen {
		a.seen, a.age = tail.start, 0
		return
	}
	a.age++
	if a.age != idleCallsBeforeRelease {
		return
	}
	s.removeFree(i)
	a.keepSmall(s, tail.start)
	s.advise(releasePages, tail.start, tail.pages)
	tail.clean = true
	s.giveFree(i)
}

// keepSmall disables huge pages for the chunk in which the data ends. Otherwise Linux would make the released pages
// from end on resident again within seconds. s is locked.
func (a *ahead) keepSmall(s *Space, end uint32) {
	first := end - end%chunkPages
	if first != end && first >= hugeFrom>>pageShift {
		a.small = first
		s.advise(adviseSmall, first, chunkPages)
	}
}

// allowHuge undoes keepSmall. s is locked.
func (a *ahead) allowHuge(s *Space) {
	if a.small != 0 && a.small >= s.smallBelow {
		s.advise(adviseHuge, a.small, chunkPages)
	}
	a.small = 0
}

func (s *Space) nextChunk() (from, pages uint32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ahead.busy = false
	from = s.top
	next := s.committed + chunkPages
	if tail := s.span(*s.page(s.top - 1)); tail.state == spanFree && tail.pages >= aheadPages {
		return 0, 0 // an allocation has already grown the space
	}
	if s.top != s.committed || uint64(next)<<pageShift > s.size || s.commitTo(next) != nil {
		return 0, 0
	}
	i := s.claim()
	pages = s.span(i).pages
	s.giveFree(i)
	return from, pages
}
