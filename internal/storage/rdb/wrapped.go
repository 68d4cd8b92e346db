package rdb

// The RDB version that Sigrun writes has no type bytes for the arrays of Redis 8.8 and the path hashes of Valkey 9.2.
// So they are stored as module values, which every reader of that version can at least skip. Such a value is the type's
// own encoding, with a module type code before each length and each string. One decoder therefore reads both forms, and
// Downgrade only has to drop the codes.

// WrappedType is a type from a newer server, which Sigrun's RDB version stores as a module value.
type WrappedType struct {
	Type byte     // the internal type number; see TypeOf
	ID   ModuleID // the module type that wraps the value

	code byte   // the type byte in versions with native support
	what string // the type's name in an UnsupportedError
}

// The wrapped types.
var (
	// Array is the array type of Redis 8.8. It is encoded as a count, then 0, or 1 and the index of the last insert.
	// Each element follows as its index, its form and its value.
	Array = WrappedType{
		Type: TypeRedisArray, ID: NewModuleID("SigrArray", 0),
		code: TypeRedisArray - firstRedisType + FirstOwnType, what: "arrays",
	}
	// PathHash is the path hash type of Valkey 9.2. It is encoded as a count of paths, and then each path with its
	// count of fields and its field-value pairs.
	PathHash = WrappedType{Type: TypePathHash, ID: NewModuleID("SigrPaths", 0), code: TypePathHash, what: "path hashes"}
)

// The forms of the value of an array's element.
const (
	ArrayString      = 0 // any value may have this form
	ArrayInteger     = 1 // 8 bytes
	ArrayDouble      = 2 // 8 bytes
	ArrayShortString = 3
)

// Read starts reading a value of t in its own encoding. The parts have no codes and no end mark.
func (t WrappedType) Read(r *Reader) *ModuleReader {
	return &ModuleReader{ID: t.ID, r: r, unwrapped: true}
}

// skipWith returns a function that skips a value of t, given one that skips its parts.
func (t WrappedType) skipWith(skip func(m *ModuleReader)) func(*Reader) error {
	return func(r *Reader) error {
		m := t.Read(r)
		skip(m)
		return m.err
	}
}

func skipArray(m *ModuleReader) {
	n := m.Uint()
	if hasCursor := m.Uint() != 0; hasCursor {
		m.Uint()
	}
	for ; n > 0 && m.err == nil; n-- {
		m.Uint()
		switch form := m.Uint(); form {
		case ArrayString, ArrayShortString:
			_ = m.String()
		case ArrayInteger, ArrayDouble:
			m.Bits()
		default:
			m.Corruptf("Unknown form %d of an array element", form)
		}
	}
}

func skipPathHash(m *ModuleReader) {
	n := m.Uint()
	if n == 0 {
		m.EndEmpty()
	}
	for ; n > 0 && m.err == nil; n-- {
		_ = m.String()
		for fields := m.Uint(); fields > 0 && m.err == nil; fields-- {
			_ = m.String()
			_ = m.String()
		}
	}
}

// moduleValue unwraps a wrapped type, and copies the value of a real module. An array stays wrapped for Valkey 9.2.
func (d *downgrader) moduleValue(typ byte) {
	id := ModuleID(d.readLen())
	for _, t := range []WrappedType{Array, PathHash} {
		if id == t.ID && (t.FitsIn(d.version) || d.version < Version) {
			d.unwrap(t)
			return
		}
	}
	d.begin(typ)
	d.buf = AppendLen(d.buf, uint64(id))
	d.moduleParts()
}

// unwrap copies the parts of a value of type t without their codes.
func (d *downgrader) unwrap(t WrappedType) {
	if !t.FitsIn(d.version) {
		d.err = &UnsupportedError{Version: d.version, What: t.what, Key: d.key}
		return
	}
	d.begin(t.code)
	for code := d.readLen(); code != moduleEOF && d.err == nil; code = d.readLen() {
		d.modulePart(code)
	}
}

// FitsIn reports whether a version has a type byte for t.
func (t WrappedType) FitsIn(version int) bool {
	if t.Type == TypePathHash {
		return version >= VersionValkey92
	}
	return foreign(version) && version >= VersionRedis88
}
