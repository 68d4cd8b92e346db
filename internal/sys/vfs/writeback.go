package vfs

// writebackBytes is how many new bytes make a WritebackFile flush.
const writebackBytes = 4 << 20

// WritebackFile is a file that flushes to the disk every few megabytes while it is written. That
// keeps the disk evenly busy, and the final sync short.
type WritebackFile struct {
	File
	fresh int64 // bytes written since the last flush
	at    int64 // file offset of the first unflushed byte
}

// Write implements io.Writer. The error may be that of a Flush.
func (s *WritebackFile) Write(p []byte) (int, error) {
	n, err := s.File.Write(p)
	s.fresh += int64(n)
	if err == nil && s.fresh >= writebackBytes {
		err = s.Flush(s.at, s.fresh)
		s.at, s.fresh = s.at+s.fresh, 0
	}
	return n, err
}
