package analysis

import (
	"bytes"
	"cmp"
	"slices"

	"sigrun/internal/sys/budget"
)

// Hit is a word of a text that a query has matched.
type Hit struct {
	start, end int // bytes
	position   int // words
	term       string
	rarity     float64
}

// HitBytes is about what a hit takes, with its share of a growing list and of a summary.
const HitBytes = 160

// Analyzer says how the words of a text have become terms.
type Analyzer struct {
	Language        Language
	StopWords       StopWords
	Stems, Phonetic bool
}

// Hits finds the words of s that are among terms, themselves or by one of their forms. It takes
// HitBytes from b for each, and stops when b is spent.
func (f Analyzer) Hits(s []byte, terms map[string]float64, b *budget.Budget) (hits []Hit) {
	const wordSteps = 16
	var t Tokenizer
	t.Reset(s, f.Language)
	for position := 0; len(terms) > 0 && t.Next() && b.Work(wordSteps); {
		if f.StopWords.Has(t.Word) {
			continue
		}
		position++
		word := string(t.Word)
		forms := append(make([]string, 0, 3), word)
		if f.Stems {
			forms = append(forms, string(StemMark)+f.Language.Stem(word))
		}
		if f.Phonetic {
			forms = append(forms, string(PhoneticMark)+PhoneticCode(word))
		}
		for _, form := range forms {
			if rarity, ok := terms[form]; ok && b.Take(HitBytes) {
				hits = append(hits, Hit{t.Start, t.End, position, form, rarity})
				break
			}
		}
	}
	return hits
}

// Tags surround hits.
type Tags struct{ Open, Close []byte }

// Highlight returns s with its hits in tags.
func (t Tags) Highlight(s []byte, hits []Hit) []byte { return t.mark(s, 0, len(s), hits) }

func (t Tags) mark(s []byte, from, to int, hits []Hit) []byte {
	out := make([]byte, 0, to-from+len(hits)*(len(t.Open)+len(t.Close)))
	for _, h := range hits {
		out = append(append(out, s[from:h.start]...), t.Open...)
		out, from = append(append(out, s[h.start:h.end]...), t.Close...), h.end
	}
	return append(out, s[from:to]...)
}

// Summary says how a text is shortened.
type Summary struct {
	Fragments int
	Words     int // of context in each fragment
	Separator []byte
}

const (
	bytesPerWord = 6
	fragmentGap  = 8 // words between hits of one fragment
)

type fragment struct {
	hits       []Hit
	start, end int
	score      float64
}

// fragments groups hits that are close, and returns the n groups with the rarest terms in the
// order of the text.
func fragments(hits []Hit, n int) (all []fragment) {
	seen := map[string]bool{}
	for i, h := range hits {
		if i == 0 || h.position-hits[i-1].position > fragmentGap {
			all = append(all, fragment{hits: hits[i:i], start: h.start})
			clear(seen)
		}
		f := &all[len(all)-1]
		f.hits, f.end = f.hits[:len(f.hits)+1], h.end
		if !seen[h.term] {
			f.score, seen[h.term] = f.score+h.rarity, true
		}
	}
	slices.SortStableFunc(all, func(a, b fragment) int { return cmp.Compare(b.score, a.score) })
	all = all[:min(n, len(all))]
	slices.SortFunc(all, func(a, b fragment) int { return a.start - b.start })
	return all
}

// Summarize returns the best passages of s, or its beginning if there is no hit.
func (o Summary) Summarize(s []byte, hits []Hit, tags Tags) (out []byte) {
	if len(hits) == 0 {
		if n := bytesPerWord * (min(o.Words*o.Fragments, len(s)) + 1); n < len(s) {
			for s = s[:n]; len(s) > 1 && !separators[s[len(s)-1]]; {
				s = s[:len(s)-1]
			}
		}
		return oneLine(s)
	}
	best := fragments(hits, o.Fragments)
	for i, f := range best {
		inside := f.hits[len(f.hits)-1].position - f.hits[0].position + 1 - len(f.hits)
		reach := max(o.Words-inside, 0) / 2 * bytesPerWord
		from, to := max(f.start-reach, 0), min(f.end+reach, len(s))
		if i > 0 {
			from = max(from, best[i-1].end)
		}
		if i+1 < len(best) {
			to = min(to, best[i+1].start)
		}
		passage := tags.mark(s, wordsStart(s, from, f.start), wordsEnd(s, f.end, to), f.hits)
		out = append(append(out, oneLine(passage)...), o.Separator...)
	}
	return out
}

// wordsStart returns where the first word begins that follows a separator in s[from:limit].
func wordsStart(s []byte, from, limit int) int {
	for i := from + 1; i < limit; i++ {
		if separators[s[i-1]] && !separators[s[i]] {
			return i
		}
	}
	return limit
}

// wordsEnd returns where the last whole word of s[limit:to] ends.
func wordsEnd(s []byte, limit, to int) int {
	for ; to > limit; to-- {
		if !separators[s[to-1]] && (to == len(s) || separators[s[to]]) {
			break
		}
	}
	return to
}

func oneLine(s []byte) []byte {
	out := make([]byte, 0, len(s))
	for word := range bytes.FieldsSeq(s) {
		if len(out) > 0 {
			out = append(out, ' ')
		}
		out = append(out, word...)
	}
	return out
}
