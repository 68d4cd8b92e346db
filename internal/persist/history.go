package persist

import (
	"strings"
	"sync"
	"sync/atomic"

	"sigrun/internal/base/num"
	"sigrun/internal/base/rng"
	"sigrun/internal/storage/aof"
	"sigrun/internal/storage/feed"
	"sigrun/internal/storage/rdb"
)

// Position is a state of the data in a replication history: its ID, the number of bytes of
// its stream that have been applied, and the database that the stream has selected.
type Position = aof.Position

// idLen is the number of hexadecimal digits in a replication ID.
const idLen = 40

// runDigits is the number of hexadecimal digits with which a lineage names a run.
const runDigits = 12

// history knows the replication position and the lineage of the data. It is ready for use when zero,
// and safe for concurrent use.
type history struct {
	imports SlotImports // slot imports that are in progress
	// dropsEmptyJSON is the rdb.Header.DropsEmptyJSON flag of the last snapshot loaded. The commands that Sigrun
	// propagates do not depend on the flag, so it may stay set after a promotion.
	dropsEmptyJSON atomic.Bool

	mu       sync.Mutex
	id       string // replication ID; empty if there is no history
	shift    int64  // replication offset minus feed offset
	restored Position

	inherited rdb.Lineage // that of the files which were loaded
	run       string      // stands for this process in a lineage
	saved     int64       // the changes of this run that Options.Dirty no longer counts
}

// inherit notes the lineage of data that has been loaded.
func (h *history) inherit(l rdb.Lineage) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.inherited, h.run = l, ""
}

func (h *history) noteSaved(changes int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.saved += changes
}

// lineage returns that of the data. unsaved is the number of changes since the last save.
func (h *history) lineage(unsaved int64) rdb.Lineage {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.run == "" {
		h.run = rng.Hex(runDigits)
	}
	return h.inherited.With(h.run, h.saved+unsaved)
}

func (h *history) set(id string, shift int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.id, h.shift = id, shift
}

// firstDroppingRedis is the first major version of Redis that deletes emptied JSON documents.
const firstDroppingRedis = 8

// noteWriter updates dropsEmptyJSON from an AUX field that identifies the server that wrote the snapshot.
func (h *history) noteWriter(name, value string) {
	switch name {
	case "redis-ver":
		text, _, _ := strings.Cut(value, ".")
		major, _ := num.ParseInt([]byte(text))
		h.dropsEmptyJSON.Store(major >= firstDroppingRedis)
	case "valkey-ver":
		h.dropsEmptyJSON.Store(false)
	case rdb.AuxDropsEmptyJSON:
		h.dropsEmptyJSON.Store(true)
	}
}

// active reports whether there is a replication ID. If so, other servers may rely on the data matching the replication
// offset.
func (h *history) active() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.id != ""
}

// at converts a feed position to a replication position. The ID is empty if there is no history.
func (h *history) at(pos feed.Pos) Position {
	h.mu.Lock()
	defer h.mu.Unlock()
	if pos.DB < 0 {
		// If the feed has not advanced since startup, the stream is still in the database that the loaded file names.
		// Otherwise a SELECT comes next, and any database will do.
		pos.DB = h.restored.DB
	}
	return Position{ID: h.id, Offset: int64(pos.Offset) + h.shift, DB: pos.DB}
}

// restore records the replication position found in the file loaded at startup. It ignores a position that is malformed
// or whose database is out of range.
func (h *history) restore(p Position, databases int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	validID := len(p.ID) == idLen && strings.Trim(p.ID, "0123456789abcdefABCDEF") == ""
	if validID && p.Offset >= 0 && p.DB >= 0 && p.DB < databases {
		h.restored = p
	}
}

// atStart returns the replication position loaded at startup, and whether there was a valid one.
func (h *history) atStart() (Position, bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.restored, h.restored.ID != ""
}
