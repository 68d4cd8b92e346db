// Package sigruntest starts Sigrun servers for tests. It is a package of its own, so that programs
// that embed a server do not link package testing.
package sigruntest

import (
	"testing"

	"sigrun"
)

// Start starts a server, and closes it when the test and its subtests have ended. It also works inside a
// [testing/synctest] bubble.
//
// The test ends at once if the server does not start. It fails if the server has stopped with an error, or cannot
// close cleanly. A test that expects such an error should call [sigrun.Start] instead.
func Start(t testing.TB, o sigrun.Options) *sigrun.Server {
	t.Helper()
	s, err := sigrun.Start(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		t.Helper()
		_ = s.Close() // Wait reports its failure too
		if err := s.Wait(); err != nil {
			t.Error(err)
		}
	})
	return s
}
