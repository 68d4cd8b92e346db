package analysis

import (
	"bytes"
	"cmp"
	"slices"

	"sigrun/internal/memory/budget"
)

// The index keeps no byte offsets. To highlight a text, it is analyzed again and compared with the terms of the match.

// Hit is a word of a text that a query has matched.
type Hit struct {
	start, end int // byte offsets
	position   int // in words, without stop words
	term       string
	idf        float64 // the inverse document frequency of term
}

// HitBytes is about what a hit takes, with its share of a growing list and of a summary.
const HitBytes = 160

// Analyzer says how the words of a text have become terms.
type Analyzer struct {
	Language        Language
	StopWords       StopWords
	Separators      *Separators
	Stems, Phonetic bool
}

// workPerWord is what analyzing a word costs, in the steps of a budget.
const workPerWord = 16

// Hits finds the words of text that have given one of the terms in idfs. It takes HitBytes from b for each, and stops
// when b is spent.
func (a Analyzer) Hits(text []byte, idfs map[string]float64, b *budget.Budget) (hits []Hit) {
	if len(idfs) == 0 {
		return nil
	}

	t := Tokenizer{Separators: a.Separators}
	var buf [3]string
	position := 0
	for t.Reset(text, a.Language); t.Next() && b.Work(workPerWord); {
		if a.StopWords.Has(t.Word) {
			continue
		}
		position++
		for _, term := range a.appendTerms(buf[:0], string(t.Word)) {
			if idf, ok := idfs[term]; ok && b.Take(HitBytes) {
				hits = append(hits, Hit{start: t.Start, end: t.End, position: position, term: term, idf: idf})
				break
			}
		}
	}
	return hits
}

// appendTerms appends the terms that a word gives.
func (a Analyzer) appendTerms(terms []string, word string) []string {
	terms = append(terms, word)
	if a.Stems {
		terms = append(terms, string(StemMark)+a.Language.Stem(word))
	}
	if a.Phonetic {
		terms = append(terms, string(PhoneticMark)+PhoneticCode(word))
	}
	return terms
}

// Tags surround hits.
type Tags struct{ Open, Close []byte }

// Highlight returns a copy of text with its hits in tags.
func (t Tags) Highlight(text []byte, hits []Hit) []byte { return t.highlight(text, 0, len(text), hits) }

// highlight returns a copy of text[from:to] with its hits in tags. All hits must lie in that range.
func (t Tags) highlight(text []byte, from, to int, hits []Hit) []byte {
	out := make([]byte, 0, to-from+len(hits)*(len(t.Open)+len(t.Close)))
	for i, h := range hits {
		if i > 0 && h.start == from { // the characters of a Chinese word share their tags
			out = out[:len(out)-len(t.Close)]
		} else {
			out = append(out, text[from:h.start]...)
			out = append(out, t.Open...)
		}
		out = append(out, text[h.start:h.end]...)
		out = append(out, t.Close...)
		from = h.end
	}
	return append(out, text[from:to]...)
}

// Summary says how a text is shortened.
type Summary struct {
	Fragments int    // how many passages to show
	Words     int    // words of context per passage
	Separator []byte // written after each passage
}

const (
	// bytesPerWord turns a number of words into a length of text.
	bytesPerWord = 6
	// maxHitDistance is how far apart two hits of one fragment may be, in words.
	maxHitDistance = 8
)

// fragment is a run of hits that are close to each other.
type fragment struct {
	hits  []Hit
	score float64 // the sum of the idfs of its distinct terms
}

func (f fragment) start() int { return f.hits[0].start }
func (f fragment) end() int   { return f.hits[len(f.hits)-1].end }

// otherWords counts the words between the hits.
func (f fragment) otherWords() int {
	return f.hits[len(f.hits)-1].position - f.hits[0].position + 1 - len(f.hits)
}

// bestFragments returns the n fragments with the highest scores, in the order of the text.
func bestFragments(hits []Hit, n int) []fragment {
	var all []fragment
	seen := map[string]bool{}
	for i, h := range hits {
		if i == 0 || h.position-hits[i-1].position > maxHitDistance {
			all = append(all, fragment{hits: hits[i:i]})
			clear(seen)
		}
		f := &all[len(all)-1]
		f.hits = f.hits[:len(f.hits)+1]
		if !seen[h.term] {
			seen[h.term] = true
			f.score += h.idf
		}
	}

	slices.SortStableFunc(all, func(a, b fragment) int { return cmp.Compare(b.score, a.score) })
	best := all[:min(n, len(all))]
	slices.SortFunc(best, func(a, b fragment) int { return cmp.Compare(a.start(), b.start()) })
	return best
}

// Summarize returns the best passages of text with their hits in tags, or its beginning if there is no hit.
func (s Summary) Summarize(text []byte, hits []Hit, tags Tags) (out []byte) {
	if len(hits) == 0 {
		return collapseSpace(s.beginning(text))
	}

	fragments := bestFragments(hits, s.Fragments)
	for i, f := range fragments {
		// The context is split between both sides, and stops at the hits of the neighbors.
		context := max(s.Words-f.otherWords(), 0) / 2 * bytesPerWord
		from := max(f.start()-context, 0)
		if i > 0 {
			from = max(from, fragments[i-1].end())
		}
		to := min(f.end()+context, len(text))
		if i+1 < len(fragments) {
			to = min(to, fragments[i+1].start())
		}

		from = firstWordStart(text, from, f.start())
		to = lastWordEnd(text, f.end(), to)
		passage := tags.highlight(text, from, to, f.hits)
		out = append(out, collapseSpace(passage)...)
		out = append(out, s.Separator...)
	}
	return out
}

// beginning returns about as many whole words as all fragments together would have.
func (s Summary) beginning(text []byte) []byte {
	words := min(s.Words*s.Fragments, len(text)) + 1
	end := words * bytesPerWord
	if end >= len(text) {
		return text
	}
	for end > 1 && !defaultSeparators[text[end-1]] {
		end--
	}
	return text[:end]
}

// firstWordStart returns where the first word begins that follows a separator in text[from:to], or else to.
func firstWordStart(text []byte, from, to int) int {
	for i := from + 1; i < to; i++ {
		if defaultSeparators[text[i-1]] && !defaultSeparators[text[i]] {
			return i
		}
	}
	return to
}

// lastWordEnd returns where the last word ends that ends in text[from:to], or else from.
func lastWordEnd(text []byte, from, to int) int {
	for ; to > from; to-- {
		if !defaultSeparators[text[to-1]] && (to == len(text) || defaultSeparators[text[to]]) {
			break
		}
	}
	return to
}

// collapseSpace trims text and turns each run of white space into one blank.
func collapseSpace(text []byte) []byte {
	out := make([]byte, 0, len(text))
	for word := range bytes.FieldsSeq(text) {
		if len(out) > 0 {
			out = append(out, ' ')
		}
		out = append(out, word...)
	}
	return out
}
