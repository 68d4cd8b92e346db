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
	index  int  // in Directives.Users
}

// userSources remembers where the users came from at the start.
type userSources struct {
	defined map[string]definition // keyed by user name
	atStart map[string]string     // user name → the line a rewrite would have written at startup
}

// define adds a user's name and rules to d. It reports false for a duplicate.
func (u *userSources) define(d *Directives, words []string, from origin) bool {
	def := definition{from, from == fromMainFile && len(words) > 1 && words[1] == "reset", len(d.Users)}
	switch old, again := u.defined[words[0]]; {
	case !again:
		d.Users = append(d.Users, words)
	case old.resets == def.resets || old.origin == from:
		return false
	case old.origin > from:
		return true
	default:
		def.index = old.index
		d.Users[def.index] = words
	}
	u.defined[words[0]] = def
	return true
}

// userOf returns the user that a line defines, if it does.
func userOf(text string) (name string, ok bool) {
	words, ok := SplitWords(text)
	if !ok || len(words) < 2 || !strings.EqualFold(words[0], "user") {
		return "", false
	}
	return words[1], true
}

// remember notes the users' lines at the start, so that later changes show.
func (u *userSources) remember(lines []RewriteLine) {
	u.atStart = map[string]string{}
	for _, l := range lines {
		if name, ok := userOf(l.Text); ok {
			u.atStart[name] = l.Text
		}
	}
}

// forMainFile turns the lines of all users into those that the main file needs.
func (u *userSources) forMainFile(all []RewriteLine, included map[string]bool) (lines []RewriteLine) {
	deleted := maps.Clone(u.atStart)
	for _, l := range all {
		name, _ := userOf(l.Text)
		delete(deleted, name)
		from := u.defined[name].origin
		if included[name] && from != fromMainFile && l.Text == u.atStart[name] {
			continue
		}
		if included[name] || from == fromArguments {
			head := "user " + Word(name)
			l.Text = head + " reset" + strings.TrimPrefix(l.Text, head)
		}
		lines = append(lines, l)
	}
	for _, name := range slices.Sorted(maps.Keys(deleted)) {
		if included[name] { // the include will recreate the user, so disable it and drop its permissions
			lines = append(lines, RewriteLine{"user", "user " + Word(name) + " reset"})
		}
	}
	return lines
}

// addIncluded adds the users that included files may have defined at the start.
func (u *userSources) addIncluded(users map[string]bool) {
	for name, def := range u.defined {
		if def.origin == fromInclude || def.resets {
			users[name] = true
		}
	}
}
