package syntax

import (
	"slices"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/module/builtin"
)

func TestParseAgreesWithSplit(t *testing.T) {
	const alphabet = `ax4 "'\` + "\n"
	r := rng.New(1)
	for range 20_000 {
		text := make([]byte, r.Uint64n(10))
		for i := range text {
			text[i] = alphabet[r.Uint64n(uint64(len(alphabet)))]
		}
		words, ok := Split(string(text))
		if l := Parse(string(text)); l.Open == ok || ok && !slices.Equal(l.Words, words) {
			t.Fatalf("%q: Parse gives %+v, Split %q, %v, want them to agree", text, l, words, ok)
		}
		if back, _ := Split(Quote(string(text))); !slices.Equal(back, []string{string(text)}) {
			t.Fatalf("%q comes back as %q", text, back)
		}
	}
}

func TestMatch(t *testing.T) {
	for _, c := range [][3]string{
		{"sort k get a alpha desc get b limit 0 1 by w store d", "[GET pattern ...]", ""},
		{"zadd k incr gt ", "[NX|XX] [CH] score member [score member ...]", ""},
		{"zcount k (1 +inf", "", ""},
		{`migrate h 1 "" 0 1 copy replace auth p keys`, "key [key ...]", ""},
		{"debug sleep 0", "", ""},
		{"config nonsense", "", "unknown subcommand"},
		{"zincrby k x", "", "increment must be a number"},
		{"lmove a b up", "", "expected LEFT|RIGHT LEFT|RIGHT"},
		{"expire k 1 nx nx", "", "too many arguments"},
	} {
		if m := Docs(builtin.Commands()).Match(Parse(c[0]).Words); m.Hint() != c[1] || m.Problem != c[2] {
			t.Errorf("%q: hint %q, problem %q, want %q, %q", c[0], m.Hint(), m.Problem, c[1], c[2])
		}
	}
}
