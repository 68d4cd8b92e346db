package keycmd

import (
	"bytes"

	"sigrun/internal/command"
	"sigrun/internal/datatype/hash"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
)

// pattern is a parsed BY or GET pattern. "#" selects the element itself, "head*tail" a string key, and
// "head*tail->field" a hash field. The element replaces the first "*"; any other pattern without one selects nothing.
// The slices point into the argument.
type pattern struct {
	self, star        bool
	head, tail, field []byte
}

var arrow = []byte("->")

// parsePattern parses a pattern. The search for "*" and "->" stops at a NUL byte.
func parsePattern(b []byte) (p pattern) {
	seen := untilNUL(b)
	i := bytes.IndexByte(seen, '*')
	if i < 0 {
		p.self = string(seen) == "#"
		return p
	}
	p.star, p.head, p.tail = true, b[:i], b[i+1:]
	if j := bytes.Index(seen[i+1:], arrow); j >= 0 && i+1+j+len(arrow) < len(seen) {
		p.field = p.tail[j+len(arrow):]
		p.tail = p.tail[:j]
	}
	return p
}

// untilNUL is b up to its first NUL byte.
func untilNUL(b []byte) []byte {
	if i := bytes.IndexByte(b, 0); i >= 0 {
		return b[:i]
	}
	return b
}

// keyFor returns the key that p, which has a "*", names for elem. It is valid until the next call.
func (s *sorter) keyFor(p *pattern, elem listpack.Entry) keyspace.Key {
	s.name = append(listpack.AppendText(append(s.name[:0], p.head...), elem), p.tail...)
	return keyspace.KeyOf(s.name)
}

// loadWeights reads the cold values that BY names.
func (s *sorter) loadWeights() error {
	cold := s.c.Tx.Cold()
	if s.by == nil || !cold.Needed() {
		return nil
	}
	for _, h := range s.elems {
		if err := cold.LoadKey(s.keyFor(s.by, s.entries.Get(h))); err != nil {
			return err
		}
	}
	return nil
}

// loadOutputs reads the cold values that GET names, so that a disk error comes before any of the result.
func (s *sorter) loadOutputs() error {
	cold := s.c.Tx.Cold()
	for _, p := range s.gets {
		if !p.star || !cold.Needed() {
			continue
		}
		for i := s.lo; i < s.hi; i++ {
			if err := cold.LoadKey(s.keyFor(&p, s.element(i))); err != nil {
				return err
			}
		}
	}
	return nil
}

// find looks up the value that p selects for elem. A text result is a view. ok is false if there is no such value.
func (s *sorter) find(p *pattern, elem listpack.Entry) (e listpack.Entry, ok bool) {
	switch {
	case p.self:
		return elem, true
	case !p.star:
		return e, false
	}
	k := s.keyFor(p, elem)
	o, ok := s.c.Tx.LookupRead(k)
	switch {
	case !ok:
		s.c.Event(command.EventKeyMiss, "keymiss", k.B)
		return e, false
	case p.field != nil:
		if !hash.Is(o) {
			return e, false
		}
		return s.hashField(o, p.field)
	case !o.IsString():
		return e, false
	case o.Rec.IsInt():
		return listpack.Entry{Int: o.Rec.Int(), IsInt: true}, true
	}
	return listpack.TextEntry(o.Bytes()), true
}

// hashField returns the value of a field of the hash o.
func (s *sorter) hashField(o value.Object, field []byte) (e listpack.Entry, ok bool) {
	h := hash.Read(o, s.c.Tx.Expiry().Horizon())
	e, ok = h.Get(field)
	if o.Compressed() {
		e = e.Clone() // a view would keep the whole decoded hash alive
	}
	return e, ok
}

// length returns about how many bytes find will return. Unlike find, it does not count as a read of the key.
func (s *sorter) length(p *pattern, elem listpack.Entry) int {
	if !p.star {
		return len(elem.Bytes())
	}
	o, found := s.c.Tx.LookupRaw(s.keyFor(p, elem))
	switch {
	case !found || o.Cold(): // loadOutputs has left only expired values cold
	case p.field == nil && o.IsString():
		return o.StringLen()
	case p.field != nil && hash.Is(o):
		e, _ := s.hashField(o, p.field)
		return len(e.Bytes())
	}
	return 0
}
