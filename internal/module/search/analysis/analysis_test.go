package analysis

import (
	"path"
	"strings"
	"testing"

	"sigrun/internal/base/rng"
)

func TestTokenizer(t *testing.T) {
	for text, want := range map[string]string{
		"Foo-bar baz_qux 3.14": "foo|bar|baz_qux|3|14",
		`a\-b c\\ d\`:          `a-b|c\|d`,
		"ÜBER\n\xffX \x01":     "über|\xffx",
		"Go语言x":                "go|语|言|x",
	} {
		var words []string
		var tk Tokenizer
		for tk.Reset([]byte(text), Chinese); tk.Next(); {
			words = append(words, string(tk.Word))
		}
		if got := strings.Join(words, "|"); got != want {
			t.Errorf("%q has the words %q, want %q", text, got, want)
		}
	}
}

func randomWord(r *rng.Source, alphabet string) (word []rune) {
	letters := []rune(alphabet)
	for range r.Uint64n(8) {
		word = append(word, letters[r.Uint64n(uint64(len(letters)))])
	}
	return word
}

func withinEdits(a, b []rune, n int) bool {
	if n < 0 || len(a) == 0 || len(b) == 0 {
		return len(a)+len(b) <= n
	}
	if a[0] == b[0] {
		return withinEdits(a[1:], b[1:], n)
	}
	return withinEdits(a[1:], b, n-1) || withinEdits(a, b[1:], n-1) || withinEdits(a[1:], b[1:], n-1)
}

func TestSimilarWords(t *testing.T) {
	r := rng.New(1)
	for i := range 20000 {
		a, b, edits := randomWord(r, "abé"), randomWord(r, "abé"), 1+i%4
		if got := NewFuzzyMatcher(string(a), edits).Matches([]byte(string(b))); got != withinEdits(a, b, edits) {
			t.Fatalf("%q and %q within %d edits: got %t, want %t", a, b, edits, got, !got)
		}
		pattern, word := string(randomWord(r, "ab*?")), string(randomWord(r, "ab"))
		want, _ := path.Match(pattern, word)
		if MatchWildcard(pattern, []byte(word), func() bool { return false }) != want {
			t.Fatalf("%q matches %q: want %t", pattern, word, want)
		}
	}
}

func TestPhoneticCode(t *testing.T) {
	for code, words := range map[string]string{
		"JN":   "john jon",
		"SM0":  "smith smyth",
		"NT":   "knight nite",
		"K0RN": "catherine kathryn",
		"STFN": "stephen steven",
	} {
		for word := range strings.FieldsSeq(words) {
			if got := PhoneticCode(word); got != code {
				t.Errorf("%s sounds like %s, want %s", word, got, code)
			}
		}
	}
}
