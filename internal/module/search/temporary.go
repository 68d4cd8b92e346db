package search

import "sigrun/internal/module/search/schema"

// DatabaseOf returns the database of ix. The caller holds a gate.
func DatabaseOf(ix *Index) int { return ix.db }

// Last returns when this server has last used the index, in Unix milliseconds.
func (u *Usage) Last() int64 { return u.last.Load() }

// UsedElsewhere records that another server may have used the index at a time, in Unix milliseconds.
func (u *Usage) UsedElsewhere(at int64) { u.elsewhere.Store(max(at, u.elsewhere.Load())) }

// Expiry returns the stage of the index's expiry.
func (u *Usage) Expiry() Expiry { return Expiry(u.expiry.Load()) }

// Mark begins an expiry. It reports false if the index has been used since an earlier mark.
func (u *Usage) Mark() bool {
	u.expiry.CompareAndSwap(int32(Unmarked), int32(Marked))
	return u.Expiry() == Marked
}

// Unmark ends a disputed expiry. The caller knows that the other primaries keep the index.
func (u *Usage) Unmark() { u.expiry.CompareAndSwap(int32(Disputed), int32(Unmarked)) }

// DisputedIndexes returns those that have been used since they were marked. The caller holds a gate.
func DisputedIndexes(s *Service) (all []*Index) {
	for _, ix := range s.indexes {
		if ix.Usage.Expiry() == Disputed {
			all = append(all, ix)
		}
	}
	return all
}

// Overdue returns the temporary indexes that have been idle for too long. While not counting, idle
// times start again: a replica does not see the queries of its primary, and a disabled index answers
// none. The caller holds a gate.
func (s *Service) Overdue(now int64, counting bool) (all []*Index) {
	for _, ix := range s.indexes {
		def := ix.Schema()
		switch {
		case !def.Has(schema.Temporary):
		case !counting || ix.Health.Disabled():
			ix.Usage.UsedElsewhere(now)
		case now-max(ix.Usage.Last(), ix.Usage.elsewhere.Load()) > def.Idle:
			all = append(all, ix)
		}
	}
	return all
}
