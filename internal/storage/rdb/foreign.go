package rdb

import (
	"encoding/binary"
	"iter"
	"sync"
	"sync/atomic"

	"sigrun/internal/ds/listpack"
)

// This file handles what only the files and DUMP payloads of Redis 7.4 and later contain. Their types 22 to 33 and
// opcodes 242 and 243 mean something else in Valkey.

// The types of Redis 7.4 and later. Redis numbers them from 22. Internally they are renumbered from 150, a range that
// no server writes.
const (
	TypeRedisHashCandidate = 150 + iota // count, then expiry, field, value; 7.4 release candidates
	TypeRedisPackCandidate              // listpack of field, value, expiry; 7.4 release candidates
	TypeRedisHash                       // earliest expiry, count, then expiry counted from that, field, value
	TypeRedisPack                       // earliest expiry, listpack of field, value, expiry
	TypeRedisStream4                    // stream with idempotent producers; Redis 8.6
	TypeRedisStream5                    // with pending entries that no consumer owns; Redis 8.8
	TypeRedisArray                      // Redis 8.8; see Array
	TypeRedisTemplatePack               // template, listpack of a number and values; Redis 8.10, in payloads
	TypeRedisPackRef                    // listpack of a template's number and values; Redis 8.10, in files
	TypeRedisTemplateArray              // template, values; Redis 8.10, in payloads
	TypeRedisArrayRef                   // a template's number, values; Redis 8.10, in files
	typeRedisLimiter                    // rate limiter in some 8.8 release candidates; refused

	firstRedisType = TypeRedisHashCandidate
	lastRedisType  = typeRedisLimiter
)

// TypeOf is the type that a byte stands for in a file or payload of the given
// version; ok is false if it stands for none that this package knows.
func TypeOf(code byte, version int) (typ byte, ok bool) {
	if !foreign(version) || code < FirstOwnType {
		tooNew := code == TypePathHash && !PathHash.FitsIn(version)
		return code, code < firstRedisType && KnownType(code) && !tooNew
	}
	if code > FirstOwnType+lastRedisType-firstRedisType {
		return code, false
	}
	typ = code - FirstOwnType + firstRedisType
	tooNew := typ == TypeRedisArray && !Array.FitsIn(version)
	return typ, KnownType(typ) && !tooNew
}

// Redis opcodes whose numbers have a different meaning, or none, in Valkey's files.
const (
	OpRAMUse       = 107 // when a key was used last; Redis Enterprise
	OpSlotNumber   = 121 // the slot of the keys that follow; Redis Enterprise
	OpHashTemplate = 242 // names of fields that hashes refer to; Redis 8.10
	OpKeyMeta      = 243 // module metadata for the next key; Redis 8.6
)

// unsupportedTypes lists the Redis types and opcodes that are known but unsupported. The first matching row applies.
var unsupportedTypes = []struct {
	code  byte
	since int // the first RDB version in which code has this meaning
	name  string
}{
	{33, firstRoaring, "a Redis 8.12 Roaring bitmap"},
	{33, firstForeign, "a Redis rate limiter"},
	{34, firstRoaring, "a Redis 8.12 set with members that expire"},
	{35, firstRoaring, "a Redis 8.12 set with members that expire"},
	{36, firstRoaring, "a Redis rate limiter"},
	{241, firstRoaring, "a key that Redis 8.12 shields from eviction with BLESS"},
}

// unsupportedType describes the unsupported Redis type or opcode that code stands for in a file of this version, if
// any.
func (v FileVersion) unsupportedType(code byte) (name string, ok bool) {
	for _, s := range unsupportedTypes {
		if s.code == code && v.Version >= s.since && v.Foreign() {
			return s.name, true
		}
	}
	return "", false
}

// Notes is a set of flags for the anomalies that were corrected while reading values. Load logs each kind once.
type Notes uint32

// The anomalies that loading corrects.
const (
	// NoteStreamLength says that a stream's stored length differed from its number of entries. Redis once miscounted,
	// and later versions kept the wrong number.
	NoteStreamLength Notes = 1 << iota
	// NoteStreamOrder says that a stream's groups or consumers were not sorted by name.
	NoteStreamOrder
)

// noteTexts is what is logged of each note, from the lowest bit up.
var noteTexts = [...]string{
	"The stored length of some streams was wrong. Their entries were counted instead.",
	"The groups or consumers of some streams were out of order. They have been sorted.",
}

// fileState is what the Readers of one file share. Safe for concurrent use.
type fileState struct {
	hasHeader bool // set before the file is shared
	version   int  // from the header
	notes     atomic.Uint32
	mu        sync.RWMutex
	templates map[uint64]Fields
}

// state returns the per-file state of r, and creates it if needed.
func (r *Reader) state() *fileState {
	if r.file == nil {
		r.file = new(fileState)
	}
	return r.file
}

// SameFile makes r share the hash templates and the Notes of another Reader of the same file.
func (r *Reader) SameFile(of *Reader) { r.file = of.state() }

// InFile reports whether r reads a file, as opposed to a payload.
func (r *Reader) InFile() bool { return r.file != nil && r.file.hasHeader }

// Note records that an anomaly was corrected, so that Load can log it.
func (r *Reader) Note(n Notes) { r.state().notes.Or(uint32(n)) }

// Fields are the names of the fields of a hash, in order.
type Fields struct {
	n      int
	packed []byte // length-prefixed names, so that many short ones take no more than in the file
}

// Len is how many names there are.
func (f Fields) Len() int { return f.n }

// All iterates over the names. The slices alias f.
func (f Fields) All() iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for p := f.packed; len(p) > 0; {
			n, head := binary.Uvarint(p)
			end := head + int(n)
			if !yield(p[head:end:end]) {
				return
			}
			p = p[end:]
		}
	}
}

func (f *Fields) add(name []byte) {
	f.n++
	f.packed = append(binary.AppendUvarint(f.packed, uint64(len(name))), name...)
}

// Template returns the names of the fields of hashes that refer to number id.
func (r *Reader) Template(id uint64) (Fields, error) {
	s := r.state()
	s.mu.RLock()
	defer s.mu.RUnlock()
	fields, ok := s.templates[id]
	if !ok {
		return Fields{}, r.Corruptf("Invalid hash template ID %d", id)
	}
	return fields, nil
}

// ReadTemplate reads the record of a template: a number, and the names of the
// fields of all hashes that refer to it.
func (r *Reader) ReadTemplate() error {
	id, err := r.Len()
	if err != nil {
		return err
	}
	fields, err := r.rawFields()
	if err != nil {
		return err
	}
	s := r.state()
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, there := s.templates[id]; there {
		return r.Corruptf("Duplicate hash template ID %d", id)
	}
	if s.templates == nil {
		s.templates = map[uint64]Fields{}
	}
	s.templates[id] = fields
	return nil
}

// The encodings of the field names in a hash that carries its template inline.
const (
	fieldsPacked = 0 // a listpack
	fieldsRaw    = 1 // a count and strings
)

// FieldNames reads the names of fields in front of a hash's values.
func (r *Reader) FieldNames() (Fields, error) {
	form, err := r.Len()
	switch {
	case err != nil:
		return Fields{}, err
	case form == fieldsPacked:
		return r.packedFields()
	case form == fieldsRaw:
		return r.rawFields()
	}
	return Fields{}, r.Corruptf("Unknown field encoding %d in a hash template", form)
}

func (r *Reader) rawFields() (f Fields, err error) {
	n, err := r.Len()
	for ; n > 0 && err == nil; n-- {
		var name []byte
		if name, err = r.String(); err == nil {
			f.add(name)
		}
	}
	return f, r.checkFields(f, err)
}

func (r *Reader) packedFields() (f Fields, err error) {
	lp, err := r.String()
	if err == nil && !listpack.Valid(lp, true) {
		err = r.Corruptf("Hash template listpack integrity check failed.")
	}
	if err != nil {
		return f, err
	}
	for text := range texts(lp, new([]byte)) {
		f.add(text)
	}
	return f, r.checkFields(f, nil)
}

func (r *Reader) checkFields(f Fields, err error) error {
	if err == nil && f.n == 0 {
		return r.Corruptf("Hash template with zero fields")
	}
	return err
}

func skipTemplate(r *Reader) error {
	_, err := r.FieldNames()
	return err
}

func skipTemplateArray(r *Reader) error {
	fields, err := r.FieldNames()
	if err != nil {
		return err
	}
	return r.times(uint64(fields.Len()), skipString)
}

func skipArrayRef(r *Reader) error {
	fields, err := r.templateRef()
	if err != nil {
		return err
	}
	return r.times(uint64(fields.Len()), skipString)
}

// SkipKeyMeta skips what follows OpKeyMeta: the metadata that modules have attached to the next key. It returns the
// number of items. Unless force is set, an item that is not marked as optional is an error of kind Refused.
func (r *Reader) SkipKeyMeta(force bool) (skipped int64, err error) {
	err = r.counted(func(r *Reader) error {
		class, err := r.Uint32() // 24 bits of name, 5 of version and 3 of flags
		if err != nil {
			return err
		}
		if optional := class&1 != 0; !optional && !force {
			name := moduleName(uint64(class>>8), 4)
			return r.Refusef("RDB load key metadata failed: Class '%s' not registered or missing rdb_load().", name)
		}
		skipped++
		return SkipModuleParts(r)
	})
	return skipped, err
}

func (l *loader) hashTemplate() error {
	if l.file.Version < firstTemplates {
		return l.refuseType(OpHashTemplate)
	}
	return l.r.ReadTemplate()
}

// keyMeta skips the module metadata of the next key, if it is optional or SkipModules is set.
func (l *loader) keyMeta() error {
	if l.file.Version < firstKeyMeta {
		return l.refuseType(OpKeyMeta)
	}
	n, err := l.r.SkipKeyMeta(l.o.SkipModules)
	l.stats.ModuleData += n
	return err
}
