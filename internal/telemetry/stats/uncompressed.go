package stats

import "sigrun/internal/sys/offheap"

// docs/internals/decisions.md has the measurements behind these constants.
const (
	// roundingPart adds a sixth to all bytes, because jemalloc rounds a size up by as much as a quarter.
	roundingPart = 6
	// tableEntryBytes is what a key, or an element of a large collection, takes in Sigrun's hash tables.
	tableEntryBytes = 9

	extraPerEntry       = 20 // bytes that the other servers need in addition for each entry of a hash table
	extraPerFlatElement = 38 // the same for an element of a cold or compressed value, which has no table or headers
	extraPerExpiry      = 16 // the same for each key with an expiry
)

// UncompressedBytes estimates what the data would take in Valkey or Redis, which neither compress nor have a tier.
func (h *Host) UncompressedBytes() int64 { return h.plainBytes() + h.entryBytes() }

// plainBytes returns the part that follows from the length of the data.
func (h *Host) plainBytes() int64 {
	m := h.Meter
	codec := &m.ks.Compression.Codec.Stats
	saved := codec.Saved() + codec.DictionaryBytes.Load() // the dictionaries are part of own
	cold, _ := m.ks.Tier.ColdSize()
	bytes := m.Limited() - m.own.Load() + saved + cold
	return bytes + bytes/roundingPart
}

// entryBytes returns the part that follows from the number of keys and elements. It visits all partitions, and takes
// the number of expiries from the last update of h.KeyCounts.
func (h *Host) entryBytes() int64 {
	ks := h.Meter.ks
	_, coldElements := ks.Tier.ColdSize()
	flatElements := coldElements + ks.Compression.TableElements.Load()
	bytes := ks.UsedFor(offheap.Tables)/tableEntryBytes*extraPerEntry + flatElements*extraPerFlatElement
	_, volatile := h.KeyCounts.Sum()
	return bytes + volatile*extraPerExpiry
}
