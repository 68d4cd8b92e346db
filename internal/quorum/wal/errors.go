package wal

import (
	"errors"
	"fmt"

	"sigrun/internal/sys/vfs"
)

// ErrNoSpace is wrapped in the error of an operation that found the disk full. The operation had no lasting effect,
// and the caller may repeat it. After any other error of a writing method, the Log may only be closed.
var ErrNoSpace = errors.New("the disk is full")

// DamageError reports bad or missing bytes, or a missing file.
type DamageError struct {
	Path   string
	Offset int64 // in bytes; the damage is here or later
	Reason string
}

// Error implements error.
func (e *DamageError) Error() string {
	return fmt.Sprintf("%s is damaged at offset %d: %s", e.Path, e.Offset, e.Reason)
}

func isDamage(err error) bool {
	_, ok := errors.AsType[*DamageError](err)
	return ok
}

// IsTransient reports whether a read has failed only for lack of a file descriptor, so that a later one may succeed.
func IsTransient(err error) bool { return vfs.IsNoDescriptor(err) }

// retryable adds ErrNoSpace to an error that says that the disk is full. The caller vouches that nothing has changed.
func retryable(err error) error {
	if vfs.IsNoSpace(err) && !errors.Is(err, ErrNoSpace) {
		return fmt.Errorf("%w: %w", ErrNoSpace, err)
	}
	return err
}

// ignoreNoSpace turns ErrNoSpace into nil. It is for work that Upkeep will retry.
func ignoreNoSpace(err error) error {
	if errors.Is(err, ErrNoSpace) {
		return nil
	}
	return err
}
