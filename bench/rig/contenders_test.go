package rig

import (
	"runtime/debug"
	"testing"

	"sigrun/internal/testkit"
)

// The settings are as `go version -m` prints them.
func TestReportNamesTheBuild(t *testing.T) {
	const commit = "build\tvcs.revision=0123456789abcdef0123456789abcdef01234567\n"
	for settings, want := range map[string]string{
		commit + "build\t-pgo=default.pgo\n": "commit 0123456789ab, go1.27 with the compiler's profile",
		"build\tvcs.modified=true\n":         "commit unknown with changes, go1.27 without the compiler's profile",
		"build\t-tags=invariants\n":          "commit unknown, tags invariants, go1.27 without the compiler's profile",
	} {
		info, err := debug.ParseBuildInfo(settings)
		testkit.NoError(t, err)
		info.GoVersion = "go1.27"
		if got := describeSettings(info); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
