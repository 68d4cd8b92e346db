// Package variants builds servers from slightly patched source. Some are controls, with
// a defence removed to show that a test can fail. Others force behaviour that is
// normally rare. The source tree stays unchanged and needs no test hooks.
//
// All edits live in this package, so that TestEditsFit notices at once when the source moves away from one.
package variants

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"sigrun/internal/base/invariant"
	"sigrun/internal/testkit"
)

// Edit is one change of the source.
type Edit struct {
	File string // from the project's root
	Old  string // stands in the file exactly once; empty adds a file that is not there
	New  string
}

// Use builds a server with the edits and makes testkit.StartSigrun start it for
// the rest of the test t. It fails t if an edit no longer fits the source.
func Use(t testing.TB, edits ...Edit) {
	t.Helper()
	Start(t, Build(t, t.TempDir(), edits...))
}

// Start makes testkit.StartSigrun start binary for the rest of the test t.
func Start(t testing.TB, binary string) { t.Setenv("SIGRUN_BIN", binary) }

// apply returns the new text of each file that the edits change, by its full path.
func apply(root string, edits []Edit) (map[string]string, error) {
	changed := map[string]string{}
	var misfits []error
	for _, e := range edits {
		path := filepath.Join(root, e.File)
		if e.Old == "" {
			changed[path] = e.New
			_, err := os.Stat(filepath.Dir(path))
			misfits = append(misfits, err)
			continue
		}
		text, edited := changed[path]
		if !edited {
			source, err := os.ReadFile(path)
			misfits = append(misfits, err)
			text = string(source)
		}
		if n := strings.Count(text, e.Old); n != 1 {
			misfits = append(misfits, fmt.Errorf("%s has %q %d times; let the edit follow it", e.File, e.Old, n))
		}
		changed[path] = strings.Replace(text, e.Old, e.New, 1)
	}
	return changed, errors.Join(misfits...)
}

// Need skips a test unless this run builds patched servers. Call it before a [Build] that several tests share.
func Need(t testing.TB) {
	t.Helper()
	testkit.Long(t, "it builds a server of its own")
	if testkit.Race || testkit.Portable || invariant.Enabled {
		t.Skip("left to the plain build (a patched server has none of this build's options)")
	}
}

// Build builds a server with the edits in dir and returns its path. It fails t if an
// edit no longer fits the source.
func Build(t testing.TB, dir string, edits ...Edit) (binary string) {
	t.Helper()
	Need(t)
	binary = filepath.Join(dir, "sigrun")
	build := exec.Command("go", "build", "-pgo=off", "-overlay", overlay(t, dir, edits), "-o", binary, "./cmd/sigrun")
	build.Dir = testkit.Root(t)
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("building a server with edits: %v\n%s", err, out)
	}
	return binary
}

// BreakTest runs a test of the package in the current folder on the edited source. It fails t unless that test
// fails with a message that contains want.
func BreakTest(t testing.TB, test, want string, edits ...Edit) {
	t.Helper()
	out, err := RunTest(t, test, edits...)
	if err == nil || !strings.Contains(out, want) {
		t.Errorf("%s should fail with %q, but ends with error %v:\n%.4000s", test, want, err, out)
	}
}

// RunTest runs a test of the package in the current folder on the edited source. It returns the verbose output, and an
// error if that test fails.
func RunTest(t testing.TB, test string, edits ...Edit) (output string, err error) {
	t.Helper()
	testkit.Long(t, "it builds its package again")
	return Rerun(t, test, edits)
}

// Rerun is RunTest with flags for the test, and for a package that is small enough to build in any run of the tests.
func Rerun(t testing.TB, test string, edits []Edit, flags ...string) (output string, err error) {
	t.Helper()
	file := overlay(t, t.TempDir(), edits)
	run := exec.Command("go", "test", "-v", "-count=1", "-vet=off", "-overlay", file, "-run", "^"+test+"$")
	run.Args = append(run.Args, flags...)
	out, err := run.CombinedOutput()
	return string(out), err
}

// overlay writes the edited files into dir, and returns a file for the -overlay flag of the go command.
func overlay(t testing.TB, dir string, edits []Edit) string {
	t.Helper()
	root := testkit.Root(t)
	changed, err := apply(root, edits)
	testkit.NoError(t, err)

	replace := map[string]string{}
	for path, text := range changed {
		flatName := strings.ReplaceAll(strings.TrimPrefix(path, root), string(filepath.Separator), "_")
		copied := filepath.Join(dir, flatName)
		testkit.NoError(t, os.WriteFile(copied, []byte(text), 0o644))
		replace[path] = copied
	}

	text, err := json.Marshal(map[string]any{"Replace": replace})
	testkit.NoError(t, err)
	file := filepath.Join(dir, "overlay.json")
	testkit.NoError(t, os.WriteFile(file, text, 0o644))
	return file
}
