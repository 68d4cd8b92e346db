// Package analysis turns text into the terms of an index: it splits, folds and stems words, and
// compares them by sound, pattern and edit distance.
package analysis

import (
	"unicode"
	"unicode/utf8"
)

// The first bytes of terms that are derived from a word.
const (
	StemMark     = '+'
	PhoneticMark = '<'
	SynonymMark  = '~'
)

// IsDerived reports whether term is a stem or a sound rather than a word.
func IsDerived(term []byte) bool {
	return len(term) > 1 && (term[0] == StemMark || term[0] == PhoneticMark)
}

var separators = func() (set [256]bool) {
	for _, c := range []byte(" \t\r\n,./(){}[]:;~!@#$%^&*-=+|'`\"<>?") {
		set[c] = true
	}
	return set
}()

// AppendFold appends s in lower case. Bytes that are not UTF-8 stay as they are.
func AppendFold(dst, s []byte) []byte {
	for i := 0; i < len(s); {
		c, n := s[i], 1
		r := utf8.RuneError
		if c >= utf8.RuneSelf {
			r, n = utf8.DecodeRune(s[i:])
		} else if 'A' <= c && c <= 'Z' {
			c += 'a' - 'A'
		}
		i += n
		if n == 1 {
			dst = append(dst, c)
		} else {
			dst = utf8.AppendRune(dst, unicode.ToLower(r))
		}
	}
	return dst
}

// Fold returns s in lower case.
func Fold(s string) string {
	var buf [64]byte
	return string(AppendFold(buf[:0], []byte(s)))
}

// Tokenizer splits a text into words. A backslash makes the next separator part of the word.
type Tokenizer struct {
	Word       []byte // folded and unescaped; valid until the next call
	Start, End int    // where it stands in the text

	text []byte
	han  bool
	buf  []byte
}

// Reset begins with another text. In Chinese, each ideograph is a word.
func (t *Tokenizer) Reset(text []byte, l Language) { t.text, t.End, t.han = text, 0, l == Chinese }

// Next moves to the next word and reports whether there is one.
func (t *Tokenizer) Next() bool {
	for s, i := t.text, t.End; i < len(s); {
		if separators[s[i]] {
			i++
			continue
		}
		plain := true
		for t.Start = i; i < len(s) && !separators[s[i]]; i++ {
			if c := s[i]; c-'a' < 26 || c-'0' < 10 {
				continue
			}
			plain = false
			if s[i] == '\\' && i+1 < len(s) {
				i++
			} else if n := t.ideograph(i); n > 0 {
				if i == t.Start {
					i += n
				}
				break
			}
		}
		t.End, t.Word = i, s[t.Start:i]
		if plain || t.normalize() {
			return true
		}
	}
	return false
}

// ideograph returns the length of the character at i if it stands alone, and else 0.
func (t *Tokenizer) ideograph(i int) int {
	if t.han {
		if r, n := utf8.DecodeRune(t.text[i:]); n > 1 && (unicode.Is(unicode.Han, r) || unicode.IsPunct(r)) {
			return n
		}
	}
	return 0
}

// normalize folds the word, drops escapes and control characters, and reports whether anything is left.
func (t *Tokenizer) normalize() bool {
	t.buf = AppendFold(t.buf[:0], t.Word)
	t.Word = t.buf[:0]
	escaped := false
	for _, c := range t.buf {
		escaped = c == '\\' && !escaped
		if !escaped && c >= ' ' && c != 0x7f {
			t.Word = append(t.Word, c)
		}
	}
	return len(t.Word) > 0
}

// StopWords are folded words that are not indexed. Nil stands for the usual English ones.
type StopWords map[string]bool

// Has reports whether a folded word is a stop word.
func (s StopWords) Has(word []byte) bool {
	if s != nil {
		return s[string(word)]
	}
	switch string(word) {
	case "a", "is", "the", "an", "and", "are", "as", "at", "be", "but", "by", "for", "if", "in", "into", "it", "no", "not",
		"of", "on", "or", "such", "that", "their", "then", "there", "these", "they", "this", "to", "was", "will", "with":
		return true
	}
	return false
}
