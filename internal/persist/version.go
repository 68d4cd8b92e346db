package persist

import (
	"sync/atomic"

	"sigrun/internal/config"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/logs"
)

// fileVersion chooses the RDB version of snapshots and AOF bases. With rdb-version auto, that is the version in which
// the data was loaded, so that the server which wrote the data can start on Sigrun's files. While that version cannot
// hold the data, the files have rdb.Version. It is safe for concurrent use.
type fileVersion struct {
	*Options
	loaded   atomic.Int64 // see rdb.LoadStats.KeptVersion; 0 until an RDB has been loaded
	outgrown atomic.Bool  // the data did not fit the loaded version when the last file was begun
}

// keep makes version, as found by a load, the one that rdb-version auto writes. It ignores 0.
func (v *fileVersion) keep(version int) {
	if version == 0 {
		return
	}
	before, _ := v.preferred()
	v.loaded.Store(int64(version))
	if now, _ := v.preferred(); rdb.Number(now) != rdb.Number(before) {
		v.outgrown.Store(false)
		v.Logf(logs.Notice, "The data was loaded in RDB version %d. Saves keep that version while it holds the data.",
			rdb.Number(now))
	}
}

// keepNewer is keep for a second file of the same server. The newer version shows better what that server reads.
func (v *fileVersion) keepNewer(version int) { v.keep(max(version, int(v.loaded.Load()))) }

// preferred returns the version to write, and whether rdb-version is auto. Only then does the version yield to data
// that it cannot hold.
func (v *fileVersion) preferred() (version int, auto bool) {
	if set := v.Config.Int(config.RDBVersion); set != config.RDBVersionAuto {
		return int(set), false
	}
	loaded := int(v.loaded.Load())
	if loaded == 0 || v.Config.InGroup() {
		return rdb.Version, true
	}
	return loaded, true
}

// choose returns the version for a file with the contents c. obstacle names the data that rules out the preferred
// version, or is empty.
func (v *fileVersion) choose(c contents) (version int, obstacle string) {
	version, auto := v.preferred()
	if !auto {
		return version, ""
	}
	if obstacle := c.unsupported(version); obstacle != "" {
		return rdb.Version, obstacle
	}
	if c.importsSlots && version < rdb.VersionValkey90 {
		return rdb.Version, "an unfinished slot import"
	}
	return version, ""
}

// apply sets the version in the header of a file with the contents c. It logs when the data stops fitting the loaded
// version, and when the data fits again.
func (v *fileVersion) apply(h *rdb.Header, c contents) {
	version, obstacle := v.choose(c)
	h.Version = version
	outgrown := obstacle != ""
	switch before := v.outgrown.Swap(outgrown); {
	case outgrown && !before:
		v.Logf(logs.Warning, "The data was loaded in RDB version %d, which can't hold %s. Saving in version %d, "+
			"which Redis and Valkey before 9.0 can't load.", h.KeptVersion, obstacle, version)
	case before && !outgrown:
		v.Logf(logs.Notice, "Saving in RDB version %d from now on.", rdb.Number(version))
	}
}

// PreferredVersion returns the RDB version that rdb-version names. With auto, it is the version in which the data was
// loaded, and a save uses rdb.Version instead if the data needs that.
func (m *Manager) PreferredVersion() (version int, auto bool) { return m.version.preferred() }

// SaveVersion returns the number of the RDB version in which a save would write the databases dbs.
func (m *Manager) SaveVersion(dbs []keyspace.DBCounts) int {
	c := contents{libraries: len(m.Libraries.Sources())}
	for _, db := range dbs {
		c.Timed += int64(db.Timed)
		c.Arrays += db.Arrays
		c.PathHashes += db.PathHashes
	}
	version, _ := m.version.choose(c)
	return rdb.Number(version)
}
