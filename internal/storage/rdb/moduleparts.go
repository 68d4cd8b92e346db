package rdb

import (
	"strings"

	"sigrun/internal/ds/listpack"
)

// A module's value, and its auxiliary record, is an id, any number of parts and an end
// mark. Each part is a code followed by an integer, a float or a string.

// ModuleID names a module type and the version of its encoding.
type ModuleID uint64

const moduleVersionBits = 10

// MaxModuleVersion is the highest version that a ModuleID can hold.
const MaxModuleVersion = 1<<moduleVersionBits - 1

// NewModuleID returns the id of a type whose name has nine letters, digits, '-' or '_'.
// The version is 0 to MaxModuleVersion.
func NewModuleID(name string, version int) (id ModuleID) {
	for i := range len(name) {
		id = id<<6 | ModuleID(strings.IndexByte(moduleChars, name[i]))
	}
	return id<<moduleVersionBits | ModuleID(version)
}

// Version is the version of the encoding.
func (id ModuleID) Version() int { return int(id & (1<<moduleVersionBits - 1)) }

// Type is id with version 0.
func (id ModuleID) Type() ModuleID { return id - ModuleID(id.Version()) }

// ModuleWhen says where in a file an auxiliary record stands.
type ModuleWhen uint64

// The places of auxiliary records.
const (
	BeforeKeys ModuleWhen = 1
	AfterKeys  ModuleWhen = 2
)

// ModuleWriter appends the tagged integers, floats and strings of a module value to Buf. It compresses strings unless
// Compressor is nil.
type ModuleWriter struct {
	Buf        []byte
	Compressor *Compressor
}

// BeginModule starts a value of TypeModule2 at the end of dst.
func BeginModule(dst []byte, id ModuleID, p *Compressor) ModuleWriter {
	return ModuleWriter{AppendLen(dst, uint64(id)), p}
}

// BeginModuleAux starts an auxiliary record at the end of dst.
func BeginModuleAux(dst []byte, id ModuleID, when ModuleWhen, p *Compressor) ModuleWriter {
	w := BeginModule(append(dst, OpModuleAux), id, p)
	w.Uint(uint64(when))
	return w
}

// Uint appends an unsigned integer.
func (w *ModuleWriter) Uint(n uint64) { w.Buf = AppendLen(append(w.Buf, moduleUint), n) }

// Int appends a signed integer. Like all servers, it uses the code of unsigned ones.
func (w *ModuleWriter) Int(n int64) { w.Uint(uint64(n)) }

// Double appends a float of 64 bits.
func (w *ModuleWriter) Double(f float64) { w.Buf = AppendBinaryDouble(append(w.Buf, moduleDouble), f) }

// String appends a string.
func (w *ModuleWriter) String(s []byte) {
	w.Buf = AppendString(append(w.Buf, moduleString), s, w.Compressor)
}

// Entry appends the text of an entry of a listpack as a string. It may pass on and empty Buf; see Compressor.Stream.
func (w *ModuleWriter) Entry(e listpack.Entry) {
	w.Buf = append(w.Compressor.passOn(w.Buf), moduleString)
	if e.IsInt {
		w.Buf = AppendIntString(w.Buf, e.Int)
	} else {
		w.Buf = AppendElement(w.Buf, e.Bytes(), w.Compressor)
	}
}

// StringHead starts an uncompressed string of n bytes, which the caller appends to Buf.
func (w *ModuleWriter) StringHead(n int) { w.Buf = AppendLen(append(w.Buf, moduleString), uint64(n)) }

// PiecesHead starts a string of n bytes that the caller appends with Piece. packed is the encoded size in bytes, which
// the caller must have measured in a dry run of the same calls.
func (w *ModuleWriter) PiecesHead(n, packed int) {
	if w.Compressor == nil {
		w.StringHead(n)
		return
	}
	w.Buf = AppendLen(AppendLen(append(w.Buf, moduleString, encLZF), uint64(packed)), uint64(n))
}

// Piece appends a part of a string.
func (w *ModuleWriter) Piece(s []byte) {
	if w.Compressor == nil {
		w.Buf = append(w.Buf, s...)
		return
	}
	w.Buf = w.Compressor.appendPiece(w.Buf, s)
}

// CString appends s and a NUL as one string.
func (w *ModuleWriter) CString(s []byte) {
	w.StringHead(len(s) + 1)
	w.Buf = append(append(w.Buf, s...), 0)
}

// End appends the end mark and returns the buffer.
func (w *ModuleWriter) End() []byte { return append(w.Buf, moduleEOF) }

// ModuleReader reads the tagged integers, floats and strings of a module value. After its first error it returns only
// zeros, so a loop over a count from the input must check Err.
type ModuleReader struct {
	ID  ModuleID
	r   *Reader
	err error

	unwrapped bool    // the parts have no type codes; see WrappedType.Read
	resumable bool    // err is about content, not framing, so Abandon can continue
	pending   *uint64 // the code of a part that was not the expected one
}

// ReadModule starts reading a value of TypeModule2.
func ReadModule(r *Reader) *ModuleReader {
	id, err := r.Len()
	return &ModuleReader{ID: ModuleID(id), r: r, err: err}
}

// Err is the first error.
func (m *ModuleReader) Err() error { return m.err }

// Corruptf records an error for malformed content, unless there is an error already.
func (m *ModuleReader) Corruptf(format string, args ...any) {
	if m.err == nil {
		m.err = m.r.Corruptf(format, args...)
		m.resumable = true
	}
}

// Reserve is like Reader.Reserve, and reports whether m is still without an error.
func (m *ModuleReader) Reserve(n int) bool {
	if m.err == nil {
		m.err = m.r.Reserve(uint64(n))
	}
	return m.err == nil
}

// Fits reports whether n more bytes fit into memory. Unlike Reserve, it leaves no error in m.
func (m *ModuleReader) Fits(n int) bool { return m.r.Reserve(uint64(n)) == nil }

// FreeString invalidates the last string. If that was long, its memory can then be used for the value.
func (m *ModuleReader) FreeString() { m.r.block.Release() }

// Move copies from to to. If from is a part of the last string, that becomes invalid, and a long one never exists
// twice. m may be nil.
func (m *ModuleReader) Move(to, from []byte) {
	if m == nil {
		copy(to, from)
		return
	}
	m.r.block.Move(to, from)
}

// expect reads the code of the next part.
func (m *ModuleReader) expect(want uint64) bool {
	if m.err != nil || m.unwrapped {
		return m.err == nil
	}
	var code uint64
	code, m.err = m.r.Len()
	if code != want && (code != moduleSint || want != moduleUint) {
		m.pending = new(code)
		m.Corruptf("Expected opcode %d in data of the module type '%s', found %d",
			want, ModuleTypeName(uint64(m.ID)), code)
	}
	return m.err == nil
}

func readPart[T any](m *ModuleReader, code uint64, read func(*Reader) (T, error)) (zero T) {
	if !m.expect(code) {
		return zero
	}
	v, err := read(m.r)
	m.err = err
	if err != nil {
		return zero
	}
	return v
}

// Uint reads an unsigned integer.
func (m *ModuleReader) Uint() uint64 { return readPart(m, moduleUint, (*Reader).Len) }

// Int reads a signed integer.
func (m *ModuleReader) Int() int64 { return int64(m.Uint()) }

// Double reads a float of 64 bits.
func (m *ModuleReader) Double() float64 { return readPart(m, moduleDouble, (*Reader).BinaryDouble) }

// Bits reads the 8 bytes of a Double as an integer.
func (m *ModuleReader) Bits() uint64 { return readPart(m, moduleDouble, (*Reader).Uint64) }

// String reads a string. The view is valid until the next call, End included.
func (m *ModuleReader) String() []byte { return readPart(m, moduleString, (*Reader).String) }

// CString reads a string that must end with NUL, and returns it without the NUL.
func (m *ModuleReader) CString() []byte {
	s := m.String()
	if len(s) == 0 || s[len(s)-1] != 0 {
		m.Corruptf("Unterminated string in data of the module type '%s'", ModuleTypeName(uint64(m.ID)))
		return nil
	}
	return s[:len(s)-1]
}

// End reads the end mark and returns the first error.
func (m *ModuleReader) End() error {
	m.expect(moduleEOF)
	return m.err
}

// EndEmpty reads the end mark of a value without elements, and sets the error to ErrEmptyKey so that the key is
// skipped.
func (m *ModuleReader) EndEmpty() {
	if m.End() == nil {
		m.err = ErrEmptyKey
	}
}

// Skip skips the remaining parts and the end mark, and returns the first error.
func (m *ModuleReader) Skip() error {
	if m.err == nil {
		m.err = SkipModuleParts(m.r)
	}
	return m.err
}

// Abandon skips the rest of a value that the caller can do without. It ignores earlier errors about unexpected content,
// and fails only if the file itself is damaged. blank reports whether only zeros and empty strings were left.
func (m *ModuleReader) Abandon() (blank bool, err error) {
	if m.err != nil && !m.resumable {
		return false, m.err
	}
	if m.pending == nil {
		return readModuleParts(m.r)
	}
	if *m.pending == moduleEOF {
		return true, nil
	}
	if _, err := skipModulePart(m.r, *m.pending); err != nil {
		return false, err
	}
	return false, SkipModuleParts(m.r)
}
