// Package version owns the names and versions that the server reports. Clients and
// tools reject servers that they don't recognize, so Sigrun reports the Valkey version
// whose behaviour it matches.
package version

import (
	"runtime/debug"
	"strconv"
	"strings"
)

const (
	// Server is the server name that Sigrun reports.
	Server = "valkey"
	// Valkey is the version of Valkey that Sigrun behaves like.
	Valkey = "9.1.2"
	// Redis is the last version of Redis with which that Valkey is compatible, and the default of redis-version.
	Redis = "7.2.4"
	// Sigrun is Sigrun's own version.
	Sigrun = "0.1.0"
)

// Commit returns the commit that the program was built from, with "-dirty" if files had changed, or "unknown".
func Commit() string {
	commit, suffix := "unknown", ""
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, setting := range info.Settings {
			switch {
			case setting.Key == "vcs.revision":
				commit = setting.Value
			case setting.Key == "vcs.modified" && setting.Value == "true":
				suffix = "-dirty"
			}
		}
	}
	return commit + suffix
}

// Number returns a version such as 9.1.2 as 0x090102. ok is false unless it consists of three numbers below 256.
func Number(version string) (n int, ok bool) {
	parts := strings.Split(version, ".")
	for _, part := range parts {
		digits, err := strconv.ParseUint(part, 10, 8)
		if err != nil {
			return 0, false
		}
		n = n<<8 | int(digits)
	}
	return n, len(parts) == 3
}

// Releases of Redis that have changed a reply, in the form of Number. A server gives the changed reply if its setting
// redis-version is at least that release.
const (
	Redis80 = 0x080000
	Redis86 = 0x080600
	Redis88 = 0x080800
)

// AtLeast reports whether a version such as 9.1.2 is valid, and not below a release in the form of Number.
func AtLeast(version string, release int) bool {
	n, ok := Number(version)
	return ok && n >= release
}
