package keyspace

import "sigrun/internal/storage/value"

// Eraser deletes the keys of hash slots, a few at a time. The zero value is ready.
type Eraser struct {
	cursor uint64 // resuming here skips the emptied buckets of a large slot
	keys   parts
}

// eraseKeys is about how many keys one call of Erase deletes.
const eraseKeys = 64

// Erase deletes some keys of a slot, expired or not. It returns their database and their names,
// which are valid until the next call. There are none if the slot is empty in all databases.
// t has locked the slot's shard.
func (e *Eraser) Erase(t *Txn, slot int) (db int, keys [][]byte) {
	defer func(db int, timeless bool) { t.db, t.Timeless = db, timeless }(t.db, t.Timeless)
	hs := t.HashSlots()
	for t.db, t.Timeless = 0, true; hs.Len(slot) == 0; {
		t.db++
		if t.db == int(t.ks.slots.count.Load()) {
			return 0, nil
		}
	}
	for e.keys.bytes, e.keys.ends = e.keys.bytes[:0], e.keys.ends[:0]; len(e.keys.ends) == 0; {
		e.cursor = hs.Scan(slot, e.cursor, eraseKeys, func(o value.Object) { e.keys.add(o.Rec.Key()) })
	}
	keys = e.keys.list()
	for _, key := range keys {
		t.Delete(KeyOf(key))
	}
	return t.DB(), keys
}
