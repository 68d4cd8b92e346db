package contain

import (
	"fmt"
	"strings"
	"testing"

	"sigrun/internal/base/invariant"
	"sigrun/internal/sys/logs"
)

func raisedAgain(f func()) {
	defer func() { panic(recover()) }()
	f()
}

func TestEachPlaceIsLoggedOnce(t *testing.T) {
	var log strings.Builder
	p := New(func(_ logs.Level, format string, args ...any) { fmt.Fprintf(&log, format+"\n", args...) })
	var none []int
	bugs := []func(){
		func() { invariant.Assert(false, "one") },
		func() { invariant.Assert(false, "another") },
		func() { raisedAgain(func() { none[0]++ }) },
		func() { raisedAgain(func() { none[1]++ }) },
	}
	for range 3 {
		for _, bug := range bugs {
			if p.Try("a test", bug) {
				t.Fatal("Try of a panicking function = true, want false")
			}
		}
	}
	if !p.Try("a test", func() {}) || p.Count() != int64(3*len(bugs)) {
		t.Errorf("Count = %d, want %d, and Try true without a panic", p.Count(), 3*len(bugs))
	}
	if n := strings.Count(log.String(), "Contained a panic in a test"); n != len(bugs) {
		t.Errorf("got %d reports, want %d:\n%s", n, len(bugs), log.String())
	}
}

func TestNilContainsNothing(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("a nil *Panics recovered the panic")
		}
	}()
	(*Panics)(nil).Try("a test", func() { panic("bug") })
}
