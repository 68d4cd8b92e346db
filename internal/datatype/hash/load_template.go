package hash

import (
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
)

// loadCompact returns the loader for one type of the compact hashes of Redis 8.10. They become ordinary hashes.
func loadCompact(typ byte) func(*rdb.Reader, value.Builder) error {
	return func(r *rdb.Reader, b value.Builder) error {
		fields, next, err := r.CompactHash(typ)
		if err != nil {
			return err
		}
		return fromFields(r, b, fields, next)
	}
}

// fromFields builds a hash from fields and their values, and passes it to b.
func fromFields(r *rdb.Reader, b value.Builder, fields rdb.Fields, next rdb.NextValue) (err error) {
	h := New(b.Heap())
	if fields.Len() > b.Limits().HashEntries {
		h.convert()
	}
	f := loadedField{expiry: NoExpiry}
	for f.name = range fields.All() {
		if f.value, err = next(f.value[:0]); err == nil {
			err = f.set(r, b, &h)
		}
		if err != nil {
			break
		}
	}
	return handOver(b, &h, err)
}
