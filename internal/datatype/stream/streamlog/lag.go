package streamlog

// Unknown means that the number of entries read is not known.
const Unknown = -1

// EntriesUpTo is how many entries had been added when the one with this ID was the
// last, as far as that can be known without counting; else Unknown.
func (s Stream) EntriesUpTo(id ID) int64 {
	r := s.r
	switch {
	case r.added == 0:
		return 0
	case r.length == 0 && !r.last.Less(id):
		return int64(r.added)
	case !id.IsZero() && id.Less(r.deleted):
		return Unknown
	case id == r.last:
		return int64(r.added)
	case r.last.Less(id):
		return Unknown
	}
	if r.deleted.IsZero() || r.deleted.Less(r.first) { // no holes among the remaining entries
		switch {
		case id.Less(r.first):
			return int64(r.added - r.length)
		case id == r.first:
			return int64(r.added - r.length + 1)
		}
	}
	return Unknown
}

// HasDeletedFrom reports whether an entry with an ID of at least from was deleted individually, as by XDEL.
func (s Stream) HasDeletedFrom(from ID) bool {
	return s.r.length > 0 && !s.r.deleted.IsZero() && !s.r.deleted.Less(from)
}

// Lag returns how many entries of the stream g has yet to read. ok is false if
// only counting them could tell.
func (g Group) Lag() (n int64, ok bool) {
	s, last := g.s, g.p.last
	length := int64(s.r.length)
	if length == 0 || last.Less(s.r.first) && s.r.deleted.Less(s.r.first) {
		return length, true // g's counter knows nothing of trimmed entries
	}
	if g.p.read != Unknown && !s.HasDeletedFrom(last) {
		if !last.Less(s.LastValidID()) {
			return 0, true
		}
		// Clients can set both counters, so their difference may be impossible.
		if n := int64(s.r.added) - g.p.read; 0 < n && n < length {
			return n, true
		}
	}
	if read := s.EntriesUpTo(last); read != Unknown {
		return int64(s.r.added) - read, true
	}
	return 0, false
}
