package persist

import (
	"errors"
	"fmt"
	"io"

	"sigrun/internal/storage/rdb"
)

// errDoesNotFit ends a load that would get the process killed.
var errDoesNotFit = errors.New("the data does not fit into the memory limit")

// checkRoom returns an error that names the memory needed, if the load cannot have size more bytes.
func (l *loader) checkRoom(size int) error {
	if l.Limiter.FitsLoad(int64(size)) {
		return nil
	}
	return fmt.Errorf("%w of %d MB, and needs a memory limit of about %d MB",
		errDoesNotFit, l.Limiter.Limit()>>20, l.neededLimit(size)>>20)
}

// neededLimit estimates the memory limit that the whole load needs, from the part that has been read. size is that of
// the value that is being decoded, which may exist twice for a moment.
func (l *loader) neededLimit(size int) int64 {
	progress := l.progress.info()
	read := max(progress.Loaded, l.progress.read.Load())
	share := min(float64(read+1)/float64(progress.Expected()+1), 1)
	const errorOfEstimate = 1.1
	data := int64(float64(l.Keyspace.Space().InUse())/share) + 2*int64(size)
	return l.Limiter.LimitFor(data, errorOfEstimate)
}

// roomChecker calls checkRoom before each read. A check between two keys would come too late for a huge value.
type roomChecker struct {
	io.Reader
	loader *loader
}

// Read implements io.Reader.
func (r roomChecker) Read(p []byte) (int, error) {
	if err := r.loader.checkRoom(0); err != nil {
		// Any other error would be reported as a truncated file.
		return 0, &rdb.Error{Kind: rdb.Refused, Msg: "Cannot load more keys", Err: err}
	}
	n, err := r.Reader.Read(p)
	r.loader.progress.read.Add(int64(n))
	return n, err
}
