package member

import (
	"sigrun/internal/quorum"
	"sigrun/internal/quorum/wal"
)

// scrubRate is how many bytes of its files a member checks in a second. That is little for a disk, and 84 GB a day.
const scrubRate = 1 << 20

// scrubbing finds files that have gone bad, while the data in memory can still replace them.
type scrubbing struct {
	d     *driver
	files wal.Scrubber
}

// checkSome does the work of one second.
func (s *scrubbing) checkSome() {
	if err := s.files.Scrub(scrubRate); err != nil {
		s.d.step(func(n *quorum.Node) { n.FileDamaged(err) })
	}
}
