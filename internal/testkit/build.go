package testkit

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"

	"sigrun/internal/base/invariant"
)

// SigrunBinary returns the path of a sigrun built from this tree, with the test's own race, invariants and portable
// options. All test processes share one file, which is linked again only after the code has changed.
func SigrunBinary(t testing.TB) string {
	t.Helper()
	if path := os.Getenv("SIGRUN_BIN"); path != "" {
		return path
	}
	path, err := buildSigrun()
	if err != nil {
		t.Fatalf("building sigrun: %v", err)
	}
	return path
}

var buildSigrun = sync.OnceValues(func() (string, error) {
	root, err := FindRoot()
	if err != nil {
		return "", err
	}
	name, flags := buildOptions()

	// The first test process builds. The others wait for it, and `go build` then finds the file up to date.
	lock, err := openBuildLock(root, name)
	if err != nil {
		return "", err
	}
	defer lock.Close()
	if err := lockFile(lock); err != nil {
		return "", err
	}

	path := filepath.Join(filepath.Dir(lock.Name()), name+exeSuffix())
	cmd := exec.Command("go", "build", "-o", path)
	cmd.Args = append(cmd.Args, flags...)
	cmd.Args = append(cmd.Args, "./cmd/sigrun")
	cmd.Dir = root
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("%w\n%s", err, out)
	}
	return path, nil
})

// buildOptions returns the file name and the flags of the build that suits this test binary.
func buildOptions() (name string, flags []string) {
	var tags []string
	if invariant.Enabled {
		tags = append(tags, "invariants")
	}
	if Portable {
		tags = append(tags, "portable")
	}
	name = strings.Join(append([]string{"sigrun"}, tags...), "-")
	flags = []string{"-tags", strings.Join(tags, ","), "-ldflags=-w", "-buildvcs=false"}
	if Race {
		name += "-race"
		flags = append(flags, "-race")
	}
	if !All() {
		name += "-quick"
	}

	// PGO makes Go recompile every package. That is only worthwhile for the full suite's plain build, which stands in
	// for the released binary.
	profile := "-pgo=off"
	if name == "sigrun" {
		profile = "-pgo=auto"
	}
	return name, append(flags, profile)
}

// openBuildLock opens a lock file in the folder for builds. That is .cache/build, or a temporary folder if the user may
// not write to the tree.
func openBuildLock(root, name string) (lock *os.File, err error) {
	treeID := sha256.Sum256([]byte(root))
	dirs := []string{
		filepath.Join(root, ".cache", "build"),
		filepath.Join(os.TempDir(), fmt.Sprintf("sigrun-build-%d-%x", os.Getuid(), treeID[:8])),
	}
	for _, dir := range dirs {
		_ = os.MkdirAll(dir, 0o755) // if this fails, so does the next step
		lock, err = os.OpenFile(filepath.Join(dir, name+".lock"), os.O_CREATE|os.O_RDWR, 0o644)
		if err == nil {
			break
		}
	}
	return lock, err
}

func exeSuffix() string {
	if runtime.GOOS == "windows" {
		return ".exe"
	}
	return ""
}
