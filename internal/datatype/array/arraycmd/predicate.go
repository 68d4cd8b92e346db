package arraycmd

import (
	"bytes"
	"errors"
	"slices"

	"sigrun/internal/base/glob"
	"sigrun/internal/command"
	"sigrun/internal/datatype/array/ere"
	"sigrun/internal/memory/budget"
)

const (
	errEmptyRegex    = command.ReplyError("ERR regular expression is empty")
	errBackReference = command.ReplyError("ERR regular expression backreferences are not supported")
)

// comparisonsPerStep is about how many comparisons of a glob make one step of work.
const comparisonsPerStep = 4

// predicate is one test of ARGREP.
type predicate struct {
	kind    string // one of predicateKinds
	pattern []byte

	// matches and wantsLower are set by compile.
	matches    func(text []byte) bool
	wantsLower bool // matches must get the text in lower case
}

var predicateKinds = []string{"exact", "match", "glob", "re"}

func nextPredicate(args *command.Args) (p predicate) {
	for _, kind := range predicateKinds {
		if args.Flag(kind) {
			p = predicate{kind: kind, pattern: args.Next()}
			break
		}
	}
	switch {
	case p.kind == "":
		args.Fail(command.ErrSyntax)
	case p.kind == "re" && len(p.pattern) > maxRegexLen:
		args.Failf("ERR regular expression is too long, maximum is %d bytes", maxRegexLen)
	}
	return p
}

// compile prepares p for matching. With fold, it ignores the case of ASCII letters.
//
// GLOB and RE charge b for the work that they do. EXACT and MATCH are free, because each takes one quick pass at most.
func (p *predicate) compile(fold bool, b *budget.Budget) error {
	if p.kind == "re" {
		return p.compileRegex(fold, b)
	}

	// Comparing in lower case is much quicker than folding byte by byte, but it would change what a class means.
	pattern := p.pattern
	hasClass := p.kind == "glob" && slices.Contains(pattern, '[')
	if fold && !hasClass {
		pattern, p.wantsLower, fold = appendLower(nil, pattern), true, false
	}
	switch p.kind {
	case "exact":
		p.matches = func(text []byte) bool { return bytes.Equal(text, pattern) }
	case "match":
		p.matches = func(text []byte) bool { return bytes.Contains(text, pattern) }
	default:
		p.matches = func(text []byte) bool { return matchGlob(pattern, text, fold, b) }
	}
	return nil
}

// matchGlob matches text against pattern and charges the work to b. It stops early if b runs out.
func matchGlob(pattern, text []byte, fold bool, b *budget.Budget) bool {
	granted := b.StepsLeft() * comparisonsPerStep
	left := granted
	matched := glob.MatchWithin(pattern, text, fold, &left)
	b.Work(int(1 + (granted-left)/comparisonsPerStep))
	return matched
}

func (p *predicate) compileRegex(fold bool, b *budget.Budget) error {
	if len(p.pattern) == 0 {
		return errEmptyRegex
	}
	re, err := ere.Compile(p.pattern, fold, b)
	switch {
	case err == nil:
		p.matches = func(text []byte) bool { return re.Match(text, b) }
		return nil
	case b.Spent():
		return b.Err()
	case errors.Is(err, ere.ErrBackReference):
		return errBackReference
	}
	return command.Errorf("ERR invalid regular expression: %v", err)
}

// appendLower appends text with its ASCII letters in lower case.
func appendLower(dst, text []byte) []byte {
	dst = slices.Grow(dst, len(text))
	for _, c := range text {
		if 'A' <= c && c <= 'Z' {
			c += 'a' - 'A'
		}
		dst = append(dst, c)
	}
	return dst
}
