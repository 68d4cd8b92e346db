package cli

import (
	"context"
	"fmt"
	"strings"

	"sigrun/internal/tools/cli/session"
	"sigrun/internal/tools/shared/syntax"
)

// hinter returns the function that gives the hint for a line.
func (p *program) hinter() func(line string) string {
	_ = p.session.Connect(context.Background()) // without a server, the built-in docs apply
	docs := p.plain.Docs()
	return func(line string) string {
		words, _ := syntax.Parse(line).Finished()
		return docs.Match(words).Hint()
	}
}

func (p *program) printHint() error {
	p.session.Printf("%s\n", p.hinter()(p.given["--test_hint"]))
	return nil
}

// checkHints reads a file whose lines hold an input and the hint that it should get.
func (p *program) checkHints() error {
	text, err := readFile(p.given["--test_hint_file"])
	if err != nil {
		return err
	}
	s, hint := p.session, p.hinter()
	passed, total := 0, 0
	for line := range strings.Lines(text) {
		words, ok := syntax.Split(line)
		if !ok || len(words) == 0 || line[0] == '#' {
			continue
		}
		if len(words) == 1 {
			return fmt.Errorf("Missing expected hint for input '%s'", words[0])
		}
		input, want := words[0], words[1]
		got := hint(input)
		if p.has("--verbose") {
			s.Printf("Input: '%s', Expected: '%s', Hint: '%s'\n", input, want, got)
		}
		total++
		if got == want {
			passed++
		} else {
			s.Logf("Test case '%s' FAILED: expected '%s', got '%s'", input, want, got)
		}
	}

	if passed < total {
		s.Printf("FAILURE: %d/%d passed\n", passed, total)
		return session.ErrReported
	}
	s.Printf("SUCCESS: %d/%d passed\n", passed, total)
	return nil
}
