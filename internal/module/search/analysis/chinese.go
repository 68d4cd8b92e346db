package analysis

import (
	"iter"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"

	"github.com/go-ego/gse/hmm"
)

// Chinese has no spaces between its words. An index has each character as a term, and only queries are split into
// words, each of which is then a phrase of characters. So a text is found by each of its parts, wherever a segmenter
// would have split it. And the content of an index depends on no dictionary.

// standsAlone reports whether a character of a Chinese text is a term by itself. That includes punctuation, so that no
// phrase matches across it.
func standsAlone(r rune) bool {
	return r >= utf8.RuneSelf && (unicode.Is(unicode.Han, r) || unicode.IsPunct(r))
}

// HasChinese reports whether word contains an ideograph or non-ASCII punctuation, which a Chinese index stores as
// separate terms.
func HasChinese(word string) bool { return strings.ContainsFunc(word, standsAlone) }

// ChineseTerms yields the terms that a Chinese index has for a word: single characters, and what stands between them.
func ChineseTerms(word string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for word != "" {
			end := strings.IndexFunc(word, standsAlone)
			if end < 0 {
				end = len(word)
			} else if end == 0 {
				_, end = utf8.DecodeRuneInString(word)
			}
			if !yield(word[:end]) {
				return
			}
			word = word[end:]
		}
	}
}

// maxRunBytes bounds the ideographs that are segmented together, because the time grows with their square.
const maxRunBytes = 192

// ChineseWords yields the words of a text that has no separators of ASCII. It leaves out Chinese punctuation.
func ChineseWords(text string) iter.Seq[string] {
	return func(yield func(string) bool) {
		run := "" // the ideographs since the last word
		flush := func() bool {
			for _, word := range segment(run) {
				if !yield(word) {
					return false
				}
			}
			run = ""
			return true
		}
		for term := range ChineseTerms(text) {
			first, _ := utf8.DecodeRuneInString(term)
			isIdeograph := unicode.Is(unicode.Han, first)
			if (!isIdeograph || len(run) >= maxRunBytes) && !flush() {
				return
			}
			if isIdeograph {
				run += term
			} else if !standsAlone(first) && !yield(term) {
				return
			}
		}
		flush()
	}
}

// loadModel loads the word segmentation model on first use. That takes 3 ms and 1.3 MB, which a server without Chinese
// queries never spends.
var loadModel = sync.OnceFunc(func() { hmm.LoadModel() })

// segment splits ideographs into words, by the hidden Markov model of jieba. Nearly all words of four characters are
// compounds of two, which may stand apart in a document.
func segment(ideographs string) (words []string) {
	const compoundLen = 4
	if ideographs == "" {
		return nil
	}
	loadModel()
	for _, word := range hmm.Cut(ideographs) {
		if characters := []rune(word); len(characters) == compoundLen {
			words = append(words, string(characters[:compoundLen/2]), string(characters[compoundLen/2:]))
		} else {
			words = append(words, word)
		}
	}
	return words
}
