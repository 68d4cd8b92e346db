// Package automaton matches regular expressions in linear time, and counts its work in the steps of package budget.
// Callers parse and compile an expression with package regexp/syntax.
package automaton

import (
	"bytes"
	"regexp/syntax"
	"unicode/utf8"
)

const (
	instructionsPerStep   = 4
	skippedPerStep        = 8    // bytes that the prefix search skips per step
	instructionsPerCharge = 4096 // instructions run between two charges to the budget
)

// NFA matches UTF-8 text by simulating the nondeterministic automaton of an expression (Thompson, "Regular Expression
// Search Algorithm", CACM 11(6), 1968). It keeps the set of all instructions that the text so far can lead to, and
// advances them together, one character at a time. It never backtracks, so its work is linear in the text.
//
// Package regexp would do the same, but it cannot count its work or stop halfway. Nor does the size
// of a program predict the work: ^.{1,255}$ runs 3 of its 512 instructions for each character.
type NFA struct {
	program  *syntax.Prog
	prefix   []byte // literal text that every match begins with
	anchored bool   // every match begins at the start of the text

	waiting []uint32 // the instructions that wait for the next character
	todo    []uint32 // the instructions that have been reached at this position, and have not run yet
	visited []uint64 // for each instruction, the round in which it last ran
	round   uint64   // goes up for each position in each text, so that visited never needs clearing
	unpaid  int      // instructions that have run since the last charge
}

// NewNFA returns the automaton of a program. It is not safe for concurrent use.
func NewNFA(program *syntax.Prog) *NFA {
	prefix, _ := program.Prefix()
	return &NFA{
		program:  program,
		prefix:   []byte(prefix),
		anchored: program.StartCond()&syntax.EmptyBeginText != 0,
		visited:  make([]uint64, len(program.Inst)),
	}
}

// Match reports whether text contains a match. It calls spend with the steps of work that it has done,
// and returns false as soon as spend does.
func (a *NFA) Match(text []byte, spend func(steps int) bool) bool {
	a.todo = a.todo[:0]
	for at := 0; ; {
		if len(a.todo) == 0 {
			at = a.nextStart(text, at)
		}
		if at < 0 {
			a.charge(spend)
			return false
		}

		next, width := firstRune(text[at:])
		a.todo = append(a.todo, uint32(a.program.Start)) // a match may begin at any position
		matched := a.follow(lastRune(text[:at]), next)
		if matched || width == 0 {
			return a.charge(spend) && matched
		}
		if a.unpaid >= instructionsPerCharge && !a.charge(spend) {
			return false
		}
		a.consume(next)
		at += width
	}
}

// charge pays for the instructions that have run, and reports whether the match may go on.
func (a *NFA) charge(spend func(steps int) bool) bool {
	steps := a.unpaid / instructionsPerStep
	a.unpaid %= instructionsPerStep
	return spend(steps)
}

// nextStart returns the first offset from at on where a match can begin, or -1.
func (a *NFA) nextStart(text []byte, at int) int {
	if a.anchored && at > 0 {
		return -1
	}
	skipped := bytes.Index(text[at:], a.prefix)
	if skipped < 0 {
		a.unpaid += (len(text) - at) * instructionsPerStep / skippedPerStep
		return -1
	}
	a.unpaid += skipped * instructionsPerStep / skippedPerStep
	return at + skipped
}

// follow runs the instructions that consume no character, between the characters previous and next (the ε-closure).
// It reports whether that completes a match.
func (a *NFA) follow(previous, next rune) (matched bool) {
	a.round++
	a.waiting = a.waiting[:0]
	for len(a.todo) > 0 {
		pc := a.todo[len(a.todo)-1]
		a.todo = a.todo[:len(a.todo)-1]
		if a.visited[pc] == a.round {
			continue
		}
		a.visited[pc] = a.round
		a.unpaid++

		switch inst := &a.program.Inst[pc]; inst.Op {
		case syntax.InstMatch:
			return true
		case syntax.InstFail:
		case syntax.InstAlt, syntax.InstAltMatch:
			a.todo = append(a.todo, inst.Out, inst.Arg)
		case syntax.InstNop, syntax.InstCapture:
			a.todo = append(a.todo, inst.Out)
		case syntax.InstEmptyWidth:
			if inst.MatchEmptyWidth(previous, next) {
				a.todo = append(a.todo, inst.Out)
			}
		default:
			a.waiting = append(a.waiting, pc)
		}
	}
	return false
}

// consume advances the instructions that accept the character r.
func (a *NFA) consume(r rune) {
	a.unpaid += len(a.waiting)
	for _, pc := range a.waiting {
		if inst := &a.program.Inst[pc]; inst.MatchRune(r) {
			a.todo = append(a.todo, inst.Out)
		}
	}
}

// noRune stands for the edge of the text, as in package syntax.
const noRune = -1

func firstRune(text []byte) (r rune, width int) {
	if len(text) == 0 {
		return noRune, 0
	}
	return utf8.DecodeRune(text)
}

func lastRune(text []byte) rune {
	if len(text) == 0 {
		return noRune
	}
	r, _ := utf8.DecodeLastRune(text)
	return r
}
