package syntax

import (
	"slices"
	"strings"

	"sigrun/internal/command"
)

// maxReadings bounds the work for an ambiguous line.
const maxReadings = 32

// Role is what a word means in a command.
type Role uint8

// The values of Role.
const (
	Value Role = iota
	Name       // a command or subcommand name
	Token
	Key
	Mistake
)

// Match is the result of parsing the words typed so far against the command docs.
type Match struct {
	Command *command.Spec // nil if the words name none
	Roles   []Role        // each word's role, up to the first mistake
	Problem string        // describes the first mistake; "" if there is none

	names    Docs       // the commands or subcommands that may follow
	readings []sequence // the arguments that may follow; the likeliest reading comes first
}

// Match reads the start of a command.
func (d Docs) Match(words []string) Match {
	m := Match{names: d}
	for _, word := range words {
		role := m.take(word)
		m.Roles = append(m.Roles, role)
		if role == Mistake {
			m.Problem = m.complaint()
			m.names, m.readings = nil, nil
			break
		}
	}
	return m
}

// take advances the match by one word, and returns its role. After a Mistake, the match is unchanged.
func (m *Match) take(word string) Role {
	if s := m.names.find(word); s != nil {
		m.Command = s
		m.names = s.Sub
		m.readings = []sequence{sequenceOf(s.Arguments(), nil)}
		return Name
	}

	if len(m.names) == 0 && len(m.Command.Arguments()) == 0 { // DEBUG and many modules document no arguments
		return Value
	}
	var tokens, values []derivative
	for _, d := range m.derivatives() {
		switch {
		case !d.accepts(word):
		case d.item.tokenDue():
			tokens = append(tokens, d)
		default:
			values = append(values, d)
		}
	}

	if len(tokens)+len(values) == 0 {
		return Mistake
	}
	m.names, m.readings = nil, nil
	for _, d := range append(tokens, values...) {
		known := slices.ContainsFunc(m.readings, func(s sequence) bool { return slices.Equal(s, d.rest) })
		if !known && len(m.readings) < maxReadings {
			m.readings = append(m.readings, d.rest)
		}
	}

	switch {
	case len(tokens) > 0:
		return Token
	case values[0].item.Type == command.ArgKey:
		return Key
	}
	return Value
}

func (m Match) derivatives() (derivatives []derivative) {
	for _, reading := range m.readings {
		derivatives = append(derivatives, reading.derivatives()...)
	}
	return derivatives
}

// complaint says why the next word does not fit.
func (m Match) complaint() string {
	switch derivatives := m.derivatives(); {
	case m.Command == nil:
		return "unknown command"
	case len(m.names) > 0:
		return "unknown subcommand"
	case len(derivatives) == 0:
		return "too many arguments"
	case len(derivatives) > 1 || derivatives[0].item.tokenDue():
		return "expected " + m.Hint()
	default:
		return derivatives[0].item.Name + " must be a number"
	}
}

// Hint returns the synopsis of the arguments that may follow.
func (m Match) Hint() string {
	if len(m.readings) == 0 {
		return ""
	}
	return m.readings[0].join(" ")
}

// Keyword is a command, a subcommand or an option.
type Keyword struct{ Text, Summary string }

// Keywords returns the keywords that may follow and start with prefix, in upper case.
func (m Match) Keywords(prefix string) (found []Keyword) {
	add := func(text, summary string) {
		k := Keyword{strings.ToUpper(text), summary}
		if text != "" && strings.HasPrefix(k.Text, strings.ToUpper(prefix)) && !slices.Contains(found, k) {
			found = append(found, k)
		}
	}
	for _, s := range m.names {
		add(lastWord(s), s.Summary)
	}
	for _, d := range m.derivatives() {
		if d.item.tokenDue() {
			add(d.item.token(), "")
		}
	}
	return found
}

// Values returns the arguments whose values may follow.
func (m Match) Values() (args []*command.Arg) {
	for _, d := range m.derivatives() {
		if !d.item.tokenDue() {
			args = append(args, d.item.Arg)
		}
	}
	return args
}

// Viable reports whether a word that starts with prefix may follow.
func (m Match) Viable(prefix string) bool {
	mayBeInfinity := strings.HasPrefix("inf", strings.TrimLeft(prefix, "(+-"))
	mayComplete := func(d derivative) bool {
		return d.accepts(prefix+"0") || (mayBeInfinity && d.accepts("inf"))
	}
	return len(m.Keywords(prefix)) > 0 || slices.ContainsFunc(m.derivatives(), mayComplete)
}

// IsIndex reports whether one of the Values is the name of a search index.
func (m Match) IsIndex(arg *command.Arg) bool {
	return arg.Name == "index" && strings.HasPrefix(strings.ToLower(m.Command.Name), "ft.")
}
