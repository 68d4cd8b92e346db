package acl

import (
	"bytes"
	"slices"
)

// Readable is the keys that a user could read at one moment, whatever the command. It never changes, so any goroutine
// may use it without a lock.
type Readable struct {
	selectors []*selector // immutable, because an Edit works on copies
}

// Readable returns the keys that u may read now.
func (u *User) Readable() *Readable { return &Readable{u.effective} }

// All reports whether r has every key of every database.
func (r *Readable) All() bool {
	return slices.ContainsFunc(r.selectors, func(s *selector) bool { return s.allDBs && s.readsAll() })
}

// Has reports whether r has a key of database db.
func (r *Readable) Has(db int, key []byte) bool {
	return slices.ContainsFunc(r.selectors, func(s *selector) bool {
		return (s.allDBs || s.permitsDB(db)) && s.permitsKey(key, reads)
	})
}

// Includes reports whether r is sure to have all keys of other. It compares patterns only by their text.
func (r *Readable) Includes(other *Readable) bool {
	for _, part := range other.selectors {
		includesPart := func(s *selector) bool { return s.hasDatabasesOf(part) && s.readsKeysOf(part) }
		if !slices.ContainsFunc(r.selectors, includesPart) {
			return false
		}
	}
	return true
}

func (s *selector) hasDatabasesOf(other *selector) bool {
	if s.allDBs || other.allDBs {
		return s.allDBs
	}
	return !slices.ContainsFunc(other.dbs, func(db int32) bool { return !s.permitsDB(int(db)) })
}

func (s *selector) readsKeysOf(other *selector) bool {
	if s.readsAll() || other.readsAll() {
		return s.readsAll()
	}
	for _, wanted := range other.keys {
		isSame := func(k keyPattern) bool { return k.access&reads != 0 && bytes.Equal(k.text, wanted.text) }
		if wanted.access&reads != 0 && !slices.ContainsFunc(s.keys, isSame) {
			return false
		}
	}
	return true
}
