package memory

// ExhaustedWithout reports whether memory would be exhausted even without a buffer of size bytes.
func (l *Limiter) ExhaustedWithout(size int) bool { return l.Exhausted() && l.Room() < -int64(size) }
