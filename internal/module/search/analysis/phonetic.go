package analysis

import "strings"

// soundRule gives letters a code. In before and after, each byte is one allowed neighbour, and
// a blank is the edge of the word. An empty set allows all.
type soundRule struct{ before, letters, after, code string }

const vowels = "aeiouy"

// soundRules are the general rules for the primary code of Double Metaphone (Philips, 2000),
// without its exceptions for single names. The first rule that fits applies.
var soundRules = [...]soundRule{
	{" ", "g", "n", ""}, {" ", "k", "n", ""}, {" ", "p", "ns", ""}, {" ", "x", "", "S"},
	{" ", "w", vowels + "h", "A"}, {"", "w", "", ""},
	{"u", "mb", " ", "M"}, {"", "b", "", "P"},
	{"", "chae", "", "K"}, {" ", "chem", "", "KM"}, {" ", "chor", "", "KR"}, {" ", "chara", "", "KR"},
	{"", "ch", "ts", "K"}, {" aoue", "ch", "lrnmbhfvw", "K"}, {"", "ch", "", "X"}, {"", "cz", "", "S"},
	{"", "cia", "", "S"}, {"au", "cc", "ei", "KS"}, {"", "cc", "ei", "X"}, {"", "ck", "", "K"}, {"", "cq", "", "K"},
	{"", "c", "eiy", "S"}, {"", "c", "", "K"}, {"", "ç", "", "S"},
	{"", "dg", "eiy", "J"}, {"", "dt", "", "T"}, {"", "d", "", "T"},
	{"h", "rough", "", "R"}, {"cglnrt", "ough", "", "F"},
	{"cglrt", "augh", "", "F"}, {"iu", "gh", "", ""}, {"", "gh", "", "K"},
	{"", "gn", "", "N"}, {" ", "ge", "spblyirt", "K"}, {" ", "gi", "blne", "K"}, {"", "ger", "", "KR"},
	{"", "get", "", "KT"}, {"", "g", "eiy", "J"}, {"", "g", "", "K"},
	{" " + vowels, "h", vowels, "H"}, {"", "h", "", ""}, {"", "ñ", "", "N"},
	{"", "ph", "", "F"}, {"", "pb", "", "P"}, {"", "q", "", "K"},
	{"iy", "s", "l", ""}, {"", "sh", "", "X"}, {"", "schoo", "", "SK"}, {"", "sche", "dm", "SK"}, {"", "sch", "", "X"}, {"", "sc", "eiy", "S"},
	{"", "tion", "", "XN"}, {"", "tia", "", "X"}, {"", "tch", "", "X"}, {"", "thom", "", "TM"}, {"", "tham", "", "TM"},
	{"", "tth", "", "0"}, {"", "th", "", "0"}, {"", "td", "", "T"},
	{"", "v", "", "F"}, {"ao", "ux", " ", ""}, {"", "xc", "", "KS"}, {"", "x", "", "KS"}, {"", "zh", "", "J"}, {"", "z", "", "S"},
}

func (r *soundRule) fits(word string, i int) bool {
	allows := func(set string, c byte) bool { return set == "" || strings.IndexByte(set, c) >= 0 }
	return strings.HasPrefix(word[i:], r.letters) && allows(r.before, word[i-1]) && allows(r.after, word[i+len(r.letters)])
}

// soundAt returns the code of the letters at i, and how many they are.
func soundAt(word string, i int) (code string, n int) {
	for j := range soundRules {
		if r := &soundRules[j]; r.fits(word, i) {
			return r.code, len(r.letters)
		}
	}
	switch vowel := strings.IndexByte(vowels, word[i]) >= 0; {
	case vowel && i == 1:
		return "A", 1
	case vowel || word[i]-'a' >= 26:
		return "", 1
	}
	return strings.ToUpper(word[i : i+1]), 1
}

// PhoneticCode returns a code of up to four letters that folded words share if they sound alike.
func PhoneticCode(word string) string {
	const longest = 4
	word = " " + word[:min(len(word), longestWord)] + " "
	code := ""
	for i := 1; i < len(word)-1 && len(code) < longest; {
		part, n := soundAt(word, i)
		if n == 1 && word[i+1] == word[i] {
			n++
		}
		code, i = code+part, i+n
	}
	return code[:min(len(code), longest)]
}
