// Package document reads the fields of hashes and JSON documents for indexes and replies.
package document

import (
	"math"
	"strconv"

	"sigrun/internal/datatype/hash"
	"sigrun/internal/module/json"
	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/module/json/jsonpath"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/budget"
)

// Path is the name of a hash field, or a path in a JSON document. It is immutable.
type Path struct {
	Text string
	name []byte
	json *jsonpath.Path // nil if Text is no path
}

// NewPath returns a path for both types of keys.
func NewPath(text string) *Path {
	p := FieldPath(text)
	if parsed, err := jsonpath.Parse(p.name); err == nil {
		p.json = parsed
	}
	return p
}

// FieldPath returns a path that matches nothing in JSON documents.
func FieldPath(text string) *Path { return &Path{Text: text, name: []byte(text)} }

// Valid reports whether p is a JSON path.
func (p *Path) Valid() bool { return p.json != nil }

// Multiple reports whether p can match several places of a JSON document.
func (p *Path) Multiple() bool { return p.json != nil && !p.json.Static() }

// Kind is the kind of a Value.
type Kind uint8

// The kinds.
const (
	Missing Kind = iota
	Number
	Text
	JSON // an array of all matches of a path
)

// Value is a field as results show it.
type Value struct {
	Kind   Kind
	Null   bool // a Missing value is JSON's null
	Number float64
	Bytes  []byte
}

// AppendNumber appends f as results show it: whole numbers in full, others with the given
// number of significant digits.
func AppendNumber(dst []byte, f float64, digits int) []byte {
	switch {
	case math.IsNaN(f):
		return append(dst, "-nan"...)
	case math.IsInf(f, 1):
		return append(dst, "inf"...)
	case math.IsInf(f, -1):
		return append(dst, "-inf"...)
	case f == math.Trunc(f) && math.Abs(f) < 1<<63:
		return strconv.AppendInt(dst, int64(f), 10)
	}
	return strconv.AppendFloat(dst, f, 'g', digits, 64)
}

// Source reads one key after another. What it returns is valid until the next Open, and while
// the key's shard is held.
type Source struct {
	// Budget pays for the text that the source produces. Once it is spent, values may be missing.
	Budget *budget.Budget
	// Indexing makes all paths in a document share one allowance of work. See Err.
	Indexing bool

	paid int // bytes of buf
	json bool
	root jsondoc.Value
	hash hash.Hash
	buf  []byte

	allowance jsonpath.Allowance
}

// keptBuffer is how many bytes of scratch space outlive a key.
const keptBuffer = 1 << 20

// Open turns to o as of now, in Unix milliseconds. It reports whether o has the wanted type.
func (s *Source) Open(o value.Object, wantJSON bool, now int64) bool {
	s.allowance = jsonpath.Allowance{}
	s.json, s.buf = wantJSON, s.buf[:0]
	if cap(s.buf) > keptBuffer {
		s.buf = nil
	}
	switch {
	case wantJSON && json.Is(o):
		s.root = json.Root(o)
	case !wantJSON && hash.Is(o):
		s.hash = hash.Of(o, now)
	default:
		return false
	}
	return true
}

// Err reports whether the paths since Open have spent their allowance. Values may be missing then.
func (s *Source) Err() error { return s.allowance.Err() }

// Buffered is the number of bytes that s has produced since Open.
func (s *Source) Buffered() int { return len(s.buf) }

// afford reports whether buf may have n bytes.
func (s *Source) afford(n int) bool {
	more := max(n-s.paid, 0)
	s.paid += more
	return s.Budget.Take(2*more) && s.Budget.Work(1+more/16)
}

// keep takes over the grown buffer and returns what was appended to it.
func (s *Source) keep(grown []byte) []byte {
	start := len(s.buf)
	s.buf = grown
	s.afford(len(grown))
	return grown[start:]
}

func (s *Source) text(v hash.Value) []byte {
	if v.IsInt {
		return s.keep(strconv.AppendInt(s.buf, v.Int, 10))
	}
	return v.Bytes
}

// mayFollow reports whether p is a JSON path for which there is time. One with several matches can
// take long, so the budget looks at its deadline first.
func (s *Source) mayFollow(p *Path) bool { return p.Valid() && (!p.Multiple() || s.Budget.Check()) }

// First returns a hash field, or the first match of a path. p may be nil.
func (s *Source) First(p *Path) Value {
	if p != nil && !s.json {
		if v, ok := s.hash.Get(p.name); ok {
			return Value{Kind: Text, Bytes: s.text(v)}
		}
	} else if p != nil && s.mayFollow(p) {
		if v, ok := s.firstMatch(p); ok {
			return s.scalar(v)
		}
	}
	return Value{}
}

func (s *Source) firstMatch(p *Path) (first jsondoc.Value, found bool) {
	err := s.follow(p, func(v jsondoc.Value) bool {
		first, found = v, true
		return false
	})
	return first, found && err == nil
}

// follow visits the matches of a valid path.
func (s *Source) follow(p *Path, visit func(jsondoc.Value) bool) error {
	if s.Indexing && p.Multiple() {
		return s.allowance.Each(p.json, s.root, visit)
	}
	return p.json.Each(s.root, visit)
}

func (s *Source) scalar(v jsondoc.Value) Value {
	switch v.Kind() {
	case jsondoc.Null:
		return Value{Null: true}
	case jsondoc.String:
		return Value{Kind: Text, Bytes: v.Bytes()}
	case jsondoc.Int, jsondoc.Float:
		return Value{Kind: Number, Number: v.Float()}
	case jsondoc.Bool:
		if v.Bool() {
			return Value{Kind: Number, Number: 1}
		}
		return Value{Kind: Number}
	}
	return Value{Kind: Text, Bytes: s.keep(v.AppendText(s.buf))}
}

// maxText bounds the bytes of matches, which may contain each other.
const maxText = 512 << 20

// All returns the matches of a path in a JSON document as one array, unless they are too many.
func (s *Source) All(p *Path) Value {
	out, sep := s.buf, byte('[')
	err := s.Matches(p, func(v jsondoc.Value) bool {
		out, sep = v.AppendText(append(out, sep)), ','
		return len(out) <= maxText && s.afford(len(out))
	})
	if sep == '[' || err != nil || len(out) > maxText || s.Budget.Spent() {
		return Value{}
	}
	return Value{Kind: JSON, Bytes: s.keep(append(out, ']'))}
}

// Whole returns the text of a JSON document, in brackets if asArray.
func (s *Source) Whole(asArray bool) Value {
	if asArray {
		return Value{Kind: JSON, Bytes: s.keep(append(s.root.AppendText(append(s.buf, '[')), ']'))}
	}
	return Value{Kind: Text, Bytes: s.keep(s.root.AppendText(s.buf))}
}

// Matches visits the matches of a path in a JSON document until visit returns false. It fails
// if the path takes too much work.
func (s *Source) Matches(p *Path, visit func(jsondoc.Value) bool) error {
	if !s.mayFollow(p) {
		return nil
	}
	return s.follow(p, visit)
}

// Fields visits all fields of a hash.
func (s *Source) Fields(visit func(name, text []byte)) {
	s.hash.Each(func(name, v hash.Value) bool {
		visit(s.text(name), s.text(v))
		return true
	})
}

// Never is the expiry of what does not expire.
const Never = math.MaxInt64

// Expiry is when the field at p expires, in Unix milliseconds. p may be nil.
func (s *Source) Expiry(p *Path) int64 {
	if p != nil && !s.json && s.hash.Timed() {
		if ms, ok := s.hash.Expiry(p.name); ok && ms >= 0 {
			return ms
		}
	}
	return Never
}
