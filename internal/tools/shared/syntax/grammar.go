package syntax

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/command"
)

// A command's arguments form a regular expression over words, except that neighbouring options
// may come in any order. This file matches it by partial derivatives (V. Antimirov, "Partial
// derivatives of regular expressions and finite automaton constructions", 1996): each word
// turns a sequence of what is still expected into the sequences that may remain. To print such a
// sequence is to give a hint.

// stage says how much of an argument has been typed.
type stage uint8

const (
	untouched  stage = iota
	afterToken       // the token was typed; the value comes next
	repeatable       // the argument is complete, and may be repeated
)

// item is an argument that is still expected.
type item struct {
	*command.Arg
	parent *command.Arg // nil for a top-level argument
	stage  stage
}

// sequence is the arguments that are still expected, in order.
type sequence []item

func sequenceOf(args []command.Arg, parent *command.Arg) (s sequence) {
	for i := range args {
		s = append(s, item{Arg: &args[i], parent: parent})
	}
	return s
}

func (it item) at(s stage) item        { return item{it.Arg, it.parent, s} }
func (it item) children() sequence     { return sequenceOf(it.Sub, it.Arg) }
func (it item) declaredOptional() bool { return it.Flags&command.Optional != 0 }

// tokenDue reports whether the argument's next word is its token.
func (it item) tokenDue() bool {
	switch {
	case it.Token == "":
		return false
	case it.stage == repeatable:
		return it.Flags&command.MultipleToken != 0 || it.Type == command.ArgPureToken
	}
	return it.stage == untouched
}

func (it item) token() string {
	if it.Token == command.EmptyToken {
		return ""
	}
	return it.Token
}

// required reports whether the command is incomplete without a further word for the argument.
func (it item) required() bool {
	switch {
	case it.stage == repeatable, it.stage == untouched && it.declaredOptional():
		return false
	case it.tokenDue(), len(it.Sub) == 0:
		return true
	case it.Type == command.ArgOneOf:
		return !slices.ContainsFunc(it.children(), func(choice item) bool { return !choice.required() })
	}
	return slices.ContainsFunc(it.children(), item.required)
}

// derivative is a word that may come next, and what remains after it.
type derivative struct {
	item item // the argument that consumes the word, as token or value
	rest sequence
}

// accepts reports whether word can be the derivative's next word.
func (d derivative) accepts(word string) bool {
	if d.item.tokenDue() {
		return strings.EqualFold(word, d.item.token())
	}
	switch d.item.Type {
	case command.ArgInteger, command.ArgUnixTime, command.ArgDouble:
		// Any number will do, because the docs are not exact: ZINCRBY documents an integer. "(" marks an exclusive
		// bound, and "#" an offset of BITFIELD. Time series also take a symbol for a time.
		_, err := strconv.ParseFloat(strings.TrimLeft(word, "(#"), 64)
		isSymbol := len(word) == 1 && strings.Contains("-+*$", word)
		return err == nil || isSymbol
	}
	return true
}

// derivatives returns the ways to take the argument's next word.
func (it item) derivatives() (derivatives []derivative) {
	switch {
	case it.tokenDue() && it.Type != command.ArgPureToken:
		return []derivative{{it, sequence{it.at(afterToken)}}}
	case it.Type == command.ArgBlock:
		derivatives = it.children().derivatives()
	case it.Type == command.ArgOneOf:
		for _, choice := range it.children() {
			derivatives = append(derivatives, choice.derivatives()...)
		}
	default:
		derivatives = []derivative{{item: it}}
	}

	if it.Flags&command.Multiple != 0 {
		for i := range derivatives {
			derivatives[i].rest = append(derivatives[i].rest, it.at(repeatable))
		}
	}
	return derivatives
}

// derivatives returns the ways to take the next word: by any argument up to the first that is required.
func (s sequence) derivatives() (derivatives []derivative) {
	for i, it := range s {
		for _, d := range it.derivatives() {
			for _, skipped := range s[:i] {
				if d.item.tokenDue() && it.mayPrecede(skipped) {
					d.rest = append(d.rest, skipped)
				}
			}
			derivatives = append(derivatives, derivative{d.item, append(d.rest, s[i+1:]...)})
		}
		if it.required() {
			break
		}
	}
	return derivatives
}

// mayPrecede reports whether the option earlier, which the docs list first, may still be typed after this item.
func (it item) mayPrecede(earlier item) bool {
	stillOpen := earlier.stage == untouched || earlier.tokenDue()
	return it.declaredOptional() && earlier.parent == it.parent && stillOpen
}

func (s sequence) join(separator string) string {
	parts := make([]string, len(s))
	for i, it := range s {
		parts[i] = it.synopsis()
	}
	return strings.Join(parts, separator)
}

// synopsis prints what remains of the argument, such as "[GET pattern ...]".
func (it item) synopsis() string {
	text := cmp.Or(it.Display, it.Name)
	switch it.Type {
	case command.ArgPureToken:
		text = ""
	case command.ArgBlock:
		text = it.children().join(" ")
	case command.ArgOneOf:
		text = it.children().join("|")
	}

	if it.tokenDue() {
		text = strings.TrimSpace(cmp.Or(it.token(), `""`) + " " + text)
	}
	if it.stage == repeatable {
		return "[" + text + " ...]"
	}

	if it.Flags&command.Multiple != 0 {
		text += " " + it.at(repeatable).synopsis()
	}
	if it.stage == untouched && it.declaredOptional() {
		return "[" + text + "]"
	}
	return text
}

// Synopsis returns the arguments of a command in the usual notation.
func Synopsis(s *command.Spec) string { return sequenceOf(s.Arguments(), nil).join(" ") }
