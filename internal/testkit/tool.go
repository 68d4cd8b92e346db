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
	return installed(t, "valkey-tools", name)
}

// installed returns the path of a program in one of the folders that `make peers` fills.
func installed(t testing.TB, folder, name string) string {
	t.Helper()
	binary := filepath.Join(Root(t), ".cache", folder, "bin", name)
	if _, err := os.Stat(binary); err != nil {
		err = fmt.Errorf("`make peers` has not installed %s: %w", folder, err)
		if os.Getenv("CI") == "true" {
			t.Fatal(err)
		}
		NotRun(t, err)
	}
	return binary
}
