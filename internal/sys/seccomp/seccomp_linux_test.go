package seccomp

import (
	"os"
	"strings"
	"syscall"
	"testing"
)

// The tests of cmd/sigrun run the server under real filters. Here, made-up calls play what a filter does.
const (
	harmless Call = "harmless"
	fatal    Call = "fatal"
)

// The test binary is its own probe, as the server is.
func TestMain(m *testing.M) {
	trials[harmless] = func() {}
	trials[fatal] = func() { _ = syscall.Kill(os.Getpid(), syscall.SIGKILL) }
	EnableProbes()
	m.Run()
}

func TestProbe(t *testing.T) {
	if probe(fatal) {
		t.Error("a call that kills the probe counts as allowed")
	}
	if !probe(harmless) {
		t.Error("a call that the probe survives counts as forbidden")
	}
}

func TestAllows(t *testing.T) {
	status, err := os.ReadFile("/proc/self/status")
	if err != nil {
		t.Fatal(err)
	}
	hasFilter := filtered()
	_, mode, reported := strings.Cut(string(status), "\nSeccomp:\t")
	if reported && hasFilter != (mode[0] != '0') {
		t.Fatalf("filtered() = %t, but the kernel reports the mode %c", hasFilter, mode[0])
	}

	// Without a filter there is no probe, so not even the fatal call is tried.
	if got := Allows(fatal); got == hasFilter {
		t.Errorf("with filter = %t, Allows(fatal) = %t, want %t", hasFilter, got, !hasFilter)
	}
	if !Allows(harmless) {
		t.Error("a harmless call is forbidden")
	}
	for _, c := range []Call{SchedSetattr, Chown} {
		if trials[c] == nil {
			t.Fatalf("%s has no trial, so its probe would run the whole program", c)
		}
		if !hasFilter && !probe(c) {
			t.Errorf("the probe of %s fails without a filter", c)
		}
	}
}
