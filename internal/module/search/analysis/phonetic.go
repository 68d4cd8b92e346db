package analysis

import "strings"

// A phonetic code is the primary code of Double Metaphone (Lawrence Philips, "The Double Metaphone Search Algorithm",
// C/C++ Users Journal, June 2000). It keeps the consonant sounds of a word, and A for a vowel at its start. X stands
// for "sh" and 0 for "th". The table has the general rules of the algorithm, but not its exceptions for single names.

// phoneticRule gives some letters a code. Each byte of before and after is one allowed neighbor of the letters.
type phoneticRule struct{ before, letters, after, code string }

// Sets of neighbors.
const (
	anything = ""
	edge     = " " // the start or the end of the word
	vowels   = "aeiouy"
	front    = "eiy" // the vowels that soften c and g
)

// phoneticRules are tried in this order, and the first that fits applies. A consonant without a rule is its own code.
var phoneticRules = [...]phoneticRule{
	{edge, "g", "n", ""}, // gnome
	{edge, "k", "n", ""}, // knight
	{edge, "p", "ns", ""},
	{edge, "x", anything, "S"},
	{edge, "w", vowels + "h", "A"},
	{anything, "w", anything, ""},

	{"u", "mb", edge, "M"}, // dumb
	{anything, "b", anything, "P"},

	{anything, "chae", anything, "K"}, // Michael
	{edge, "chem", anything, "KM"},
	{edge, "chor", anything, "KR"},
	{edge, "chara", anything, "KR"},
	{anything, "ch", "ts", "K"},
	{edge + "aoue", "ch", "lrnmbhfvw", "K"}, // chrome
	{anything, "ch", anything, "X"},
	{anything, "cz", anything, "S"},
	{anything, "cia", anything, "S"},
	{"au", "cc", "ei", "KS"}, // accident
	{anything, "cc", "ei", "X"},
	{anything, "ck", anything, "K"},
	{anything, "cq", anything, "K"},
	{anything, "c", front, "S"},
	{anything, "c", anything, "K"},
	{anything, "ç", anything, "S"},

	{anything, "dg", front, "J"}, // edge
	{anything, "dt", anything, "T"},
	{anything, "d", anything, "T"},

	{"h", "rough", anything, "R"},     // through
	{"cglnrt", "ough", anything, "F"}, // cough
	{"cglrt", "augh", anything, "F"},  // laugh
	{"iu", "gh", anything, ""},        // night
	{anything, "gh", anything, "K"},
	{anything, "gn", anything, "N"},
	{edge, "ge", "spblyirt", "K"},
	{edge, "gi", "blne", "K"},
	{anything, "ger", anything, "KR"},
	{anything, "get", anything, "KT"},
	{anything, "g", front, "J"},
	{anything, "g", anything, "K"},

	{edge + vowels, "h", vowels, "H"},
	{anything, "h", anything, ""},
	{anything, "ñ", anything, "N"},
	{anything, "ph", anything, "F"},
	{anything, "pb", anything, "P"}, // Campbell
	{anything, "q", anything, "K"},

	{"iy", "s", "l", ""}, // island
	{anything, "sh", anything, "X"},
	{anything, "schoo", anything, "SK"},
	{anything, "sche", "dm", "SK"},
	{anything, "sch", anything, "X"},
	{anything, "sc", front, "S"},

	{anything, "tion", anything, "XN"},
	{anything, "tia", anything, "X"},
	{anything, "tch", anything, "X"},
	{anything, "thom", anything, "TM"}, // Thomas
	{anything, "tham", anything, "TM"},
	{anything, "tth", anything, "0"},
	{anything, "th", anything, "0"},
	{anything, "td", anything, "T"},

	{anything, "v", anything, "F"},
	{"ao", "ux", edge, ""}, // Bordeaux
	{anything, "xc", anything, "KS"},
	{anything, "x", anything, "KS"},
	{anything, "zh", anything, "J"},
	{anything, "z", anything, "S"},
}

// fits reports whether r applies at byte i of a word that has an edge at each end.
func (r *phoneticRule) fits(word string, i int) bool {
	return strings.HasPrefix(word[i:], r.letters) &&
		allows(r.before, word[i-1]) &&
		allows(r.after, word[i+len(r.letters)])
}

func allows(neighbors string, c byte) bool {
	return neighbors == anything || strings.IndexByte(neighbors, c) >= 0
}

// codeAt returns the phonetic code of the letters at byte i of a word padded with edge, and how many bytes they take.
func codeAt(word string, i int) (code string, size int) {
	for j := range phoneticRules {
		if r := &phoneticRules[j]; r.fits(word, i) {
			return r.code, len(r.letters)
		}
	}

	isVowel := strings.IndexByte(vowels, word[i]) >= 0
	switch {
	case isVowel && i == len(edge):
		return "A", 1
	case isVowel || !isLower(word[i]):
		return "", 1
	}
	return strings.ToUpper(word[i : i+1]), 1
}

// maxCodeLen is the length at which Double Metaphone cuts a code off.
const maxCodeLen = 4

// PhoneticCode returns a code that folded words share if they sound alike. It may be empty.
func PhoneticCode(word string) string {
	word = edge + word[:min(len(word), maxWordBytes)] + edge
	code := ""
	for i := len(edge); i < len(word)-len(edge) && len(code) < maxCodeLen; {
		part, size := codeAt(word, i)
		if size == 1 && word[i+1] == word[i] { // a double letter is one sound
			size++
		}
		code += part
		i += size
	}
	return code[:min(len(code), maxCodeLen)]
}
