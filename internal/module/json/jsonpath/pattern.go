package jsonpath

import (
	"bytes"
	"errors"
	"regexp/syntax"
	"slices"
	"unicode"
	"unicode/utf8"

	"sigrun/internal/ds/automaton"
	"sigrun/internal/memory/budget"
	"sigrun/internal/module/json/jsondoc"
)

// ErrPattern is the error for an invalid regular expression behind =~.
var ErrPattern = errors.New("invalid regular expression")

const (
	maxPatterns    = 16      // compiled patterns that an evaluation keeps
	maxProgramSize = 1 << 20 // in instructions

	compileSteps = 32       // the work of compiling one instruction, or one byte of the source
	compileBytes = 256      // memory for compiling one instruction, or one byte of the source
	classBytes   = 16 << 10 // the memory for a Unicode class such as \pL
	foldSteps    = 4        // the work of finding the other cases of one character
)

// patternUse says how a regular expression is applied. The syntax is always that of Go, which includes I-Regexp
// (RFC 9485) but for the meaning of the dot.
type patternUse uint8

const (
	byOperator patternUse = iota // =~ matches anywhere in a string
	bySearch                     // search() matches anywhere, with the dot of I-Regexp
	byMatch                      // match() is like search(), but must match the whole string
)

type patternKey struct {
	source string
	use    patternUse
}

// withStandardDots makes the dots of an I-Regexp exclude the carriage return too. It leaves an expression as it is if
// that has flags, quoted text or nested classes. I-Regexp has none of those, and they can change what a dot means.
func withStandardDots(source []byte) []byte {
	var out []byte
	inClass := false
	for rest := source; len(rest) > 0; {
		startsWith := func(prefix string) bool { return bytes.HasPrefix(rest, []byte(prefix)) }
		isExtension := startsWith(`\Q`) || inClass && rest[0] == '[' ||
			!inClass && (startsWith("(?") || startsWith("[]") || startsWith("[^]"))

		token := rest[:1]
		switch {
		case isExtension:
			return source
		case rest[0] == '\\':
			token = rest[:min(2, len(rest))]
		case rest[0] == '[' || rest[0] == ']':
			inClass = rest[0] == '['
		}
		rest = rest[len(token):]

		if string(token) == "." && !inClass {
			token = []byte(`[^\n\r]`)
		}
		out = append(out, token...)
	}
	return out
}

// anchored returns an expression that matches only a whole text.
func anchored(re *syntax.Regexp) *syntax.Regexp {
	parts := []*syntax.Regexp{{Op: syntax.OpBeginText}, re, {Op: syntax.OpEndText}}
	return &syntax.Regexp{Op: syntax.OpConcat, Sub: parts}
}

// beyondLimits are the errors of package syntax for an expression that may be valid but is too large, such as a{2000}.
// They must be reported, and not treated as "no match".
var beyondLimits = []syntax.ErrorCode{syntax.ErrInvalidRepeatSize, syntax.ErrLarge, syntax.ErrNestingDepth}

// foldedCharacters estimates from above how many characters the ranges of an expression span, if that may ignore case.
// Package syntax then visits each of them, up to the last one that has cases.
func foldedCharacters(source []byte) (n int) {
	if !bytes.Contains(source, []byte("(?")) {
		return 0
	}
	lastWithCases := rune(unicode.CaseRanges[len(unicode.CaseRanges)-1].Hi)
	for rest := range bytes.SplitSeq(source, []byte("-")) {
		end, size := utf8.DecodeRune(rest)
		if size <= 1 {
			end = 0 // a range of ASCII costs no more than its text
		}
		if bytes.HasPrefix(rest, []byte(`\x{`)) {
			end = lastWithCases
		}
		n += int(min(end, lastWithCases))
	}
	return n
}

// chargeCompiling charges the work and the memory for compiling that many instructions, and for extraBytes.
func (f *Finder) chargeCompiling(instructions, extraBytes int) bool {
	size := instructions*compileBytes + extraBytes
	steps := size / compileBytes * compileSteps
	f.patternBytes += size
	return f.checkLimit(instructions, maxProgramSize) && f.spend(steps) && f.checkGranted(f.Budget.Take(size))
}

// compile returns nil if the expression is invalid or too expensive. It pays for each stage before it runs it.
func (f *Finder) compile(source []byte, use patternUse) *automaton.NFA {
	classes := bytes.Count(source, []byte(`\p`)) + bytes.Count(source, []byte(`\P`))
	if !f.chargeCompiling(len(source), classes*classBytes) || !f.spend(foldSteps*foldedCharacters(source)) {
		return nil
	}
	if use != byOperator {
		source = withStandardDots(source)
	}
	tree, err := syntax.Parse(string(source), syntax.Perl)
	if err != nil {
		invalid, _ := errors.AsType[*syntax.Error](err)
		switch {
		case f.Unlimited:
		case slices.Contains(beyondLimits, invalid.Code):
			f.err = ErrTooComplex
		case use == byOperator: // RFC 9535 allows no error in its functions
			f.err = ErrPattern
		}
		return nil
	}
	if use == byMatch {
		tree = anchored(tree)
	}

	if !f.chargeCompiling(budget.Instructions(tree), 0) {
		return nil
	}
	program, err := syntax.Compile(tree.Simplify())
	if err != nil {
		return nil
	}
	return automaton.NewNFA(program)
}

// dropPatterns forgets the compiled patterns, and gives their memory back to the budget.
func (f *Finder) dropPatterns() {
	f.Budget.Release(f.patternBytes)
	f.patterns = nil
	f.patternBytes = 0
}

// matches reports whether text matches a regular expression. It does not if the expression is invalid, or if either
// value is no string.
func (f *Finder) matches(text, expression jsondoc.Value, use patternUse) bool {
	if text.Kind() != jsondoc.String || expression.Kind() != jsondoc.String {
		return false
	}
	source := expression.Bytes()
	pattern, known := f.patterns[patternKey{string(source), use}]
	if !known {
		if f.patterns == nil || len(f.patterns) == maxPatterns {
			f.dropPatterns()
			f.patterns = map[patternKey]*automaton.NFA{}
		}
		pattern = f.compile(source, use)
		f.patterns[patternKey{string(source), use}] = pattern
	}

	if !f.spend(1+len(source)/bytesPerLookup) || pattern == nil {
		return false
	}
	return pattern.Match(text.Bytes(), f.spend)
}
