// Package analysis turns text into the terms of an index, and compares terms.
//
// A Tokenizer splits a text into words and folds their case. Stop words are dropped. Any other word is a term, and may
// give two more: its stem (language.go) and its phonetic code (phonetic.go). Those begin with a mark, so that all
// three kinds can share one term dictionary. Queries compare terms by edit distance (fuzzy.go) and with patterns
// (wildcard.go), and split Chinese into words (chinese.go). Replies show where terms occur (highlight.go).
package analysis

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// The first bytes of terms that are derived from a word. The tokenizer takes them for separators.
const (
	StemMark     = '+'
	PhoneticMark = '<'
	SynonymMark  = '~' // only FT.EXPLAIN shows such terms
)

// IsDerived reports whether term is a stem or a phonetic code rather than a word.
func IsDerived(term []byte) bool {
	return len(term) > 1 && (term[0] == StemMark || term[0] == PhoneticMark)
}

func isLower(c byte) bool   { return c-'a' < 26 }
func isDigit(c byte) bool   { return c-'0' < 10 }
func isControl(c byte) bool { return c < ' ' || c == 0x7f }

// dotAbove follows the i in Unicode's lower case of the Turkish İ. Go's lower case lacks it.
const dotAbove = '\u0307'

// AppendFold appends s in lower case. Bytes that are not UTF-8 stay as they are.
func AppendFold(dst, s []byte) []byte {
	for i := 0; i < len(s); {
		c := s[i]
		if c >= utf8.RuneSelf {
			if r, size := utf8.DecodeRune(s[i:]); size > 1 {
				if r != dotAbove || i == 0 || s[i-1] != 'i' {
					dst = utf8.AppendRune(dst, unicode.ToLower(r))
				}
				i += size
				continue
			}
		} else if 'A' <= c && c <= 'Z' {
			c += 'a' - 'A'
		}
		dst = append(dst, c)
		i++
	}
	return dst
}

// Fold returns s in lower case.
func Fold(s string) string {
	var buf [64]byte
	return string(AppendFold(buf[:0], []byte(s)))
}

// Tokenizer splits a text into words. A backslash makes the next separator part of the word.
//
//	for t.Reset(text, language); t.Next(); {
//		use(t.Word)
//	}
type Tokenizer struct {
	Word       []byte      // folded and unescaped; valid until the next call
	Start, End int         // byte offsets of Word in the text
	Separators *Separators // set by the caller; nil for the default

	text    []byte
	chinese bool
	buf     []byte
}

// Reset begins with another text. In Chinese, each ideograph is a word.
func (t *Tokenizer) Reset(text []byte, l Language) {
	t.text = text
	t.End = 0
	t.chinese = l == Chinese
}

// Next moves to the next word and reports whether there is one.
func (t *Tokenizer) Next() bool {
	text, isSeparator := t.text, cmp.Or(t.Separators, defaultSeparators)
	for i := t.End; i < len(text); {
		if isSeparator[text[i]] {
			i++
			continue
		}

		t.Start = i
		normal := true // most words need neither folding nor unescaping, and so no copy
		for ; i < len(text) && !isSeparator[text[i]]; i++ {
			if c := text[i]; isLower(c) || isDigit(c) {
				continue
			}
			normal = false
			if text[i] == '\\' && i+1 < len(text) {
				i++
			} else if size := t.ideographAt(i); size > 0 {
				if i == t.Start { // a leading ideograph is the whole word; a later one ends the word
					i += size
				}
				break
			}
		}
		t.End = i
		t.Word = text[t.Start:i]
		if normal || t.normalize() {
			return true
		}
	}
	return false
}

// ideographAt returns the size of the character at i if that is a word by itself, and else 0.
func (t *Tokenizer) ideographAt(i int) (size int) {
	if !t.chinese {
		return 0
	}
	if r, size := utf8.DecodeRune(t.text[i:]); standsAlone(r) {
		return size
	}
	return 0
}

// normalize folds the word, drops escapes and control characters, and reports whether anything is left.
func (t *Tokenizer) normalize() bool {
	t.buf = AppendFold(t.buf[:0], t.Word)
	t.Word = t.buf[:0] // filtered in place
	isEscape := false
	for _, c := range t.buf {
		isEscape = c == '\\' && !isEscape
		if !isEscape && !isControl(c) {
			t.Word = append(t.Word, c)
		}
	}
	return len(t.Word) > 0
}

// StopWords are folded words that are not indexed. Nil stands for the default list, which is English.
type StopWords map[string]bool

// Has reports whether a folded word is a stop word.
func (s StopWords) Has(word []byte) bool {
	if s != nil {
		return s[string(word)]
	}
	switch string(word) { // faster than a map
	case "a", "an", "and", "are", "as", "at", "be", "but", "by", "for", "if", "in", "into", "is", "it", "no", "not",
		"of", "on", "or", "such", "that", "the", "their", "then", "there", "these", "they", "this", "to", "was",
		"will", "with":
		return true
	}
	return false
}

// defaultStopWords is the default list. It must match the switch in StopWords.Has.
const defaultStopWords = "a an and are as at be but by for if in into is it no not of on or such that the their then " +
	"there these they this to was will with"

// Sorted returns the words in ascending order. The result is never nil.
func (s StopWords) Sorted() []string {
	if s == nil {
		return strings.Fields(defaultStopWords)
	}
	words := slices.AppendSeq(make([]string, 0, len(s)), maps.Keys(s))
	slices.Sort(words)
	return words
}

// Separators says for each byte whether it ends a word. Nil stands for the default: white space, and ASCII punctuation
// except for _ and the backslash.
type Separators [256]bool

// DefaultPunctuation is what ends a word besides white space, unless an index says otherwise.
const DefaultPunctuation = ",./(){}[]:;~!@#$%^&*-=+|'`\"<>?"

var defaultSeparators = NewSeparators(DefaultPunctuation)

// NewSeparators returns white space and the ASCII characters in punctuation. The backslash remains the escape
// character, even if it is among them.
func NewSeparators(punctuation string) *Separators {
	var set Separators
	for _, c := range " \t\r\n" + punctuation {
		if c < utf8.RuneSelf && c != '\\' {
			set[c] = true
		}
	}
	return &set
}
