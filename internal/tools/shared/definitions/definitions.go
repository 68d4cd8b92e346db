// Package definitions reads, compares and copies what search keeps outside of keys: indexes with
// their aliases and synonyms, and dictionaries.
//
// Sigrun hands them out whole. Redis has no command that lists aliases or dictionaries, and its
// FT.INFO leaves out some options, so they come from a snapshot. Where that is not possible,
// FT.INFO gives an outline.
package definitions

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"sigrun/internal/module/search/schema"
	"sigrun/internal/tools/shared/remote"
)

// Set is the definitions of one server.
type Set struct {
	// Objects go by names such as "index:products" and "dictionary:slang". Outside of database 0,
	// an index is "index:3/products".
	Objects map[string]Object
	// Gaps says what could not be read. It uses the names of objects, Details and All.
	Gaps map[string]string
}

// The names of the gaps that concern all objects.
const (
	Details = "search-details" // the set is an outline
	All     = "search"         // nothing could be read
)

func newSet() *Set { return &Set{Objects: map[string]Object{}, Gaps: map[string]string{}} }

// size counts the objects, readable or not.
func (set *Set) size() int { return len(set.Objects) + len(set.Gaps) }

// fingerprint returns a text that is the same for equal sets.
func (set *Set) fingerprint() string {
	parts := map[string]map[string]string{}
	for name, o := range set.Objects {
		parts[name] = o.parts
	}
	return fmt.Sprint(parts, set.Gaps)
}

// Object is an index or a dictionary.
type Object struct {
	db     int
	schema *schema.Schema // nil for a dictionary
	create []remote.Command
	drop   []remote.Command
	parts  map[string]string // canonical texts by the name that the user sees; equal objects have equal parts
}

func indexName(db int, name string) string {
	if db == 0 {
		return "index:" + name
	}
	return "index:" + strconv.Itoa(db) + "/" + name
}

// arguments returns the FT.CREATE arguments for s: the index options, and the words for each field. It reverses
// schema.ParseParts.
func arguments(s *schema.Schema) (options []string, fields [][]string) {
	bare := *s
	bare.Fields = nil
	for _, f := range s.Fields {
		fields = append(fields, f.Words())
	}
	return bare.Words(), fields
}

// canonical returns the options and fields of s in a form that is the same on all servers.
func canonical(s *schema.Schema) (string, error) {
	options, fields := arguments(s)
	parsed, err := schema.ParseParts(s.Name, options, fields) // parsing adds the implied options
	if err != nil {
		return "", err
	}
	for _, f := range parsed.Fields {
		f.Vector.Epsilon = 0 // most snapshots do not hold it
	}
	return fmt.Sprintf("%q", parsed.Words()), nil
}

// addIndex adds an index with the commands that create it, or a gap if its schema cannot be expressed in commands.
func (set *Set) addIndex(db int, s *schema.Schema) {
	definition, err := canonical(s)
	if err != nil {
		set.unreadable(db, s.Name, err)
		return
	}
	o := index(db, s)
	o.parts["options or fields"] = definition
	set.Objects[indexName(db, s.Name)] = o
}

func index(db int, s *schema.Schema) Object {
	options, fields := arguments(s)
	create := []remote.Command{slices.Concat([]string{"FT.CREATE", s.Name}, options, fields[0])}
	for _, field := range fields[1:] {
		create = append(create, slices.Concat([]string{"FT.ALTER", s.Name, "SCHEMA", "ADD"}, field))
	}

	groups := map[string][]string{}
	for _, group := range slices.Sorted(maps.Keys(s.Groups)) {
		groups[group] = slices.Sorted(slices.Values(s.Groups[group]))
		create = append(create, slices.Concat([]string{"FT.SYNUPDATE", s.Name, group}, groups[group]))
	}

	aliases := slices.Sorted(slices.Values(s.Aliases))
	for _, alias := range aliases {
		create = append(create, remote.Command{"FT.ALIASADD", alias, s.Name})
	}
	return Object{
		db:     db,
		schema: s,
		create: create,
		drop:   []remote.Command{{"FT.DROPINDEX", s.Name}},
		parts: map[string]string{
			"synonyms": fmt.Sprintf("%q", groups),
			"aliases":  fmt.Sprintf("%q", aliases),
		},
	}
}

// unreadable records the gap for an index that cannot be read.
func (set *Set) unreadable(db int, name string, err error) {
	set.Gaps[indexName(db, name)] = fmt.Sprintf("The index %q cannot be copied or compared: %v.", name, err)
}

func (set *Set) addDictionary(name string, words []string) {
	if len(words) > 0 { // only some servers keep an empty dictionary
		set.Objects["dictionary:"+name] = dictionary(name, words)
	}
}

func dictionary(name string, words []string) Object {
	const wordsPerCommand = 1000
	slices.Sort(words)
	o := Object{parts: map[string]string{"words": fmt.Sprintf("%q", words)}}
	for some := range slices.Chunk(words, wordsPerCommand) {
		o.create = append(o.create, append(remote.Command{"FT.DICTADD", name}, some...))
		o.drop = append(o.drop, append(remote.Command{"FT.DICTDEL", name}, some...))
	}
	return o
}
