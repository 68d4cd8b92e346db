package settings

import (
	"slices"
	"strconv"
	"strings"
)

// confine returns a user of the source without access to the other applications of a shared target.
func (c *comparison) confine(user *account) *account {
	if !c.isShared() {
		return user
	}
	confined := &account{on: user.on, noPass: user.noPass, hashes: user.hashes}
	for _, s := range c.source.permissions(user) {
		s.commands = slices.Concat(s.commands, []string{"-@admin", "-flushall", "-swapdb"})
		if len(c.Keys.Match) > 0 {
			s = s.withPatterns(c.Keys.Match)
		}
		if c.Keys.OneDB {
			s = s.withDatabase(c.Keys.SourceDB, c.Keys.TargetDB)
		}
		confined.selectors = append(confined.selectors, s)
	}
	return confined
}

// withPatterns replaces the rules for all keys. Any other pattern is the user's own choice.
func (s selector) withPatterns(patterns []string) selector {
	narrow := selector{commands: append(s.commands, "-flushdb")}
	for _, rule := range s.scope {
		access, isAllKeys := strings.CutSuffix(rule, "~*")
		if !isAllKeys {
			narrow.add(rule)
			continue
		}
		for _, pattern := range patterns {
			narrow.add(access + "~" + pattern)
		}
	}
	return narrow
}

// withDatabase allows only the database to, and only if s allows the database from.
func (s selector) withDatabase(from, to int) selector {
	narrow, databases := selector{commands: s.commands}, "db="+strconv.Itoa(to)
	for _, rule := range s.scope {
		if list, isList := strings.CutPrefix(rule, "db="); !isList && rule != "resetdbs" {
			narrow.add(rule)
		} else if !slices.Contains(strings.Split(list, ","), strconv.Itoa(from)) {
			databases = "resetdbs"
		}
	}
	narrow.add(databases)
	return narrow
}
