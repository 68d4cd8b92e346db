package testkit

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// Tool returns the path of valkey-cli or valkey-benchmark. If `make peers` could not install it,
// the test is listed as not run, or fails in CI.
func Tool(t testing.TB, name string) string {
	t.Helper()
	return installed(t, name, "valkey-tools/bin/"+name)
}

// SeaweedFS returns the path of its program, on the same terms as Tool.
func SeaweedFS(t testing.TB) string {
	t.Helper()
	return installed(t, "SeaweedFS", "seaweedfs/bin/weed")
}

// installed returns the full path of a program below .cache.
func installed(t testing.TB, name, path string) string {
	t.Helper()
	Long(t, "it needs "+name)
	binary := filepath.Join(Root(t), ".cache", path)
	if _, err := os.Stat(binary); err != nil {
		err = fmt.Errorf("`make peers` has not installed %s: %w", name, err)
		if os.Getenv("CI") == "true" {
			t.Fatal(err)
		}
		NotRun(t, err)
	}
	return binary
}
