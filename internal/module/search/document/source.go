package document

import (
	"math"
	"strconv"

	"sigrun/internal/base/clock"
	"sigrun/internal/datatype/hash"
	"sigrun/internal/memory/budget"
	"sigrun/internal/module/json"
	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/module/json/jsonpath"
	"sigrun/internal/storage/value"
)

// Source reads one key after another. What it returns is valid until the next Open, and only while the key's partition
// is locked.
type Source struct {
	// Budget pays for the text that the source produces. Once it is spent, values may be missing. It may be nil.
	Budget *budget.Budget
	// Indexing makes all paths in a document share one allowance of work. See Err.
	Indexing bool

	isJSON    bool
	root      jsondoc.Value
	hash      hash.Reader
	allowance jsonpath.Allowance

	buf     []byte // the text that was produced for the current key
	charged int    // how many bytes of buf the budget has paid for
}

// maxKeptBuffer is how many bytes of scratch space outlive a key.
const maxKeptBuffer = 1 << 20

// Is reports whether o has the wanted type: JSON if wantJSON is set, and otherwise a hash.
func Is(o value.Object, wantJSON bool) bool {
	if wantJSON {
		return json.Is(o)
	}
	return hash.Is(o)
}

// Open makes o the value that s reads, as of now. It reports whether o has the wanted type.
func (s *Source) Open(o value.Object, wantJSON bool, now clock.UnixMilli) bool {
	s.isJSON = wantJSON
	s.allowance = jsonpath.Allowance{}
	s.buf = s.buf[:0]
	if cap(s.buf) > maxKeptBuffer {
		s.buf = nil
	}

	switch {
	case !Is(o, wantJSON):
		return false
	case wantJSON:
		s.root = json.Root(o)
	default:
		s.hash = hash.Read(o, now)
	}
	return true
}

// Err is not nil if the paths since Open have spent their allowance. Values may be missing then.
func (s *Source) Err() error { return s.allowance.Err() }

// Buffered is the number of bytes that s has produced since Open.
func (s *Source) Buffered() int { return len(s.buf) }

// charge pays for a buffer of that size, and reports whether the budget allows it.
func (s *Source) charge(size int) bool {
	const growthFactor, bytesPerStep = 2, 16
	more := max(size-s.charged, 0)
	s.charged += more
	return s.Budget.Take(growthFactor*more) && s.Budget.Work(1+more/bytesPerStep)
}

// keep stores grown, the result of appending to s.buf, and returns the appended part.
func (s *Source) keep(grown []byte) []byte {
	start := len(s.buf)
	s.buf = grown
	s.charge(len(grown))
	return grown[start:]
}

// hashText returns a name or a value of a hash, which may be stored as an integer.
func (s *Source) hashText(v hash.Value) []byte {
	if v.IsInt {
		return s.keep(strconv.AppendInt(s.buf, v.Int, 10))
	}
	return v.Bytes()
}

// HashField returns a field of the open key, which must be a hash.
func (s *Source) HashField(p *Path) (text []byte, ok bool) {
	v, ok := s.hash.Get(p.name)
	return s.hashText(v), ok
}

// First returns a hash field, or the first match of a JSON path. p may be nil.
func (s *Source) First(p *Path) Value {
	switch {
	case p == nil:
	case !s.isJSON:
		if text, ok := s.HashField(p); ok {
			return TextValue(text)
		}
	case s.mayFollow(p):
		if v, ok := s.firstMatch(p); ok {
			return s.valueOf(v)
		}
	}
	return Value{}
}

// mayFollow reports whether p is a JSON path that may be evaluated now. A path with several matches can be slow, so the
// budget's deadline is checked first.
func (s *Source) mayFollow(p *Path) bool { return p.Valid() && (!p.Multiple() || s.Budget.Check()) }

// follow visits the matches of a valid path.
func (s *Source) follow(p *Path, visit func(jsondoc.Value) bool) error {
	if s.Indexing && p.Multiple() {
		return s.allowance.Each(p.json, s.root, visit)
	}
	return p.json.Each(s.root, visit)
}

func (s *Source) firstMatch(p *Path) (first jsondoc.Value, found bool) {
	err := s.follow(p, func(v jsondoc.Value) bool {
		first, found = v, true
		return false
	})
	return first, found && err == nil
}

// valueOf converts a match. A boolean becomes 0 or 1, and an array or an object its JSON text.
func (s *Source) valueOf(v jsondoc.Value) Value {
	switch v.Kind() {
	case jsondoc.Null:
		return Value{Null: true}
	case jsondoc.String:
		return TextValue(v.Bytes())
	case jsondoc.Int, jsondoc.Float:
		return NumberValue(v.Float())
	case jsondoc.Bool:
		return NumberValue(float64(zeroOrOne(v.Bool())))
	}
	return Value{Kind: Text, Nested: true, Bytes: s.keep(v.AppendText(s.buf))}
}

// maxMatchesBytes bounds the text of all matches of a path. They may contain each other, and so far exceed their
// document.
const maxMatchesBytes = 512 << 20

// All returns the matches of a path in a JSON document as one array. It is missing if there are none, or too many.
func (s *Source) All(p *Path) Value {
	out := s.buf
	separator := byte('[')
	err := s.Matches(p, func(v jsondoc.Value) bool {
		out = append(out, separator)
		out = v.AppendText(out)
		separator = ','
		return len(out) <= maxMatchesBytes && s.charge(len(out))
	})

	none := separator == '['
	if none || err != nil || len(out) > maxMatchesBytes || s.Budget.Spent() {
		return Value{}
	}
	out = append(out, ']')
	return Value{Kind: JSON, Bytes: s.keep(out)}
}

// Whole returns the text of a JSON document, in brackets if asArray.
func (s *Source) Whole(asArray bool) Value {
	if !asArray {
		return TextValue(s.keep(s.root.AppendText(s.buf)))
	}
	out := append(s.buf, '[')
	out = s.root.AppendText(out)
	out = append(out, ']')
	return Value{Kind: JSON, Bytes: s.keep(out)}
}

// Matches visits the matches of a path in a JSON document until visit returns false. It fails if the path takes too
// much work.
func (s *Source) Matches(p *Path, visit func(jsondoc.Value) bool) error {
	if !s.mayFollow(p) {
		return nil
	}
	return s.follow(p, visit)
}

// Fields visits all fields of a hash.
func (s *Source) Fields(visit func(name, text []byte)) {
	s.hash.Each(func(name, v hash.Value) bool {
		visit(s.hashText(name), s.hashText(v))
		return true
	})
}

// Never is the expiry of what does not expire.
const Never = math.MaxInt64

// Expiry is when the hash field at p expires. p may be nil.
func (s *Source) Expiry(p *Path) clock.UnixMilli {
	if p == nil || s.isJSON {
		return Never
	}
	if at, ok := s.hash.Expiry(p.name); ok {
		return at
	}
	return Never
}
