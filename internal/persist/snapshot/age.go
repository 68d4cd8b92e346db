package snapshot

import (
	"sigrun/internal/storage/eviction/adaptive"
	"sigrun/internal/storage/rdb"
)

// An RDB file has no field for the adaptive.Age of a key. But other servers write either an idle time or an LFU
// counter, and read a key with both. So a recent key gets a counter beside its idle time.

// counterBase is the LFU counter of a new key, so an age does no harm to a server that takes it for a counter.
const counterBase = 5

// withAge adds an age to metadata that has an idle time.
func withAge(m rdb.Meta, age adaptive.Age) rdb.Meta {
	if age != adaptive.NotRecent {
		m.LFUFreq = counterBase + int(age)
	}
	return m
}

func ageOf(m rdb.Meta) adaptive.Age {
	if m.LRUIdle == rdb.None || m.LFUFreq < counterBase {
		return adaptive.NotRecent
	}
	return adaptive.Age(m.LFUFreq - counterBase)
}
