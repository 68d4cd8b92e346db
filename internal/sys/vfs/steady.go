package vfs

// steadyBytes is after how many bytes a Steady file has them written to the disk.
const steadyBytes = 4 << 20

// Steady is a file whose bytes go to the disk while it is written, each time that some
// MB are new: the disk is kept busy steadily, and the sync at the end does not take long.
type Steady struct {
	File
	fresh int64 // bytes since the last time
	at    int64 // where these begin
}

// Write implements io.Writer. The error may be that of a Flush.
func (s *Steady) Write(p []byte) (int, error) {
	n, err := s.File.Write(p)
	s.fresh += int64(n)
	if err == nil && s.fresh >= steadyBytes {
		err = s.Flush(s.at, s.fresh)
		s.at, s.fresh = s.at+s.fresh, 0
	}
	return n, err
}
