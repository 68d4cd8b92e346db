package archive

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/backup/store"
)

const streamPrefix = "stream-"

// Stream is what an archiver has read from one shard without a gap. Its segments have a folder of their own, which is
// named after a hash of the source's name and the time of its start:
//
//	stream-5d41402a-20261230T014500Z-9f3a61c2/
type Stream struct {
	Segments []*Segment // in the order of their offsets

	store     store.Store
	folder    string
	leftovers []store.File // unfinished files
}

func streamsOf(name string) (prefix string) {
	sum := sha256.Sum256([]byte(name))
	return fmt.Sprintf("%s%x-", streamPrefix, sum[:4])
}

// NewStream returns an empty stream of the source with this name, and writes nothing yet.
func NewStream(s store.Store, name string, now time.Time) *Stream {
	return &Stream{store: s, folder: streamsOf(name) + newID(now)}
}

// Put stores the file of a segment, as Encode has made it. It does not change Segments, and may be repeated.
func (s *Stream) Put(ctx context.Context, segment *Segment, file []byte) error {
	return s.store.Put(ctx, s.folder+"/"+segment.name(), func(w io.Writer) error {
		_, err := w.Write(file)
		return err
	})
}

// ListStreams returns the streams of the source with this name, from the oldest to the newest.
func ListStreams(ctx context.Context, s store.Store, name string) ([]*Stream, error) {
	prefix := streamsOf(name)
	files, err := s.List(ctx, func(folder string) bool {
		id, ok := strings.CutPrefix(folder, prefix)
		return ok && IsID(id)
	})
	if err != nil {
		return nil, err
	}
	byFolder := map[string]*Stream{}
	for _, f := range files {
		folder := path.Dir(f.Name)
		if f.Denied {
			return nil, fmt.Errorf("cannot list %s in %s: %w", folder, s, vfs.ErrPermission)
		}
		if byFolder[folder] == nil {
			byFolder[folder] = &Stream{store: s, folder: folder}
		}
		byFolder[folder].add(f)
	}
	streams := slices.Collect(maps.Values(byFolder))
	for _, stream := range streams {
		slices.SortFunc(stream.Segments, func(a, b *Segment) int { return cmp.Compare(a.file.Name, b.file.Name) })
	}
	slices.SortFunc(streams, func(a, b *Stream) int {
		return cmp.Or(cmp.Compare(lastTime(a.Segments), lastTime(b.Segments)), cmp.Compare(a.folder, b.folder))
	})
	return streams, nil
}

// add takes a listed file, unless that is somebody else's.
func (s *Stream) add(f store.File) {
	name, unfinished := strings.CutSuffix(path.Base(f.Name), store.Unfinished)
	switch segment := parseSegment(name); {
	case segment == nil:
	case unfinished:
		s.leftovers = append(s.leftovers, f)
	default:
		segment.store, segment.file = s.store, f
		s.Segments = append(s.Segments, segment)
	}
}

// Last returns the segment that reaches furthest, or nil.
func (s *Stream) Last() *Segment {
	if len(s.Segments) == 0 {
		return nil
	}
	return slices.MaxFunc(s.Segments, func(a, b *Segment) int { return cmp.Compare(a.End.Offset, b.End.Offset) })
}

// LastTime returns the stream's last timestamp, in milliseconds since the epoch, or 0.
func (s *Stream) LastTime() int64 { return lastTime(s.Segments) }

// lastTime returns the last timestamp in the segments, or 0.
func lastTime(segments []*Segment) int64 {
	for _, s := range slices.Backward(segments) {
		if s.Last != 0 {
			return s.Last
		}
	}
	return 0
}
