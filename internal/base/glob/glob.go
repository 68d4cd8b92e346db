// Package glob matches byte strings against the patterns of KEYS, SCAN, PSUBSCRIBE, CONFIG GET and ACL rules:
//
//	?       any one byte
//	*       any number of bytes, including none
//	[abc]   one of these bytes; [a-c] is a range, in either order; [^abc] is any other byte
//	\x      the byte x, also inside a class
//
// Patterns work on bytes, not characters, and every pattern is valid. An unclosed class
// ends with the pattern, and a trailing backslash matches itself. The empty string
// matches only the empty pattern, not even "*". Callers that want "*" to match
// everything check for it first, as KEYS and SCAN do.
package glob

import (
	"bytes"
	"math"
)

// Match reports whether the whole of s matches pattern. It takes no memory and no
// recursion. Its time is at most len(pattern) × len(s), and near their sum for patterns
// whose parts between stars are plain text.
func Match(pattern, s []byte) bool {
	// Most patterns begin with plain text, and most strings differ from a pattern there.
	if n := common(pattern, s); n < len(pattern) && !special[pattern[n]] {
		return false
	}
	return match(pattern, s, false)
}

// MatchFold is Match without regard to the case of ASCII letters, except for letters after a backslash inside a
// class.
func MatchFold(pattern, s []byte) bool { return match(pattern, s, true) }

// Prefix returns the literal prefix of pattern, with which every match begins. It may be empty.
func Prefix(pattern []byte) []byte { return pattern[:literalLen(pattern)] }

// literalLen returns the number of bytes before the first metacharacter in p.
func literalLen(p []byte) int {
	for i, c := range p {
		if special[c] {
			return i
		}
	}
	return len(p)
}

// special marks the bytes that do not stand for themselves outside a class.
var special = [256]bool{'*': true, '?': true, '[': true, '\\': true}

func match(p, s []byte, fold bool) bool {
	unlimited := int64(math.MaxInt64)
	return MatchWithin(p, s, fold, &unlimited)
}

// MatchWithin is like Match, or MatchFold if fold is set, but has a work budget. Each visit to a byte of the pattern p
// subtracts 1 from *left. It gives up, and returns false, once *left is negative.
func MatchWithin(p, s []byte, fold bool, left *int64) bool {
	// Every pattern element except the star consumes exactly one byte. So after a mismatch it is enough to backtrack to
	// the last star: extending an earlier star would find no other match.
	if len(s) == 0 {
		return len(p) == 0
	}
	var last star
	for {
		if len(p) > 0 && p[0] == '*' {
			stars := len(p) - len(bytes.TrimLeft(p, "*"))
			*left -= int64(stars)
			p = p[stars:]
			if len(p) == 0 {
				return true
			}
			last = newStar(p, s, fold)
			*left -= int64(len(last.text))
			p, s = last.next()
			if p == nil || *left < 0 {
				return false
			}
			continue
		}
		if len(s) == 0 {
			return len(p) == 0 // backtracking would leave even less input for the rest of p
		}
		if n := common(p, s); n > 0 {
			*left -= int64(n)
			p, s = p[n:], s[n:]
			continue
		}
		if len(p) > 0 {
			n, ok := element(p, s[0], fold)
			*left -= int64(n)
			if ok {
				p, s = p[n:], s[1:]
				continue
			}
		}
		*left -= int64(1 + len(last.text))
		p, s = last.next()
		if p == nil || *left < 0 {
			return false
		}
	}
}

// common returns the length of the longest literal prefix of p that is also a prefix of s.
func common(p, s []byte) int {
	for i, c := range p {
		if i == len(s) || c != s[i] || special[c] {
			return i
		}
	}
	return len(p)
}

// star is the backtracking state for the most recent star in the pattern.
type star struct {
	text []byte // the literal text after the star; rest is tried only where it occurs
	rest []byte // the pattern after text
	s    []byte // the input still to be searched for text
}

func newStar(p, s []byte, fold bool) star {
	if fold {
		return star{rest: p, s: s}
	}
	n := literalLen(p)
	return star{text: p[:n], rest: p[n:], s: s}
}

// next lets the star consume the shortest input not yet tried, and returns the remaining pattern and input. A nil
// pattern means that there is nothing left to try.
func (t *star) next() (p, s []byte) {
	if len(t.rest) == 0 && len(t.text) > 0 { // the text must be at the very end
		found := bytes.HasSuffix(t.s, t.text)
		t.s = nil
		if !found {
			return nil, nil
		}
		return t.rest, nil
	}
	i := bytes.Index(t.s, t.text)
	if i < 0 || len(t.s) == 0 {
		return nil, nil
	}
	s = t.s[i+len(t.text):]
	t.s = t.s[i+1:]
	return t.rest, s
}

// element matches the first element of p, which is not a star, against c, and returns its length.
func element(p []byte, c byte, fold bool) (n int, ok bool) {
	switch p[0] {
	case '?':
		return 1, true
	case '[':
		return class(p, c, fold)
	case '\\':
		if len(p) > 1 {
			return 2, equal(p[1], c, fold)
		}
	}
	return 1, equal(p[0], c, fold)
}

// class matches the class at the start of p against c and returns its length.
func class(p []byte, c byte, fold bool) (n int, ok bool) {
	n = 1
	negate := len(p) > 1 && p[1] == '^'
	if negate {
		n++
	}
	for {
		switch rest := p[n:]; {
		case len(rest) == 0: // not closed
			return n, ok != negate
		case rest[0] == '\\' && len(rest) >= 2:
			ok = ok || rest[1] == c
			n += 2
		case rest[0] == ']':
			return n + 1, ok != negate
		case len(rest) >= 3 && rest[1] == '-':
			ok = ok || inRange(rest[0], rest[2], c, fold)
			n += 3
		default:
			ok = ok || equal(rest[0], c, fold)
			n++
		}
	}
}

// inRange tells whether c lies between a and b, whichever is first. The ends are put in order before their case
// is folded, so [Z-a] folds to the empty range from z to a.
func inRange(a, b, c byte, fold bool) bool {
	lo, hi := min(a, b), max(a, b)
	if fold {
		lo, hi, c = lower(lo), lower(hi), lower(c)
	}
	return lo <= c && c <= hi
}

func equal(a, b byte, fold bool) bool {
	return a == b || fold && lower(a) == lower(b)
}

func lower(c byte) byte {
	if c-'A' < 26 {
		return c + 'a' - 'A'
	}
	return c
}
