package config

import "strings"

// Flags say how a setting may be seen and changed.
type Flags uint16

// The flags of a setting.
const (
	Immutable   Flags = 1 << iota // fixed once the server runs
	Hidden                        // CONFIG GET shows it only under its full name
	Sensitive                     // kept out of logs, histories and a quorum group's files
	Protected                     // enable-protected-configs decides who may set it
	Volatile                      // hooks run even for an unchanged value, e.g. to reload a file
	DenyLoading                   // refused while the data set loads
	MultiArg                      // takes a list of words
	Debug                         // included in crash reports
	NoEffect                      // accepted for compatibility; the log says once that the server does not act on it
	Local                         // specific to one machine, so not shared in a quorum group
	Renamed                       // Redis, or one of its releases since 7.0, knows only the alias
)

// row is one setting. def is its default as a file would spell it, without
// quotes.
type row struct {
	id    ID
	name  string
	alias string // the older name that means the same, or ""
	kind  kind
	def   string
	flags Flags
}

// has reports whether the setting has all of the flags f.
func (r *row) has(f Flags) bool { return r.flags&f == f }

// portableName returns the name of the setting that both Valkey and Redis accept.
func (r *row) portableName() string {
	if r.has(Renamed) {
		return r.alias
	}
	return r.name
}

// parse converts the words after the setting's name to a value. For a MultiArg setting, a single word is split into a
// list: CONFIG SET always passes one word, and a file may quote the list.
func (r *row) parse(in input) (stored, error) {
	if !r.has(MultiArg) {
		if len(in.words) != 1 {
			return stored{}, errWordCount
		}
	} else if len(in.words) == 1 {
		in.words = splitList(in.words[0])
	}
	return r.kind.parse(in)
}

// splitList cuts a list at each single space; the empty string is no list at
// all.
func splitList(s string) []string {
	if s == "" {
		return nil
	}
	return strings.Split(s, " ")
}
