package main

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
	peer = iota
	ours
)

var contenderNames = [2]string{peer: "peer", ours: "ours"}

// contenders are the two kinds of server that are compared.
type contenders struct {
	kinds    [2]harness.Kind
	versions map[string]string // for the report
}

// findContenders builds or installs the servers, unless the options name them.
func findContenders(o options, root string) (c contenders, err error) {
	c.versions = map[string]string{"go": runtime.Version(), "ours": o.ours}
	if o.ours == "" {
		if o.ours, err = buildOurs(root); err != nil {
			return c, err
		}
		c.versions["ours"] = cmp.Or(describeCommit(root), o.ours)
	}
	if o.peer == "" {
		if o.peer, err = installPeer(root); err != nil {
			return c, err
		}
	}
	c.kinds[ours] = newKind(contenderNames[ours], o.ours, "server")
	c.kinds[peer] = newKind(contenderNames[peer], o.peer)
	err = c.describePeer()
	return c, err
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
	version, err := versionOf(c.kinds[peer])
	if err != nil {
		return err
	}
	c.versions["peer"] = version
	if !strings.Contains(version, "malloc=libc") {
		c.versions[allocator] = "its own"
		return nil
	}
	for _, pattern := range jemallocPlaces {
		if found, err := filepath.Glob(pattern); err == nil && len(found) > 0 {
			c.kinds[peer].Env = []string{"LD_PRELOAD=" + found[0]}
			c.versions[allocator] = "jemalloc, preloaded from " + found[0]
			return nil
		}
	}
	c.versions[allocator] = "libc's: slower and larger than as shipped; install libjemalloc2 for fair figures"
	return nil
}

func versionOf(k harness.Kind) (string, error) {
	out, err := exec.Command(binaryOf(k), "--version").Output()
	if err != nil {
		return "", fmt.Errorf("%s --version: %w", binaryOf(k), err)
	}
	return strings.TrimSpace(string(out)), nil
}
