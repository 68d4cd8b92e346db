package config

import "strings"

// Flags say how a setting may be seen and changed.
type Flags uint16

// The flags of a setting.
const (
	Immutable   Flags = 1 << iota // fixed once the server runs
	Hidden                        // CONFIG GET shows it only under its full name
	Sensitive                     // its value is kept out of logs, histories and a quorum group's files
	Protected                     // enable-protected-configs decides who may set it
	Volatile                      // hooks run even if it is set to what it was: what it stands for may have changed
	DenyLoading                   // refused while the data set loads
	MultiArg                      // its value is a list of words
	Debug                         // its value belongs in a crash report
	NoEffect                      // accepted for compatibility; the log says once that the server does not act on it
	Local                         // it belongs to one machine, so a quorum group does not share it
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

// parse turns the words that follow the name into a value. One word that holds
// the whole list of a MultiArg setting is taken apart: CONFIG SET gives no
// other, and a file may quote the list.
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
