package analysis

import "strings"

// Indonesian, Malay and Tagalog also inflect at the beginning of a word. A root has at least two syllables in these
// languages, which tells most affixes from letters that only look like them.

const (
	latinVowels      = "aeiou"
	minRootSyllables = 2
)

func isVowel(c byte) bool { return strings.IndexByte(latinVowels, c) >= 0 }

func mayBeRoot(word string) bool {
	syllables := 0
	for i := range len(word) {
		if isVowel(word[i]) {
			syllables++
		}
	}
	return syllables >= minRootSyllables
}

// cutAffix removes the first of the affixes that leaves a root, by strings.CutPrefix or strings.CutSuffix. It returns
// that affix too, or "".
func cutAffix(word string, cut func(word, affix string) (string, bool), affixes ...string) (rest, affix string) {
	for _, affix := range affixes {
		if rest, found := cut(word, affix); found && mayBeRoot(rest) {
			return rest, affix
		}
	}
	return word, ""
}

// indonesian follows Tala, "A Study of Stemming Effects on Information Retrieval in Bahasa Indonesia", 2003.
type indonesian struct{}

// assimilated maps a prefix to the first letter that it removes from a root whose second letter is a vowel.
var assimilated = map[string]string{"meny": "s", "peny": "s", "mem": "p", "pem": "p", "men": "t", "pen": "t"}

func (indonesian) stem(word string) string {
	word, _ = cutAffix(word, strings.CutSuffix, "kah", "lah", "pun") // particles
	word, _ = cutAffix(word, strings.CutSuffix, "ku", "mu", "nya")   // possessives

	word, prefix := cutAffix(word, strings.CutPrefix,
		"meng", "meny", "men", "mem", "me", "peng", "peny", "pen", "pem", "di", "ter", "ke")
	if prefix != "" && isVowel(word[0]) {
		word = assimilated[prefix] + word
	}
	word, _ = cutAffix(word, strings.CutPrefix, "ber", "per", "pe")

	if strings.HasPrefix(prefix, "pe") || prefix == "ke" { // these make nouns, which have no other suffix
		word, _ = cutAffix(word, strings.CutSuffix, "an")
	} else {
		word, _ = cutAffix(word, strings.CutSuffix, "kan", "an", "i")
	}
	return word
}

// tagalog removes the affixes of voice and aspect.
type tagalog struct{}

func (tagalog) stem(word string) string {
	word, _ = cutAffix(word, strings.CutPrefix, "naka", "maka", "mag", "nag", "pag", "ma", "na", "um", "in")
	if len(word) > 1 && !isVowel(word[0]) { // an infix follows the first consonant
		rest, _ := cutAffix(word[1:], strings.CutPrefix, "um", "in")
		word = word[:1] + rest
	}
	if end := strings.IndexAny(word, latinVowels) + 1; strings.HasPrefix(word[end:], word[:end]) {
		word, _ = cutAffix(word, strings.CutPrefix, word[:end]) // the first syllable is doubled
	}
	word, _ = cutAffix(word, strings.CutSuffix, "hin", "han", "in", "an")
	return word
}
