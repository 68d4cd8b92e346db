package rdb

import (
	"errors"
	"fmt"
	"io"
)

// Kind classifies what is wrong with the input.
type Kind uint8

// The kinds of Error.
const (
	Short   Kind = iota + 1 // the input ends, or can't be read, inside a record
	Corrupt                 // the input is malformed
	Refused                 // the input is valid, but this server does not support it
)

// Error describes why an RDB stream can't be read. The Reader is unusable afterwards.
type Error struct {
	Offset int64 // the start of the item that couldn't be read
	Kind   Kind
	Msg    string // as Valkey logs it
	Err    error  // the error of the source or of Reader.CheckRoom; nil if the stream simply ended
}

// Error names the damage and its offset; the caller knows the path.
func (e *Error) Error() string {
	if e.Err != nil {
		return fmt.Sprintf("%s at offset %d: %v", e.Msg, e.Offset, e.Err)
	}
	return fmt.Sprintf("%s at offset %d", e.Msg, e.Offset)
}

// Unwrap returns the error of the reader below, or io.ErrUnexpectedEOF for a
// stream that just ends.
func (e *Error) Unwrap() error {
	if e.Err == nil && e.Kind == Short {
		return io.ErrUnexpectedEOF
	}
	return e.Err
}

const msgShort = "Unexpected EOF reading RDB file"

// The errors that Sink.Key returns for a key that it read but didn't keep. Load counts such keys and continues.
var (
	ErrEmptyKey      = errors.New("collection without elements")
	ErrExpiredKey    = errors.New("key has expired")
	ErrExpiredFields = errors.New("all fields of the hash have expired")
)

// ErrBusy is returned by SharedSink.TryKey if it would have to wait for a lock.
var ErrBusy = errors.New("the partition is busy")

// Internal formats e as the "Internal error" line that Valkey logs for a corrupt file.
func (e *Error) Internal() string {
	return fmt.Sprintf("Internal error in RDB reading offset %d, function at rdb.Load -> %s", e.Offset, e.Msg)
}
