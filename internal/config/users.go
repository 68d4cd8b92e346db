package config

import (
	"maps"
	"slices"
	"strings"
)

// A user may be defined only once, but CONFIG REWRITE changes only the main file. It leaves
// users in the included files that define them. To record a change to such a user it writes
// "user NAME reset ...", the only kind of line that may stand beside another definition.
// That line replaces the one of an included file, and yields to the command line.
// The same holds for roles.

// origin is where a line comes from. A higher one takes precedence.
type origin uint8

const (
	fromInclude origin = iota + 1
	fromMainFile
	fromArguments // the command line or standard input
)

// definition describes the line that defines a user.
type definition struct {
	origin origin
	resets bool // the line is in the main file, and its first rule is "reset"
	index  int  // in Directives.Users or Directives.Roles
}

// subject is the user or role that a line defines.
type subject struct {
	directive string // "user" or "role"
	name      string
}

// head returns the first two words of the subject's line.
func (s subject) head() string { return s.directive + " " + Word(s.name) }

// userSources remembers where the users and roles came from at the start.
type userSources struct {
	defined map[subject]definition
	atStart map[subject]string // the line that a rewrite would have written at startup
}

// define adds the name and rules of a "user" or "role" line to list. It reports false for a duplicate.
func (u *userSources) define(list *[][]string, line []string, from origin) bool {
	who, words := subject{line[0], line[1]}, line[1:]
	def := definition{from, from == fromMainFile && len(words) > 1 && words[1] == "reset", len(*list)}
	switch old, again := u.defined[who]; {
	case !again:
		*list = append(*list, words)
	case old.resets == def.resets || old.origin == from:
		return false
	case old.origin > from:
		return true
	default:
		def.index = old.index
		(*list)[def.index] = words
	}
	u.defined[who] = def
	return true
}

// subjectOf returns the user or role that a line defines, if it does.
func subjectOf(text string) (who subject, ok bool) {
	words, ok := SplitWords(text)
	if !ok || len(words) < 2 {
		return subject{}, false
	}
	who = subject{strings.ToLower(words[0]), words[1]}
	return who, who.directive == "user" || who.directive == "role"
}

// remember notes the lines of the users and roles at the start, so that later changes show.
func (u *userSources) remember(lines []RewriteLine) {
	u.atStart = map[subject]string{}
	for _, l := range lines {
		if who, ok := subjectOf(l.Text); ok {
			u.atStart[who] = l.Text
		}
	}
}

// forMainFile turns the lines of all users and roles into those that the main file needs.
func (u *userSources) forMainFile(all []RewriteLine, included map[subject]bool) (lines []RewriteLine) {
	deleted := maps.Clone(u.atStart)
	for _, l := range all {
		who, _ := subjectOf(l.Text)
		delete(deleted, who)
		from := u.defined[who].origin
		if included[who] && from != fromMainFile && l.Text == u.atStart[who] {
			continue
		}
		if included[who] || from == fromArguments {
			l.Text = who.head() + " reset" + strings.TrimPrefix(l.Text, who.head())
		}
		lines = append(lines, l)
	}
	byHead := func(a, b subject) int { return strings.Compare(a.head(), b.head()) }
	for _, who := range slices.SortedFunc(maps.Keys(deleted), byHead) {
		if included[who] { // the include will recreate the subject, so disable it and drop its permissions
			lines = append(lines, RewriteLine{who.directive, who.head() + " reset"})
		}
	}
	return lines
}

// addIncluded adds the users and roles that included files may have defined at the start.
func (u *userSources) addIncluded(subjects map[subject]bool) {
	for who, def := range u.defined {
		if def.origin == fromInclude || def.resets {
			subjects[who] = true
		}
	}
}
