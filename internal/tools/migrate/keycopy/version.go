package keycopy

import (
	"cmp"
	"fmt"

	"sigrun/internal/net/client"
	"sigrun/internal/storage/rdb"
)

// dumpVersions has the RDB version that servers read from a release on. The first row that applies wins.
var dumpVersions = []struct {
	field        string // of INFO
	major, minor int
	rdb          int
}{
	{"sigrun_version", 0, 0, rdb.Version},
	{"valkey_version", 9, 2, rdb.VersionValkey92},
	{"valkey_version", 9, 0, rdb.Version},
	{"redis_version", 8, 8, rdb.VersionRedis88},
	{"redis_version", 8, 6, rdb.VersionRedis86},
	{"redis_version", 7, 4, rdb.VersionRedis74},
	{"redis_version", 7, 2, rdb.VersionRedis72}, // also what older Valkeys say
	{"redis_version", 7, 0, rdb.VersionRedis70},
}

// DumpVersion returns the newest RDB version that the server with that INFO reads, among those that Sigrun writes.
func DumpVersion(info client.Info) int {
	for _, v := range dumpVersions {
		var major, minor int
		_, err := fmt.Sscanf(info[v.field], "%d.%d", &major, &minor)
		if err == nil && cmp.Or(major-v.major, minor-v.minor) >= 0 {
			return v.rdb
		}
	}
	return rdb.VersionRedis5
}
