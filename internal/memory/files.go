package memory

// FitsFile reports whether a file whose pages count against the limit may grow by size bytes.
//
// A snapshot or the like stops well before memory is short, so that no client and no key pays for it. A log has to go
// on for as long as writes do, and stops only when memory is exhausted.
func (l *Limiter) FitsFile(size int64, isLog bool) bool {
	if !isLog {
		size += 2 * l.Reserve()
	}
	l.Poll()
	return l.Limit() == 0 || size <= l.Room() || size <= l.Reclaim(size)
}
