package index

import (
	"bytes"

	"sigrun/internal/module/search/analysis"
)

// stemCache is the stem of a word, if that has the usual form. Stemming costs more than all the rest of indexing a
// word, and a tenth of a short query. From the lowest, the bytes are: the language plus 1, how many bytes to drop from
// the word, and one byte to append, or 0.
type stemCache uint32

// newStemCache returns 0 for a stem that has no such form.
func newStemCache(l analysis.Language, word, stem []byte) stemCache {
	kept, added := stem, byte(0)
	if !bytes.HasPrefix(word, stem) {
		kept, added = stem[:len(stem)-1], stem[len(stem)-1]
	}
	if !bytes.HasPrefix(word, kept) {
		return 0
	}
	return stemCache(l+1) | stemCache(len(word)-len(kept))<<8 | stemCache(added)<<16
}

func (c stemCache) isFor(l analysis.Language) bool { return byte(c) == byte(l)+1 }

func (c stemCache) appendStem(dst, word []byte) []byte {
	dropped, added := byte(c>>8), byte(c>>16)
	dst = append(dst, word[:len(word)-int(dropped)]...)
	if added != 0 {
		dst = append(dst, added)
	}
	return dst
}

// Stem is l.Stem, but quick for most words that have been indexed.
func (s *Snapshot) Stem(l analysis.Language, word string) string {
	t := s.Terms.Find(s.Heap, []byte(word))
	if t == nil || !stemCache(t.StemCache).isFor(l) {
		return l.Stem(word)
	}
	var buf [32]byte
	return string(stemCache(t.StemCache).appendStem(buf[:0], []byte(word)))
}
