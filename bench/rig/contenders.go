package rig

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// The order of everything that exists once per contender.
const (
	Peer = iota
	Ours
)

// ContenderNames are the names in errors and in the JSON file.
var ContenderNames = [2]string{Peer: "peer", Ours: "ours"}

// contenders are the two kinds of server that are compared.
type contenders struct {
	Kinds    [2]harness.Kind
	Versions map[string]string // for the report
}

// findContenders builds or installs the servers, unless the options name them.
func findContenders(o Options, root string) (c contenders, err error) {
	c.Versions = map[string]string{"go": runtime.Version(), "ours": o.Ours}
	if o.Ours == "" {
		if o.Ours, err = buildOurs(root); err != nil {
			return c, err
		}
		c.Versions["ours"] = cmp.Or(describeCommit(root), o.Ours)
	}
	if o.Peer == "" {
		if o.Peer, err = installPeer(root); err != nil {
			return c, err
		}
	}
	c.Kinds[Ours] = NewKind(ContenderNames[Ours], fromAnywhere(o.Ours), "server")
	c.Kinds[Peer] = NewKind(ContenderNames[Peer], fromAnywhere(o.Peer))
	err = c.describePeer()
	return c, err
}

// PreviousBuild returns the server that -previous names. Without it the cell ends.
func (o Options) PreviousBuild() harness.Kind {
	if o.Previous == "" {
		NotRun("-previous names no earlier build")
	}
	return NewKind("previous", fromAnywhere(o.Previous), "server")
}

// fromAnywhere returns a name of a program that also works in a server's own folder.
func fromAnywhere(program string) string {
	isInPath := filepath.Base(program) == program
	if isInPath {
		return program
	}
	return Checked(filepath.Abs(program))
}

func buildOurs(root string) (path string, err error) {
	path = filepath.Join(root, ".cache", "bench", "sigrun")
	build := exec.Command("go", "build", "-trimpath", "-o", path, "./cmd/sigrun")
	build.Dir = root
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("building sigrun: %w\n%s", err, out)
	}
	return path, nil
}

// installPeer returns the server that test/peers installs, or the one that SIGRUN_PEER names.
func installPeer(root string) (path string, err error) {
	if out, err := exec.Command(filepath.Join(root, "test", "peers", "install")).CombinedOutput(); err != nil {
		return "", fmt.Errorf("installing the peer: %w\n%s", err, out)
	}
	return testkit.FindPeer()
}

// describeCommit returns "" outside a repository.
func describeCommit(root string) string {
	describe := exec.Command("git", "describe", "--always", "--dirty", "--abbrev=12")
	describe.Dir = root
	out, err := describe.Output()
	if err != nil {
		return ""
	}
	return "commit " + strings.TrimSpace(string(out))
}

// jemallocPlaces are where distributions put the allocator that Valkey's own packages are built with.
var jemallocPlaces = []string{
	"/usr/lib/*/libjemalloc.so.2", "/usr/lib/libjemalloc.so.2", "/usr/lib64/libjemalloc.so.2",
	"/usr/local/lib/libjemalloc.so.2", "/opt/homebrew/lib/libjemalloc.so.2",
}

// describePeer asks the peer for its version, and gives it jemalloc if it was built on libc's allocator.
func (c *contenders) describePeer() error {
	const allocator = "peer's allocator"
	version, err := VersionOf(c.Kinds[Peer])
	if err != nil {
		return err
	}
	c.Versions["peer"] = version
	if !strings.Contains(version, "malloc=libc") {
		c.Versions[allocator] = "its own"
		return nil
	}
	for _, pattern := range jemallocPlaces {
		if found, err := filepath.Glob(pattern); err == nil && len(found) > 0 {
			c.Kinds[Peer].Env = []string{"LD_PRELOAD=" + found[0]}
			c.Versions[allocator] = "jemalloc, preloaded from " + found[0]
			return nil
		}
	}
	c.Versions[allocator] = "libc's: slower and larger than as shipped; install libjemalloc2 for fair figures"
	return nil
}

// VersionOf returns what a server prints for --version.
func VersionOf(k harness.Kind) (string, error) {
	out, err := exec.Command(BinaryOf(k), "--version").Output()
	if err != nil {
		return "", fmt.Errorf("%s --version: %w", BinaryOf(k), err)
	}
	return strings.TrimSpace(string(out)), nil
}
