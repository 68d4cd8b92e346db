package analysis

import (
	"slices"
	"strings"
	"testing"

	"sigrun/internal/base/rng"
)

func TestChineseWords(t *testing.T) {
	for text, want := range map[string]string{
		"北京的天气很好":    "北京 的 天气 很 好",
		"上海美食":       "上海 美食",
		"向量数据库，go语言": "向量 数据库 go 语言",
	} {
		if got := strings.Join(slices.Collect(ChineseWords(text)), " "); got != want {
			t.Errorf("%s has the words %s, want %s", text, got, want)
		}
	}
}

// A query must be split into the terms of the tokenizer, and its words must lose nothing but punctuation.
func TestChineseQueriesFitTheIndex(t *testing.T) {
	r := rng.New(1)
	for i := range 300 {
		text := strings.Repeat(string(randomWord(r, "北京的天𠀀a1，")), 1+i%20)
		var terms []string
		var tk Tokenizer
		for tk.Reset([]byte(text), Chinese); tk.Next(); {
			terms = append(terms, string(tk.Word))
		}
		if got := slices.Collect(ChineseTerms(text)); !slices.Equal(got, terms) {
			t.Fatalf("%s has the terms %q, want %q", text, got, terms)
		}
		if got := strings.Join(slices.Collect(ChineseWords(text)), ""); got != strings.ReplaceAll(text, "，", "") {
			t.Fatalf("the words of %s add up to %s, want the text without its commas", text, got)
		}
	}
}
