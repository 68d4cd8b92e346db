package hash

import (
	"sigrun/internal/base/clock"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/ds/ziplist"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
)

func init() {
	value.RegisterLoader(rdb.TypeHash, loadPairs)
	value.RegisterLoader(rdb.TypeHashFieldExpiry, loadTimed)
	value.RegisterLoader(rdb.TypeRedisHashCandidate, loadRedisCandidate)
	value.RegisterLoader(rdb.TypeRedisHash, loadRedis)
	value.RegisterLoader(rdb.TypeRedisPackCandidate, loadRedisPackCandidate)
	value.RegisterLoader(rdb.TypeRedisPack, loadRedisPack)
	value.RegisterLoader(rdb.TypeRedisTemplatePack, loadCompact(rdb.TypeRedisTemplatePack))
	value.RegisterLoader(rdb.TypeRedisPackRef, loadCompact(rdb.TypeRedisPackRef))
	value.RegisterLoader(rdb.TypeRedisTemplateArray, loadCompact(rdb.TypeRedisTemplateArray))
	value.RegisterLoader(rdb.TypeRedisArrayRef, loadCompact(rdb.TypeRedisArrayRef))
	value.RegisterLoader(rdb.TypeHashListpack, loadPack)
	value.RegisterLoader(rdb.TypeHashZiplist, loadZiplist)
	value.RegisterLoader(rdb.TypeHashZipmap, loadZipmap)
}

// loadPairs reads a hash stored as a count followed by field-value pairs.
func loadPairs(r *rdb.Reader, b value.Builder) error {
	return load(r, b, &loadedField{read: (*loadedField).pair})
}

// loadTimed reads a hash in which each value is followed by the expiry of its
// field. Fields that have expired already are left out.
func loadTimed(r *rdb.Reader, b value.Builder) error {
	return load(r, b, &loadedField{read: (*loadedField).triple, timed: true})
}

// maxPreallocated caps the fields preallocated for a count read from a file, which may be corrupt.
const maxPreallocated = 1 << 16

func load(r *rdb.Reader, b value.Builder, f *loadedField) error {
	n, err := r.Len()
	switch {
	case err != nil:
		return err
	case n == 0:
		return rdb.ErrEmptyKey
	}
	h, reserved := New(b.Heap()), int(min(n, maxPreallocated))
	if f.timed || n > uint64(b.Limits().HashEntries) {
		h.convert()
		h.table().Dict().Reserve(h.Heap, reserved)
	}
	for ; n > 0 && err == nil; n-- {
		if err = f.read(f, r); err == nil {
			err = f.set(r, b, &h)
		}
	}
	if !h.packed() {
		h.table().Dict().Fit(h.Heap, reserved) // most fields may have expired
	}
	return handOver(b, &h, err)
}

// handOver gives b the hash that was loaded, unless that failed or left nothing.
func handOver(b value.Builder, h *Hash, err error) error {
	if err == nil && h.Len() == 0 {
		err = rdb.ErrExpiredFields
	}
	if err != nil {
		h.Free()
		return err
	}
	b.Value(h.Kind, h.Word)
	return nil
}

// loadedField is the field that is being loaded. Its buffers are reused for the next field.
type loadedField struct {
	read  func(f *loadedField, r *rdb.Reader) error // reads the next field
	timed bool                                      // fields may have an expiry
	// least is the base of the relative expiries in Redis's formats, in Unix milliseconds.
	least  int64
	name   []byte
	value  []byte // in room, unless it is long
	room   []byte
	expiry clock.UnixMilli
}

// pair reads a field and its value.
func (f *loadedField) pair(r *rdb.Reader) (err error) {
	f.expiry = NoExpiry
	if f.name, err = r.AppendString(f.name[:0]); err == nil {
		f.value, err = r.KeptString(&f.room)
	}
	return err
}

// triple reads a field, its value and its expiry.
func (f *loadedField) triple(r *rdb.Reader) (err error) {
	if err = f.pair(r); err != nil {
		return err
	}
	ms, err := r.Millis()
	f.expiry = clock.UnixMilli(ms)
	if err == nil && f.expiry < NoExpiry {
		err = r.Corruptf("Invalid expiry of a hash field")
	}
	return err
}

// set puts the field into h unless it has expired.
func (f *loadedField) set(r *rdb.Reader, b value.Builder, h *Hash) error {
	if f.expiry >= 0 && f.expiry < b.Deadline() {
		return nil
	}
	if h.Set(b.Limits(), f.name, f.value, f.expiry) != Added {
		return r.Corruptf("Duplicate hash fields detected")
	}
	return nil
}

func loadPack(r *rdb.Reader, b value.Builder) error {
	p, err := r.Listpack()
	if err != nil {
		return err
	}
	if !listpack.Valid(p, true) {
		return r.Corruptf("Hash listpack integrity check failed.")
	}
	return give(r, b, p, "Hash listpack integrity check failed.")
}

func loadZiplist(r *rdb.Reader, b value.Builder) error {
	p, err := r.String()
	if err != nil {
		return err
	}
	lp, ok := ziplist.ToListpack(p)
	if !ok {
		return r.Corruptf("Hash ziplist integrity check failed.")
	}
	return give(r, b, lp, "Hash ziplist integrity check failed.")
}

func loadZipmap(r *rdb.Reader, b value.Builder) error {
	p, err := r.String()
	if err != nil {
		return err
	}
	lp, longest := listpack.New(), 0
	sound := eachOfZipmap(p, func(b []byte) {
		lp = listpack.Append(lp, b)
		longest = max(longest, len(b))
	})
	if !sound || listpack.Len(lp) == 0 {
		return r.Corruptf("Zipmap integrity check failed.")
	}
	if longest > b.Limits().HashValue {
		b = largeBuilder{b}
	}
	return give(r, b, lp, "Hash zipmap with dup elements, or big length")
}

// largeBuilder wraps a Builder to force the table encoding.
type largeBuilder struct{ value.Builder }

// Limits implements value.Builder.
func (b largeBuilder) Limits() *value.Limits {
	l := *b.Builder.Limits()
	l.HashEntries = 0
	return &l
}

// give hands b a hash that was loaded as a valid listpack. damage is the error text if a field has
// no value or occurs twice.
func give(r *rdb.Reader, b value.Builder, lp []byte, damage string) error {
	n := listpack.Len(lp)
	switch {
	case n == 0:
		return rdb.ErrEmptyKey
	case n%2 != 0 || listpack.Repeats(lp, 1):
		return r.Corruptf("%s", damage)
	}
	h := Hash{Heap: b.Heap(), Kind: value.KindHashPack, Word: value.PutPack(b.Heap(), 0, lp)}
	if n/2 > b.Limits().HashEntries {
		h.convert()
	}
	b.Value(h.Kind, h.Word)
	return nil
}
