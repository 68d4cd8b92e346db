package jsonpath

import (
	"regexp"
	"strings"
	"testing"
)

func FuzzAutomatonAgreesWithRegexp(f *testing.F) {
	patterns := []string{
		``, `^`, `$`, `^$`, `a`, `ab`, `^ab`, `ab$`, `a|^b`, `(a*)*b`, `(|a)+$`, `a{2,3}b`, `^.{1,3}$`, `aab+?`,
		`(?i)straße`, `(?i)K`, `(?m)^b$`, `(?s)a.b`, `a.b`, `\bab\b`, `\Bb`, `[^a]`, `\pL{2}`, `é`, `\x{fffd}`,
		`[^\x00-\x{10ffff}]`, `a\z`, `$^`, `(`,
	}
	texts := []string{"", "a", "b", "ab", "aaab", "ba ab", "a\nb", "a-b", "STRAßE", "\u212a", "café", "a\xffb", "\xc3"}
	for _, pattern := range patterns {
		for _, text := range texts {
			f.Add(pattern, text)
		}
	}
	f.Fuzz(func(t *testing.T, pattern, text string) {
		finder := Finder{Unlimited: true}
		a := finder.compile([]byte(pattern), byOperator)
		re, err := regexp.Compile(pattern)
		if (a == nil) != (err != nil) && finder.err == nil {
			t.Fatalf("%q: compiled %v, but regexp says %v", pattern, a != nil, err)
		}
		if a == nil {
			return
		}
		for _, s := range []string{text, "x" + text, text} { // nothing may be left from the text before
			if got := a.Match([]byte(s), func(int) bool { return true }); got != re.MatchString(s) {
				t.Fatalf("%q in %q: Match = %v, want %v", pattern, s, got, !got)
			}
		}
	})
}

func TestUsualPatternsCostAFewPasses(t *testing.T) {
	for pattern, text := range map[string]string{
		`^.{1,255}$`: strings.Repeat("name ", 40),
		`^[a-z0-9._-]{1,64}@[a-z0-9.-]{1,255}\.[a-z]{2,63}$`: "first.last@mail.example.org",
		`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`:          "id 123e4567-e89b-12d3-a456-426614174000",
	} {
		steps := 0
		matched := new(Finder).compile([]byte(pattern), byOperator).Match([]byte(text), func(n int) bool {
			steps += n
			return true
		})
		if !matched || steps > 3*len(text) {
			t.Errorf("%s: Match = %v in %d steps, want true in at most %d", pattern, matched, steps, 3*len(text))
		}
	}
}

func TestMatchStopsWhenItIsNotPaid(t *testing.T) {
	bills := 0
	a := new(Finder).compile([]byte(`x{99}y`), byOperator)
	matched := a.Match([]byte(strings.Repeat("x", 10_000)+"y"), func(int) bool {
		bills++
		return false
	})
	if matched || bills != 1 {
		t.Errorf("Match = %v after %d charges, want false after 1", matched, bills)
	}
}
