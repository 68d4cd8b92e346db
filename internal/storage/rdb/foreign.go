package rdb

import (
	"encoding/binary"
	"iter"
	"sync"
	"sync/atomic"

	"sigrun/internal/ds/listpack"
)

// What only files and payloads of Redis 7.4 and later hold. Their types 22 to 33
// and opcodes 242 and 243 are other ones in those of Valkey.

// Types of Redis 7.4 and later. In its files and payloads they are 22 and those
// that follow; everywhere else in this program they go by numbers that nobody
// writes.
const (
	TypeRedisHashCandidate = 150 + iota // count, then expiry, field, value; of the candidates for 7.4
	TypeRedisPackCandidate              // listpack of field, value, expiry; of the candidates for 7.4
	TypeRedisHash                       // earliest expiry, count, then expiry counted from that, field, value
	TypeRedisPack                       // earliest expiry, listpack of field, value, expiry
	TypeRedisStream4                    // with what producers have sent; Redis 8.6
	TypeRedisStream5                    // with pending entries that no consumer owns; Redis 8.8
	TypeRedisArray                      // Redis 8.8; see Array
	TypeRedisTemplatePack               // template, listpack of a number and values; Redis 8.10, in payloads
	TypeRedisPackRef                    // listpack of a template's number and values; Redis 8.10, in files
	TypeRedisTemplateArray              // template, values; Redis 8.10, in payloads
	TypeRedisArrayRef                   // a template's number, values; Redis 8.10, in files
	typeRedisLimiter                    // of some builds of the candidates for Redis 8.8; refused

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

// Opcodes of Redis that are other ones in files of Valkey.
const (
	OpRAMUse       = 107 // when a key was used last; Redis Enterprise
	OpSlotNumber   = 121 // the slot of the keys that follow; Redis Enterprise
	OpHashTemplate = 242 // names of fields that hashes refer to; Redis 8.10
	OpKeyMeta      = 243 // what modules have noted of the next key; Redis 8.6
)

// strangers are the types and opcodes of Redis that are known, and refused. The first row that fits counts.
var strangers = []struct {
	code  byte
	since int // the version
	name  string
}{
	{33, firstRoaring, "a Redis 8.12 Roaring bitmap"},
	{33, firstForeign, "a Redis rate limiter"},
	{34, firstRoaring, "a Redis 8.12 set with members that expire"},
	{35, firstRoaring, "a Redis 8.12 set with members that expire"},
	{36, firstRoaring, "a Redis rate limiter"},
	{241, firstRoaring, "a key that Redis 8.12 shields from eviction with BLESS"},
}

// stranger names what code stands for in a file of this version, if that is a
// type which this server has nothing for.
func (v FileVersion) stranger(code byte) (name string, ok bool) {
	for _, s := range strangers {
		if s.code == code && v.Version >= s.since && v.Foreign() {
			return s.name, true
		}
	}
	return "", false
}

// Notes are what was dropped while reading values, because there is no room for
// it here.
type Notes uint32

// What a file may hold that is dropped.
const (
	// NoteStreamLength: a stored length of a stream that is not the number of its entries.
	// Redis once miscounted, and later versions carried the number on.
	NoteStreamLength Notes = 1 << iota
	// NoteStreamOrder: the order of groups or consumers, which was not that of their names.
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
	notes     atomic.Uint32
	mu        sync.RWMutex
	templates map[uint64]Fields
}

// state returns what r knows of its file, for changing it.
func (r *Reader) state() *fileState {
	if r.file == nil {
		r.file = new(fileState)
	}
	return r.file
}

// SameFile makes r read values of the file that of reads: with its templates of
// hashes, and what is noted of either is noted of both.
func (r *Reader) SameFile(of *Reader) { r.file = of.state() }

// InFile reports whether r reads a file, as opposed to a payload.
func (r *Reader) InFile() bool { return r.file != nil && r.file.hasHeader }

// Note remembers that something was dropped.
func (r *Reader) Note(n Notes) { r.state().notes.Or(uint32(n)) }

// Fields are the names of the fields of a hash, in order.
type Fields struct {
	n      int
	packed []byte // each behind its length, so that many short ones take no more than in the file
}

// Len is how many names there are.
func (f Fields) Len() int { return f.n }

// All goes through the names, which are views.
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

// How the names of fields stand in a value that refers to no template.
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
	id, err := r.Len()
	if err != nil {
		return err
	}
	fields, err := r.Template(id)
	if err != nil {
		return err
	}
	return r.times(uint64(fields.Len()), skipString)
}

// SkipKeyMeta reads over what follows OpKeyMeta: the pieces of metadata that modules have put on the next key. It
// returns their number. Unless force is set, a piece that its module does not let others ignore is Refused.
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

// keyMeta reads over the metadata of the next key, if their modules let that be.
func (l *loader) keyMeta() error {
	if l.file.Version < firstKeyMeta {
		return l.refuseType(OpKeyMeta)
	}
	n, err := l.r.SkipKeyMeta(l.o.SkipModules)
	l.stats.ModuleData += n
	return err
}
