package jsonpath

import (
	"bytes"
	"regexp/syntax"
)

const (
	maxPatterns    = 16      // compiled patterns that an evaluation keeps
	maxProgramSize = 1 << 20 // in instructions

	compileSteps = 32       // the work of compiling one instruction, or one byte of the source
	compileBytes = 256      // the memory for the same
	classBytes   = 16 << 10 // the memory for a Unicode class such as \pL
)

// programSize estimates how many instructions a parsed expression compiles to. Counted repetitions multiply.
func programSize(re *syntax.Regexp) int {
	size := 1
	if re.Op == syntax.OpLiteral {
		size = len(re.Rune)
	}
	for _, sub := range re.Sub {
		size += programSize(sub)
	}
	if re.Op == syntax.OpRepeat {
		size *= max(re.Min, re.Max, 1)
	}
	return min(size, maxProgramSize+1)
}

// chargeCompiling charges the work and the memory for compiling that many instructions, and for extraBytes.
func (f *Finder) chargeCompiling(instructions, extraBytes int) bool {
	size := instructions*compileBytes + extraBytes
	steps := size / compileBytes * compileSteps
	f.patternBytes += size
	return f.checkLimit(instructions, maxProgramSize) && f.spend(steps) && f.checkGranted(f.Budget.Take(size))
}

// compile returns nil if the expression is invalid or too expensive. It pays for each stage before it runs it.
func (f *Finder) compile(source []byte) *automaton {
	classes := bytes.Count(source, []byte(`\p`)) + bytes.Count(source, []byte(`\P`))
	if !f.chargeCompiling(len(source), classes*classBytes) {
		return nil
	}
	tree, err := syntax.Parse(string(source), syntax.Perl)
	if err != nil {
		return nil
	}

	if !f.chargeCompiling(programSize(tree), 0) {
		return nil
	}
	program, err := syntax.Compile(tree.Simplify())
	if err != nil {
		return nil
	}
	return newAutomaton(program)
}

// dropPatterns forgets the compiled patterns, and gives their memory back to the budget.
func (f *Finder) dropPatterns() {
	f.Budget.Release(f.patternBytes)
	f.patterns = nil
	f.patternBytes = 0
}

// matches reports whether s contains a match of a regular expression. An invalid one matches nothing.
func (f *Finder) matches(s, source []byte) bool {
	pattern, known := f.patterns[string(source)]
	if !known {
		if f.patterns == nil || len(f.patterns) == maxPatterns {
			f.dropPatterns()
			f.patterns = map[string]*automaton{}
		}
		pattern = f.compile(source)
		f.patterns[string(source)] = pattern
	}

	if !f.spend(1+len(source)/bytesPerLookup) || pattern == nil {
		return false
	}
	return pattern.match(s, f.spend)
}
