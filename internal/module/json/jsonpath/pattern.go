package jsonpath

import (
	"bytes"
	"regexp/syntax"
)

const (
	maxPatterns    = 16      // compiled ones that an evaluation keeps
	maxProgramSize = 1 << 20 // in instructions

	// What compiling takes for an instruction or a byte of the source, and for a Unicode class.
	compileSteps = 32
	compileBytes = 256
	classBytes   = 16 << 10
)

// programSize is about how many instructions a parsed expression has.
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

// afford charges for compiling that many instructions, and for more bytes.
func (f *Finder) afford(instructions, more int) bool {
	size := instructions*compileBytes + more
	f.patternBytes += size
	return f.within(instructions, maxProgramSize) && f.spend(size/compileBytes*compileSteps) &&
		f.check(f.Budget.Take(size))
}

// compile returns nil if the expression is invalid or too large.
func (f *Finder) compile(source []byte) *automaton {
	classes := bytes.Count(source, []byte(`\p`)) + bytes.Count(source, []byte(`\P`))
	if !f.afford(len(source), classes*classBytes) {
		return nil
	}
	tree, err := syntax.Parse(string(source), syntax.Perl)
	if err != nil {
		return nil
	}
	if !f.afford(programSize(tree), 0) {
		return nil
	}
	program, err := syntax.Compile(tree.Simplify())
	if err != nil {
		return nil
	}
	return newAutomaton(program)
}

func (f *Finder) dropPatterns() {
	f.Budget.Release(f.patternBytes)
	f.patterns, f.patternBytes = nil, 0
}

// matches reports whether s contains a match of a regular expression. An invalid one matches nothing.
func (f *Finder) matches(s, source []byte) bool {
	p, known := f.patterns[string(source)]
	if !known {
		if f.patterns == nil || len(f.patterns) == maxPatterns {
			f.dropPatterns()
			f.patterns = map[string]*automaton{}
		}
		p = f.compile(source)
		f.patterns[string(source)] = p
	}
	return f.spend(1+len(source)/bytesPerLookup) && p != nil && p.match(s, f.spend)
}
