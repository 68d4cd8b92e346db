// Package envelope unpacks the RDB files that Valkey 9.2 compresses as a whole (rdbcompression lz4 or zstd).
//
// Such a file has seven bytes of header, and then one frame of LZ4 or Zstandard that holds an ordinary RDB file:
//
//	"VCS", version 1, codec, 0, kind 1
package envelope

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

const (
	// Magic is the first bytes of a compressed file.
	Magic = "VCS"

	headerLen = 7
	peekLen   = headerLen + 4 // the header and the frame's magic number
	version   = 1
	kindRDB   = 1 // the other kinds are streams of commands

	// maxWindow is the most memory that a frame of Zstandard may ask for, as in the reference decoder.
	maxWindow = 128 << 20
)

// codecs has a decoder for the magic number of each kind of frame. The header names the codec too, but Valkey's number
// for Zstandard is not published.
var codecs = map[string]func(frame io.Reader) (io.Reader, error){
	"\x04\x22\x4d\x18": func(frame io.Reader) (io.Reader, error) { return lz4.NewReader(frame), nil },
	"\x28\xb5\x2f\xfd": func(frame io.Reader) (io.Reader, error) {
		// With a concurrency of 1 the decoder starts no goroutine, so nobody has to close it.
		return zstd.NewReader(frame, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxWindow))
	},
}

// File reads the RDB content of a file, whether that is compressed or not. The zero value stands for a plain file that
// is read in another way.
type File struct {
	io.Reader
	packed *counter // nil for a plain file
}

// Open detects from the first bytes whether src is compressed. It fails only for an unsupported compression header.
// Errors from src are returned later, by Read.
func Open(src io.Reader) (File, error) {
	buffered := bufio.NewReaderSize(src, peekLen) // longer reads bypass this buffer
	head, err := buffered.Peek(peekLen)
	if err != nil {
		return File{Reader: io.MultiReader(bytes.NewReader(head), failing{err})}, nil
	}
	if !bytes.HasPrefix(head, []byte(Magic)) {
		return File{Reader: buffered}, nil
	}

	const versionAt, codecAt, reservedAt, kindAt = 3, 4, 5, 6
	newDecoder := codecs[string(head[headerLen:])]
	switch {
	case head[versionAt] != version || head[reservedAt] != 0:
		return File{}, errors.New("The RDB file is compressed, and its header is of an unknown version")
	case head[kindAt] != kindRDB:
		return File{}, errors.New("The compressed file holds no snapshot")
	case newDecoder == nil:
		return File{}, fmt.Errorf("The RDB file is compressed with codec %d, which is neither LZ4 nor Zstandard",
			head[codecAt])
	}
	_, _ = buffered.Discard(headerLen) // cannot fail after Peek
	f := File{packed: &counter{src: buffered, n: headerLen}}
	f.Reader, err = newDecoder(f.packed)
	return f, err
}

// Compressed reports whether the file has an envelope. Valkey writes no CRC into such a file, since the frame has
// checksums.
func (f File) Compressed() bool { return f.packed != nil }

// Position returns how many bytes of the file were consumed, given the number of uncompressed bytes read so far.
func (f File) Position(content int64) int64 {
	if f.Compressed() {
		return f.packed.n
	}
	return content
}

// End checks the end of the compressed frame, with its checksum. rest reads what follows the last record. An
// uncompressed file may have trailing data.
func (f File) End(rest io.Reader) error {
	if !f.Compressed() {
		return nil
	}
	switch _, err := io.ReadFull(rest, make([]byte, 1)); err {
	case io.EOF:
		return nil
	case nil:
		return errors.New("The compressed RDB file has unexpected trailing data")
	default:
		return fmt.Errorf("The compressed RDB file is damaged: %w", err)
	}
}

// failing is a reader that has nothing but an error.
type failing struct{ err error }

func (f failing) Read([]byte) (int, error) { return 0, f.err }

// counter counts the bytes that it reads.
type counter struct {
	src io.Reader
	n   int64
}

func (c *counter) Read(p []byte) (int, error) {
	n, err := c.src.Read(p)
	c.n += int64(n)
	return n, err
}
