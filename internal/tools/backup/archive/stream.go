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
	"strconv"
	"strings"
	"time"

	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/backup/store"
)

const (
	streamPrefix = "stream-"
	shardInfix   = "-shard"
)

// Stream is what an archiver has read from one shard without a gap. Its segments have a folder of their own, which is
// named after a hash of the source's name and the time of its start. Any shard but the first adds its number:
//
//	stream-5d41402a-20261230T014500Z-9f3a61c2-shard2/
type Stream struct {
	// Shard is the shard's number. Older releases did not put it in the folder's name, so Periods corrects it.
	Shard    int
	Segments []*Segment // in the order of their offsets

	store     Store
	folder    string
	leftovers []store.File // unfinished files
}

// hashOf stands for a source's name in those of folders.
func hashOf(name string) string { return fmt.Sprintf("%.4x", sha256.Sum256([]byte(name))) }

func streamsOf(name string) (prefix string) { return streamPrefix + hashOf(name) + "-" }

// NewStream returns an empty stream for a shard of the source with this name, and writes nothing yet.
func NewStream(s Store, name string, shard int, now time.Time) *Stream {
	folder := streamsOf(name) + newID(now)
	if shard > 1 {
		folder += shardInfix + strconv.Itoa(shard)
	}
	return &Stream{Shard: shard, store: s, folder: folder}
}

// shardOfFolder returns the shard's number if a folder is that of a stream with this prefix, and otherwise 0.
func shardOfFolder(folder, prefix string) int {
	rest, hasPrefix := strings.CutPrefix(folder, prefix)
	id, digits, _ := strings.Cut(rest, shardInfix)
	number, err := strconv.Atoi(cmp.Or(digits, "1"))
	if !hasPrefix || !IsID(id) || err != nil {
		return 0
	}
	return number
}

// Put stores the file of a segment, as Encode has made it. It does not change Segments, and may be repeated.
func (s *Stream) Put(ctx context.Context, segment *Segment, file []byte) error {
	name := segment.name()
	if s.store.encrypts() {
		name = segment.encryptedName()
	}
	return s.store.Put(ctx, s.folder+"/"+name, func(w io.Writer) error {
		content, err := s.store.encrypt(w)
		if err != nil {
			return err
		}
		if _, err := content.Write(file); err != nil {
			return err
		}
		return content.Close()
	})
}

// ListStreams returns the streams of the source with this name, from the oldest to the newest.
func ListStreams(ctx context.Context, s Store, name string) ([]*Stream, error) {
	prefix := streamsOf(name)
	files, err := s.List(ctx, func(folder string) bool { return shardOfFolder(folder, prefix) > 0 })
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
			byFolder[folder] = &Stream{Shard: shardOfFolder(folder, prefix), store: s, folder: folder}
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

// add records a listed file as a segment or an unfinished upload. It ignores files with other names.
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

// GoesBeyond reports whether the stream has later data than the end of a period of the same shard.
func (s *Stream) GoesBeyond(p Period) bool {
	if s == p.Stream {
		return p.IsCutShort()
	}
	return Head{End: s.Last().End, Time: s.LastTime()}.IsBeyond(p)
}

// FirstTime returns the stream's first timestamp, in milliseconds since the epoch, or 0.
func (s *Stream) FirstTime() int64 {
	for _, segment := range s.Segments {
		if segment.First != 0 {
			return segment.First
		}
	}
	return 0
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
