package config

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
)

// pairsKind gives databases or users a number each. What is not mentioned keeps its number, and the value none removes
// a pair. An empty list removes all.
type pairsKind[K cmp.Ordered] struct {
	subject string // "database" or "user"
	key     func(word string) (K, bool)
	value   kind
	none    int64
}

func byDatabase(value kind, none int64) pairsKind[int] {
	number := func(word string) (int, bool) {
		db, err := strconv.Atoi(word)
		return db, err == nil && 0 <= db && db < math.MaxInt32
	}
	return pairsKind[int]{"database", number, value, none}
}

func byUser(value kind) pairsKind[string] {
	name := func(word string) (string, bool) { return word, !strings.ContainsAny(word, blanks+"\x00") }
	return pairsKind[string]{"user", name, value, 0}
}

func (k pairsKind[K]) parse(in input) (stored, error) {
	words := slices.DeleteFunc(slices.Clone(in.words), func(w string) bool { return w == "" })
	if len(words)%2 != 0 {
		return stored{}, reason("argument must be pairs of a " + k.subject + " and its value")
	}
	pairs := map[K]int64{}
	old, _ := in.old.list.(map[K]int64)
	if len(words) > 0 && !in.whole {
		maps.Copy(pairs, old)
	}
	for pair := range slices.Chunk(words, 2) {
		key, ok := k.key(pair[0])
		if !ok {
			return stored{}, fmt.Errorf("%s is no valid %s", quote(pair[0]), k.subject)
		}
		v, err := k.value.parse(input{words: pair[1:]})
		if err != nil {
			return stored{}, fmt.Errorf("%s %s: %w", k.subject, quote(pair[0]), err)
		}
		pairs[key] = v.num
		if v.num == k.none {
			delete(pairs, key)
		}
	}
	var text []string
	for _, key := range slices.Sorted(maps.Keys(pairs)) {
		text = append(text, fmt.Sprint(key), k.value.text(stored{num: pairs[key]}))
	}
	return stored{str: strings.Join(text, " "), list: pairs}, nil
}

func (pairsKind[K]) text(v stored) string { return v.str }

func (k pairsKind[K]) lines(v, _ stored) (lines []fileLine) {
	pairs := v.list.(map[K]int64)
	if len(pairs) == 0 {
		return []fileLine{{text: `""`}}
	}
	for _, key := range slices.Sorted(maps.Keys(pairs)) {
		word := fmt.Sprint(key)
		if name, isName := any(key).(string); isName {
			word = quote(name)
		}
		lines = append(lines, fileLine{word + " " + k.value.lines(stored{num: pairs[key]}, stored{})[0].text, true})
	}
	return lines
}

func (pairsKind[K]) isPairs() {}

// TakesPairs reports whether the setting gives databases or users a value each, so that setting it keeps the others.
func (id ID) TakesPairs() bool {
	_, is := table[id].kind.(interface{ isPairs() })
	return is
}

// ByDatabase returns the pairs of a setting such as DatabaseMaxMemory. The caller must not change them.
func (s *Store) ByDatabase(id ID) map[int]int64 { return listOf[map[int]int64](s, id) }

// ByUser returns the pairs of a setting such as UserMaxClients, none of which is 0. The caller must not change them.
func (s *Store) ByUser(id ID) map[string]int64 { return listOf[map[string]int64](s, id) }
