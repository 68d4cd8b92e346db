// Package ere matches byte strings against the regular expressions of ARGREP. These are POSIX extended ones, with the
// usual escapes such as \d and \b, and with (?:…) and (?i).
//
// It translates a pattern for package regexp/syntax, and package automaton matches in linear time. That syntax is for
// Unicode, whereas here each byte is a character, and only ASCII letters have a case. So the bytes above 127 become
// runes of a private use area, in both the pattern and the text.
package ere

import (
	"regexp/syntax"
	"unicode/utf8"

	"sigrun/internal/ds/automaton"
	"sigrun/internal/memory/budget"
)

// Error says what is wrong with a pattern.
type Error string

// Error implements error.
func (e Error) Error() string { return string(e) }

// The texts are those of Redis, except for the last two.
const (
	errInvalid       = Error("Invalid regexp")
	errCollating     = Error("Unknown collating element")
	errClassName     = Error("Unknown character class name")
	errBackslash     = Error("Trailing backslash")
	errNoSuchGroup   = Error("Invalid back reference")
	errOpenBracket   = Error("Missing ']'")
	errOpenGroup     = Error("Missing ')'")
	errOpenBound     = Error("Missing '}'")
	errBound         = Error("Invalid contents of {}")
	errLargeBound    = Error("Maximum repetition in {} larger than 255")
	errRange         = Error("Invalid character range")
	errRepeatedTwice = Error("Invalid use of repetition operators")
	errTooComplex    = Error("Repetitions or groups are nested too deeply")

	// ErrBackReference refuses a valid back reference, because no algorithm matches those in linear time.
	ErrBackReference = Error("Back references are not supported")
)

// What compiling costs for each instruction, roughly.
const (
	instructionBytes = 256
	instructionSteps = 32
)

// Compile compiles a pattern and charges b for that. With fold, it ignores the case of ASCII letters. The error is an
// [Error], or that of b.
func Compile(pattern []byte, fold bool, b *budget.Budget) (*automaton.DFA, error) {
	text, err := translate(pattern, fold)
	if err != nil {
		return nil, err
	}
	tree, err := syntax.Parse(text, syntax.Perl)
	if err != nil {
		return nil, errTooComplex
	}
	size := budget.Instructions(tree)
	if !b.Work(budget.Product(size, instructionSteps)) || !b.Take(budget.Product(size, instructionBytes)) {
		return nil, b.Err()
	}
	program, err := syntax.Compile(tree.Simplify())
	if err != nil {
		return nil, errTooComplex
	}
	return automaton.NewDFA(program, runeOf), nil
}

// runeOf is the rune that stands for c.
func runeOf(c byte) rune {
	const privateUse = 0xe000
	if c >= utf8.RuneSelf {
		return privateUse + rune(c)
	}
	return rune(c)
}
