package config

import (
	"slices"
	"strings"

	"sigrun/internal/base/glob"
	"sigrun/internal/base/version"
)

// A Pair is a setting's name and its value as text.
type Pair struct{ Name, Value string }

// Get answers CONFIG GET: the settings that match any of the patterns, each
// once, in ascending order of the names. A pattern without wildcards names one
// setting in any case, a hidden one too, and the answer repeats that spelling.
// A pattern with wildcards finds older names as well, and the settings of Redis 8
// if redis-version claims such a release.
func (s *Store) Get(patterns ...string) []Pair {
	var found [maxNames]bool // by entry.key
	var pairs []Pair
	for _, p := range patterns {
		if strings.ContainsAny(p, "*?[") {
			pairs = s.appendMatches(pairs, p, found[:])
			continue
		}
		e, ok := findEntry(p)
		if ok && !found[e.key()] {
			found[e.key()] = true
			pairs = append(pairs, Pair{p, s.Text(e.id)})
		}
	}
	slices.SortFunc(pairs, func(a, b Pair) int { return strings.Compare(a.Name, b.Name) })
	return pairs
}

// appendMatches appends the settings that match pattern and are not yet marked in found, and marks them.
func (s *Store) appendMatches(pairs []Pair, pattern string, found []bool) []Pair {
	asRedis8 := version.AtLeast(s.String(RedisVersion), version.Redis80)
	text := []byte(pattern)
	folds := strings.ToLower(pattern) != pattern || strings.Contains(pattern, "[") // the names are in lower case
	for _, e := range entries {
		listed := !table[e.id].has(Hidden) || asRedis8 && e.listedByRedis8()
		if !listed || !matchName(text, e.name, folds) || found[e.key()] {
			continue
		}
		found[e.key()] = true
		pairs = append(pairs, Pair{e.name, s.Text(e.id)})
	}
	return pairs
}

// matchName ignores the case only if it has to, because that is much slower.
func matchName(pattern []byte, name string, folds bool) bool {
	if folds {
		return glob.MatchFold(pattern, []byte(name))
	}
	return glob.Match(pattern, []byte(name))
}

// hiddenOfRedis8 are the Hidden settings of the core that Redis 8 has, and does not hide.
var hiddenOfRedis8 = []ID{
	SanitizeDumpPayload, SlowLogEntryMaxArgc, SlowLogEntryMaxStringLen, StreamIDMPDuration, StreamIDMPMaxSize,
}

// listedByRedis8 reports whether a pattern finds a Hidden setting on Redis 8, which has its modules built in. The names
// with a dot are those of Valkey's modules.
func (e entry) listedByRedis8() bool {
	if e.id.OfModule() {
		return !strings.Contains(e.name, ".")
	}
	return slices.Contains(hiddenOfRedis8, e.id)
}

// findEntry returns the entry of a name in any case.
func findEntry(name string) (e entry, found bool) {
	e.name = strings.ToLower(name)
	e.id, found = byName[e.name]
	return e, found
}

// maxNames bounds entry.key. A setting has a name, and perhaps an alias.
const maxNames = 2 * maxSettings

// key returns a number that no other entry has.
func (e entry) key() int {
	if e.name == table[e.id].alias {
		return maxSettings + int(e.id)
	}
	return int(e.id)
}
