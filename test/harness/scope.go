package harness

import (
	"errors"
	"fmt"
	"os"
	"sync"
	"testing"
)

// Scope takes the place of a testing.T in a program that is not a test. It owns the servers, ports and folders that
// are made with it, until Close. Its methods are safe for concurrent use, but Fatal needs a Try on its goroutine.
//
// It implements the part of testing.TB that the harness and testkit use. The other methods panic.
type Scope struct {
	testing.TB // nil; only package testing can implement this interface without embedding it

	dir string

	mu       sync.Mutex
	cleanups []func()
	errs     []error
}

// NewScope returns a scope that makes its folders in dir, or in the system's temporary folder if dir is empty.
func NewScope(dir string) *Scope { return &Scope{dir: dir} }

// fatalError carries the reason for a Fatal to the nearest Try.
type fatalError struct{ error }

// Must ends the function that Try has called, unless err is nil.
func Must(err error) {
	if err != nil {
		panic(fatalError{err})
	}
}

// Try calls f. If f ends in Must, or in a Fatal of any Scope, Try returns the reason.
func Try(f func()) (err error) {
	defer func() {
		switch reason := recover().(type) {
		case nil:
		case fatalError:
			err = reason.error
		default:
			panic(reason)
		}
	}()
	f()
	return nil
}

// Close runs the cleanups, the latest first. It returns what Errorf has reported, and what made a cleanup fail. The
// scope is empty afterwards, and can be used again.
func (s *Scope) Close() error {
	for cleanup := s.popCleanup(); cleanup != nil; cleanup = s.popCleanup() {
		if err := Try(cleanup); err != nil {
			s.Errorf("%v", err)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	err := errors.Join(s.errs...)
	s.errs = nil
	return err
}

func (s *Scope) popCleanup() func() {
	s.mu.Lock()
	defer s.mu.Unlock()
	last := len(s.cleanups) - 1
	if last < 0 {
		return nil
	}
	cleanup := s.cleanups[last]
	s.cleanups = s.cleanups[:last]
	return cleanup
}

// Cleanup registers f for Close.
func (s *Scope) Cleanup(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.cleanups = append(s.cleanups, f)
}

// TempDir returns a new folder, which Close removes.
func (s *Scope) TempDir() string {
	dir, err := os.MkdirTemp(s.dir, "sigrun-")
	if err != nil {
		s.Fatal(err)
	}
	s.Cleanup(func() { _ = os.RemoveAll(dir) }) // a folder that stays behind hurts nobody
	return dir
}

// Errorf records an error for Close, and goes on.
func (s *Scope) Errorf(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.errs = append(s.errs, fmt.Errorf(format, args...))
}

// Fatalf ends the function that Try has called.
func (s *Scope) Fatalf(format string, args ...any) { Must(fmt.Errorf(format, args...)) }

// Fatal is Fatalf with the formatting of fmt.Sprint.
func (s *Scope) Fatal(args ...any) { s.Fatalf("%s", fmt.Sprint(args...)) }

// Failed is always false, so that nobody prints a server's log. A program reports the errors of Try and Close.
func (s *Scope) Failed() bool { return false }

// Name is the same for all scopes.
func (s *Scope) Name() string { return "scope" }

// Helper does nothing.
func (s *Scope) Helper() {}

// Logf does nothing.
func (s *Scope) Logf(string, ...any) {}
