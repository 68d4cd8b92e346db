package faults

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"sigrun/internal/testkit"
)

// fault makes one kind of call from one place fail or wait.
type fault struct {
	kind string // as vfs.OpKind has it, * for any
	// place is a function on the call path, or * for any. It may also be the end of that path, as
	// "file:line<file:line<" with the call first.
	place string
	nth   int // which such call of a process fails; 0 for each
	errno syscall.Errno
	delay time.Duration
}

func (f fault) String() string { return f.kind + " " + f.place }

// injection names the files in which servers record their calls, and the faults that hit them.
type injection struct{ trace, hits string }

// inject applies the faults to all servers that start from now on.
func inject(t *testing.T, faults ...fault) *injection {
	dir := t.TempDir()
	in := &injection{trace: filepath.Join(dir, "trace"), hits: filepath.Join(dir, "hits")}
	var lines []string
	for _, f := range faults {
		lines = append(lines, fmt.Sprintf("%s %s %d %d %v", f.kind, f.place, f.nth, int(f.errno), f.delay))
	}
	env := map[string]string{"FAULTS": strings.Join(lines, "\n"), "TRACE": in.trace, "HITS": in.hits}
	for name, value := range env {
		testkit.NoError(t, os.Setenv("SIGRUN_INJECT_"+name, value))
	}
	return in
}

// noInjection ends that.
func noInjection() {
	for _, name := range []string{"FAULTS", "TRACE", "HITS"} {
		_ = os.Unsetenv("SIGRUN_INJECT_" + name)
	}
}

// lines returns the lines of a file, or none if it is missing.
func lines(path string) []string {
	b, err := os.ReadFile(path)
	if err != nil || len(b) == 0 {
		return nil
	}
	return strings.Split(strings.TrimSuffix(string(b), "\n"), "\n")
}
