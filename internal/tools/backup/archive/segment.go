package archive

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"

	"github.com/klauspost/compress/zstd"

	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/backup/store"
	"sigrun/internal/tools/shared/replstream"
)

// The file of a segment is a Zstandard frame with the bytes of the stream, and then a skippable frame (RFC 8878) with
// the SHA-256 of the file's base name and the first frame. The name has all that Segment says, so a listing shows what
// can be restored:
//
//	FROM_TO_DB_FIRST_LAST_PREVIOUS_ID.zst
//
// The name of an encrypted segment also has the database that is selected at its end. An archiver needs that number to
// resume, and has no key to find it in the file:
//
//	FROM_TO_DB_FIRST_LAST_PREVIOUS_ID.ENDDB.zst.age
const (
	segmentFile    = "%019d_%019d_%d_%d_%d_%s_%s.zst"
	skippableMagic = 0x184d2a50
	trailerSize    = 8 + sha256.Size
)

// SegmentSize is the number of bytes after which a segment ends with the next whole transaction.
const SegmentSize = 8 << 20

// Segment is a part of a replication stream. It has whole transactions, and is not empty.
type Segment struct {
	Start, End replstream.Position // same replication ID; for End.DB of a listed segment, see ReadEnd
	// Previous is the replication ID of the preceding segment. It differs from Start.ID after a restart or a failover;
	// the server has then confirmed that both histories agree up to Start.
	Previous string
	// First and Last are the segment's first and last timestamps, in Unix milliseconds. Both are 0 if it has none.
	First, Last int64

	store Store
	file  store.File
}

// Size returns the segment's uncompressed size in bytes.
func (s *Segment) Size() int64 { return s.End.Offset - s.Start.Offset }

// holds reports whether p lies within the segment or at one of its ends.
func (s *Segment) holds(p replstream.Position) bool {
	return p.ID != "" && strings.HasPrefix(s.Start.ID, p.ID) && s.Start.Offset <= p.Offset && p.Offset <= s.End.Offset
}

// Continues reports whether the segment has the bytes that follow p. Those of two archivers may overlap.
func (s *Segment) Continues(p replstream.Position) bool {
	branches := s.Previous == p.ID && s.Start.Offset == p.Offset
	return branches || s.holds(p) && p.Offset < s.End.Offset
}

func (s *Segment) name() string {
	return fmt.Sprintf(segmentFile, s.Start.Offset, s.End.Offset, s.Start.DB, s.First, s.Last, s.Previous, s.Start.ID)
}

func (s *Segment) encryptedName() string {
	return fmt.Sprintf("%s.%d.zst%s", strings.TrimSuffix(s.name(), ".zst"), s.End.DB, encryptedSuffix)
}

// parseSegment returns the segment that a file's base name describes, or nil.
func parseSegment(name string) *Segment {
	s := new(Segment)
	stem, endings, _ := strings.Cut(name, ".")
	_, _ = fmt.Sscanf(endings, "%d", &s.End.DB) // only an encrypted segment's name has End.DB
	fields := strings.ReplaceAll(stem, "_", " ")
	_, err := fmt.Sscanf(fields, "%d %d %d %d %d %s %s",
		&s.Start.Offset, &s.End.Offset, &s.Start.DB, &s.First, &s.Last, &s.Previous, &s.Start.ID)
	s.End.ID = s.Start.ID
	isCanonical := name == s.name() || name == s.encryptedName()
	if err != nil || !isCanonical || strings.Contains(name, "-") || s.Size() <= 0 {
		return nil
	}
	return s
}

var encoder = sync.OnceValue(func() *zstd.Encoder {
	// NewWriter cannot fail with these options.
	e, _ := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithEncoderLevel(zstd.SpeedFastest))
	return e
})

// Encode returns the segment's file before any encryption. content is its bytes.
func (s *Segment) Encode(content []byte) []byte {
	frame := encoder().EncodeAll(content, nil)
	return slices.Concat(frame, s.trailer(frame)) // a copy, to drop frame's excess capacity
}

func (s *Segment) trailer(frame []byte) []byte {
	hash := sha256.New()
	hash.Write([]byte(s.name()))
	hash.Write(frame)
	head := binary.LittleEndian.AppendUint32(nil, skippableMagic)
	return hash.Sum(binary.LittleEndian.AppendUint32(head, sha256.Size))
}

// decode returns the bytes in the segment's file.
func (s *Segment) decode(file []byte) ([]byte, error) {
	frame := file[:max(len(file)-trailerSize, 0)]
	if !bytes.Equal(file[len(frame):], s.trailer(frame)) {
		return nil, s.damaged(errors.New("it does not match its checksum"))
	}
	decoder, err := zstd.NewReader(bytes.NewReader(frame), zstd.WithDecoderConcurrency(1))
	if err != nil {
		return nil, err
	}
	defer decoder.Close()
	content := bytes.NewBuffer(make([]byte, 0, min(s.Size(), 2*SegmentSize)+bytes.MinRead))
	if _, err := content.ReadFrom(io.LimitReader(decoder, s.Size()+1)); err != nil {
		return nil, s.damaged(err)
	}
	if int64(content.Len()) != s.Size() {
		return nil, s.damaged(errors.New("it has the wrong size"))
	}
	return content.Bytes(), nil
}

// Read returns the segment's bytes, or an error that is ErrDamaged unless the store has failed or lacks the key.
func (s *Segment) Read(ctx context.Context) ([]byte, error) {
	file, err := s.store.readAll(ctx, s.file.Name)
	if errors.Is(err, vfs.ErrNotExist) {
		return nil, s.damaged(errors.New("it is missing"))
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read %s: %w", s.file.Name, err)
	}
	if !s.isEncrypted() {
		return s.decode(file)
	}
	plain, err := s.store.decrypt(s.file.Name, bytes.NewReader(file))
	if IsKeyError(err) {
		return nil, err
	}
	if err == nil {
		file, err = io.ReadAll(plain)
	}
	if err != nil {
		return nil, s.damaged(err)
	}
	return s.decode(file)
}

func (s *Segment) isEncrypted() bool { return strings.HasSuffix(s.file.Name, encryptedSuffix) }

// ReadEnd returns End with its database. It needs no key, and its errors are those of Read.
func (s *Segment) ReadEnd(ctx context.Context) (replstream.Position, error) {
	if s.isEncrypted() {
		return s.End, nil
	}
	return s.Entries(ctx, func(*replstream.Entry) error { return nil })
}

// Scan calls visit for each entry in content, which Read has returned. It returns the position at the end, or the
// first error of visit.
func (s *Segment) Scan(content []byte, visit func(*replstream.Entry) error) (replstream.Position, error) {
	scanner := replstream.NewScanner(s.Start)
	var e replstream.Entry
	for scanner.Whole.Offset < s.End.Offset {
		switch ok, err := scanner.Next(content[scanner.Offset()-s.Start.Offset:], &e); {
		case err != nil:
			return replstream.Position{}, s.damaged(err)
		case !ok:
			return replstream.Position{}, s.damaged(errors.New("it ends within a transaction or a command"))
		}
		if err := visit(&e); err != nil {
			return replstream.Position{}, err
		}
	}
	return scanner.Whole, nil
}

// Entries reads the segment, calls visit for each entry, and returns the position at the end.
func (s *Segment) Entries(ctx context.Context, visit func(*replstream.Entry) error) (replstream.Position, error) {
	content, err := s.Read(ctx)
	if err != nil {
		return replstream.Position{}, err
	}
	return s.Scan(content, visit)
}

func (s *Segment) damaged(why error) error {
	return fmt.Errorf("the segment from %v to %v is %w: %v (%s)", s.Start, s.End, ErrDamaged, why, s.file.Name)
}

// readAhead is how many segments ReadEach fetches at once. That hides the latency of S3, and the decompression.
const readAhead = 4

// ReadEach calls use with the result of Read for each segment in turn, until that returns an error.
func ReadEach(ctx context.Context, segments []*Segment, use func(s *Segment, content []byte, err error) error) error {
	type result struct {
		content []byte
		err     error
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var pending []chan result
	for i, s := range segments {
		for _, ahead := range segments[i+len(pending) : min(i+readAhead, len(segments))] {
			done := make(chan result, 1)
			pending = append(pending, done)
			go func() {
				content, err := ahead.Read(ctx)
				done <- result{content, err}
			}()
		}
		r := <-pending[0]
		pending = pending[1:]
		if err := use(s, r.content, r.err); err != nil {
			return err
		}
	}
	return nil
}
