package ere

import (
	"errors"
	"strings"
	"testing"

	"sigrun/internal/memory/budget"
)

// The scripts of package arraycmd compare the syntax with Redis.

func TestLargeProgramsAreRefusedBeforeTheyAreBuilt(t *testing.T) {
	pattern := "((" + strings.Repeat("a", 2000) + "){250}){4}"
	if _, err := Compile([]byte(pattern), false, budget.Steps(1e6)); !errors.Is(err, budget.ErrWork) {
		t.Errorf("Compile = %v, want ErrWork", err)
	}
	if _, err := Compile([]byte("((a{200}){200}){200}"), false, nil); !errors.Is(err, errTooComplex) {
		t.Errorf("Compile = %v, want errTooComplex", err)
	}
}

// FuzzCompile wants each pattern that translates to be one that package regexp accepts, and any quoted text to match
// itself.
func FuzzCompile(f *testing.F) {
	for _, seed := range []string{
		`^(a|b*)+?[^]x-z[:digit:]-]{,2}\b$`, `(?i)*(?-i:\x{e9}|)\Q*\E{2}`, "[\x01-\xff]\xe9\\", `a|{1})(`,
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, pattern []byte) {
		p, err := Compile(pattern, true, budget.Steps(1e5))
		repeats := strings.Count(string(pattern), "{")
		if errors.Is(err, errTooComplex) && repeats < 2 && len(pattern) < 500 {
			t.Errorf("%q has a bad translation", pattern)
		}
		if err == nil {
			p.Match(pattern, nil)
		}
		if strings.Contains(string(pattern), `\E`) {
			return
		}
		p, err = Compile([]byte(`^\Q`+string(pattern)+`\E$`), false, nil)
		if err != nil || !p.Match(pattern, nil) || p.Match(append([]byte("x"), pattern...), nil) {
			t.Errorf("%q does not match just itself: %v", pattern, err)
		}
	})
}
