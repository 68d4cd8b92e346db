package aof

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"io"
	"strconv"

	"sigrun/internal/base/crc64"
)

// Checksums (aof-checksum) divide a file into blocks, using annotations that other servers skip like any comment:
//
//	#CRC:0:0                     here the first block begins
//	*3 $3 SET $1 k $1 v          whole commands and transactions, and annotations
//	#CRC:27:3d1f0a9b5c2e4d68     CRC-64 of the 27 bytes before, back to the last
//	                             such line; the next block begins
//
// If a process dies before it ends a block, that block is not verified. The next process starts a new first block.
const (
	sumPrefix = "#CRC:"
	sumStart  = sumPrefix + "0:0\r\n"
)

// appendSum appends the line that ends a block of n bytes.
func appendSum(dst []byte, n int64, crc uint64) []byte {
	dst = append(strconv.AppendInt(append(dst, sumPrefix...), n, 10), ':')
	var sum [8]byte
	binary.BigEndian.PutUint64(sum[:], crc)
	return append(hex.AppendEncode(dst, sum[:]), "\r\n"...)
}

// Sums verifies the blocks of a file that is read from its beginning to its end. It
// is ready for use when zero. As long as there are no checksums it costs nothing.
type Sums struct {
	open bool  // inside of a block
	n    int64 // bytes of the block so far
	crc  uint64
}

// Add adds the file's next bytes to the current block's checksum. Annotations go to Line instead.
func (s *Sums) Add(p []byte) {
	if s.open {
		s.n += int64(len(p))
		s.crc = crc64.Update(s.crc, p)
	}
}

// Line processes an annotation, including its line end, and verifies it if it is a checksum. ends reports whether a new
// block begins after it. The error is a *SumError.
func (s *Sums) Line(line []byte) (ends bool, err error) {
	switch {
	case !bytes.HasPrefix(line, []byte(sumPrefix)):
		s.Add(line)
		return false, nil
	case string(line) != sumStart && (!s.open || !bytes.Equal(line, appendSum(nil, s.n, s.crc))):
		return false, &SumError{Bytes: s.n}
	}
	*s = Sums{open: true}
	return true, nil
}

// SumError says that a block does not match its checksum.
type SumError struct {
	Bytes int64 // the block's size
}

// Error implements error.
func (e *SumError) Error() string {
	return fmt.Sprintf("the checksum of the previous %d bytes does not match", e.Bytes)
}

// WriteBlock puts what write produces into w, as one block. Its single writes may end within a command.
func WriteBlock(w io.Writer, write func(io.Writer) error) error {
	if _, err := io.WriteString(w, sumStart); err != nil {
		return err
	}
	block := sumWriter{w, Sums{open: true}}
	if err := write(&block); err != nil || block.n == 0 {
		return err
	}
	_, err := w.Write(appendSum(nil, block.n, block.crc))
	return err
}

// sumWriter computes the checksum of what it passes on.
type sumWriter struct {
	w io.Writer
	Sums
}

// Write implements io.Writer.
func (s *sumWriter) Write(p []byte) (int, error) {
	s.Add(p)
	return s.w.Write(p)
}
