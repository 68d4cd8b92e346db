// Package version owns the names and versions that the server reports. Clients and
// tools reject servers that they don't recognize, so Sigrun reports the Valkey version
// whose behaviour it matches.
package version

const (
	// Server is the name of what Sigrun behaves like.
	Server = "valkey"
	// Valkey is the version of Valkey that Sigrun behaves like.
	Valkey = "9.1.2"
	// Redis is the last version of Redis with which that Valkey is compatible.
	Redis = "7.2.4"
	// Sigrun is Sigrun's own version.
	Sigrun = "0.1.0"
)

// Of returns the name and version to report to clients. asRedis is the setting
// extended-redis-compatibility.
func Of(asRedis bool) (name, version string) {
	if asRedis {
		return "redis", Redis
	}
	return Server, Valkey
}
