package syntax

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/command"
)

// A command's arguments form a regular expression over words, except that neighbouring options
// may come in any order. This file matches it by partial derivatives (Antimirov, 1996): each word
// turns a sequence of what is still expected into the sequences that may remain. To print such a
// sequence is to give a hint.

// stage says how much of an argument has been typed.
type stage uint8

const (
	untouched  stage = iota
	afterToken       // its value is due
	repeatable       // it is complete, and may come again
)

// item is an argument that is still expected.
type item struct {
	*command.Arg
	parent *command.Arg // nil at the top
	stage  stage
}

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
	repeatsToken := it.Flags&command.MultipleToken != 0 || it.Type == command.ArgPureToken
	return it.Token != "" && (it.stage == untouched || it.stage == repeatable && repeatsToken)
}

func (it item) token() string {
	if it.Token == command.EmptyToken {
		return ""
	}
	return it.Token
}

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

// move is a word that may come next, and what remains after it.
type move struct {
	item item // takes the word, as its token if that is due
	rest sequence
}

func (m move) accepts(word string) bool {
	if m.item.tokenDue() {
		return strings.EqualFold(word, m.item.token())
	}
	switch m.item.Type {
	case command.ArgInteger, command.ArgUnixTime, command.ArgDouble: // ZINCRBY documents an integer, but takes any number
		_, err := strconv.ParseFloat(strings.TrimLeft(word, "(#"), 64) // exclusive bounds; BITFIELD's offsets
		return err == nil
	}
	return true
}

func (it item) moves() (moves []move) {
	switch {
	case it.tokenDue() && it.Type != command.ArgPureToken:
		return []move{{it, sequence{it.at(afterToken)}}}
	case it.Type == command.ArgBlock:
		moves = it.children().moves()
	case it.Type == command.ArgOneOf:
		for _, choice := range it.children() {
			moves = append(moves, choice.moves()...)
		}
	default:
		moves = []move{{item: it}}
	}
	if it.Flags&command.Multiple != 0 {
		for i := range moves {
			moves[i].rest = append(moves[i].rest, it.at(repeatable))
		}
	}
	return moves
}

func (s sequence) moves() (moves []move) {
	for i, it := range s {
		for _, m := range it.moves() {
			for _, skipped := range s[:i] {
				if m.item.tokenDue() && it.mayPrecede(skipped) {
					m.rest = append(m.rest, skipped)
				}
			}
			moves = append(moves, move{m.item, append(m.rest, s[i+1:]...)})
		}
		if it.required() {
			break
		}
	}
	return moves
}

// mayPrecede reports whether an earlier option is still allowed after it.
func (it item) mayPrecede(earlier item) bool {
	return it.declaredOptional() && earlier.parent == it.parent && (earlier.stage == untouched || earlier.tokenDue())
}

func (s sequence) join(separator string) string {
	parts := make([]string, len(s))
	for i, it := range s {
		parts[i] = it.synopsis()
	}
	return strings.Join(parts, separator)
}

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
func Synopsis(s *command.Spec) string { return sequenceOf(s.Args, nil).join(" ") }
