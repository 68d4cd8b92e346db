package sigruntest_test

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"testing"

	"sigrun"
	"sigrun/internal/testkit"
	"sigrun/sigruntest"
)

// recorder is a test that keeps its error instead of failing.
type recorder struct {
	testing.TB
	err error
}

func (r *recorder) Error(args ...any) { r.err = args[0].(error) }

func (r *recorder) Fatal(args ...any) {
	r.Error(args...)
	runtime.Goexit()
}

// errorOf runs test and its cleanups, and returns the error that they report.
func errorOf(t *testing.T, test func(tb testing.TB)) error {
	var r recorder
	t.Run("recorded", func(t *testing.T) {
		r.TB = t
		var running sync.WaitGroup
		running.Go(func() { test(&r) })
		running.Wait()
	})
	return r.err
}

func TestServerEndsWithTest(t *testing.T) {
	var s *sigrun.Server
	err := errorOf(t, func(tb testing.TB) { s = sigruntest.Start(tb, sigrun.Options{}) })
	testkit.NoError(t, err)
	if _, err := s.Dial(t.Context(), "", ""); err == nil {
		t.Error("the server has outlived its test")
	}
}

func TestFailedStartEndsTest(t *testing.T) {
	err := errorOf(t, func(tb testing.TB) {
		sigruntest.Start(tb, sigrun.Options{Dir: filepath.Join(t.TempDir(), "missing")})
		t.Error("the test continued after Start failed")
	})
	if !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the test reported %v, want os.ErrNotExist", err)
	}
}

func TestFailedCloseFailsTest(t *testing.T) {
	dir := t.TempDir()
	err := errorOf(t, func(tb testing.TB) {
		sigruntest.Start(tb, sigrun.Options{Dir: dir, Settings: map[string]string{"save": "3600 1"}})
		testkit.NoError(tb, os.RemoveAll(dir))
	})
	if !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the test reported %v, want os.ErrNotExist", err)
	}
}
