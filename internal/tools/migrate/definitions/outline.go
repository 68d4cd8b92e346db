package definitions

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/module/search/schema"
	"sigrun/internal/tools/migrate/remote"
)

// outline returns what FT.INFO and FT.SYNDUMP show of the indexes of database 0 and of the
// databases that have keys.
func (r *Reader) outline(ctx context.Context) (*Set, error) {
	set := newSet()
	if r.Conn.Lacks(ListCommand) {
		return set, nil
	}
	info, err := r.Conn.Info(ctx, "keyspace")
	if err != nil {
		return nil, err
	}
	databases := info.Databases()
	databases[0] = 0
	var inFirst []string
	for _, db := range slices.Sorted(maps.Keys(databases)) {
		if err := r.Conn.Select(ctx, db); err != nil {
			return nil, err
		}
		list, err := r.Conn.Do(ctx, ListCommand)
		switch {
		case remote.Unknown(err):
			return set, nil
		case remote.Refused(err):
			set.Gaps[All] = fmt.Sprintf("Indexes and dictionaries are neither copied by SCAN nor compared (%v).", err)
			return set, nil
		case err != nil:
			return nil, err
		}
		names := list.Texts()
		if db == 0 {
			inFirst = names
		} else if r.Conn.Lacks(exportCommand) { // Redis lists the indexes of database 0 everywhere
			names = slices.DeleteFunc(names, func(name string) bool { return slices.Contains(inFirst, name) })
		}
		if err := r.describe(ctx, set, db, names); err != nil {
			return nil, err
		}
	}
	return set, nil
}

// describe adds indexes of the selected database to set.
func (r *Reader) describe(ctx context.Context, set *Set, db int, names []string) error {
	for _, name := range names {
		replies, err := r.Conn.All(ctx, remote.Command{"FT.INFO", name}, remote.Command{"FT.SYNDUMP", name})
		if err != nil && !remote.Refused(err) {
			return err
		}
		var index *schema.Schema
		if err == nil {
			index, err = fromInfo(name, replies[0], replies[1])
		}
		if err != nil {
			set.unreadable(db, name, err)
			continue
		}
		set.addIndex(db, index)
	}
	return nil
}

func fromInfo(name string, info, synonyms remote.Reply) (*schema.Schema, error) {
	var fields [][]string
	for _, attribute := range info.Field("attributes").Elems {
		fields = append(fields, fieldArguments(attribute))
	}
	index, err := parse(name, optionArguments(info), fields)
	if err != nil {
		return nil, err
	}
	for i := 0; i < len(synonyms.Elems); i += 2 {
		for _, group := range synonyms.At(i + 1).Texts() {
			index.AddSynonym(group, synonyms.At(i).Text)
		}
	}
	return index, nil
}

// definitionOptions are the options of FT.CREATE by their names in FT.INFO.
var definitionOptions = map[string]string{
	"key_type": "ON", "filter": "FILTER", "default_language": "LANGUAGE", "language_field": "LANGUAGE_FIELD",
	"default_score": "SCORE", "score_field": "SCORE_FIELD", "payload_field": "PAYLOAD_FIELD",
}

func optionArguments(info remote.Reply) []string {
	definition := info.Field("index_definition")
	words := []string{"SCORE", "0"} // FT.INFO leaves that one out
	for field, option := range definitionOptions {
		if value := definition.Field(field); !value.Nil {
			words = append(words, option, value.Text)
		}
	}
	words = appendCounted(words, "PREFIX", definition.Field("prefixes").Texts())
	if stopWords := info.Field("stopwords_list"); !stopWords.Nil {
		words = appendCounted(words, "STOPWORDS", stopWords.Texts())
	}
	return slices.Concat(words, info.Field("index_options").Texts(), []string{"SCHEMA"})
}

func appendCounted(words []string, option string, list []string) []string {
	return slices.Concat(words, []string{option, strconv.Itoa(len(list))}, list)
}

// fieldArguments translates an attribute of FT.INFO. It has pairs of names and values, and then
// flags. What is unknown stays, so that the parser refuses it.
func fieldArguments(attribute remote.Reply) []string {
	const pairsOfAll = 3 // identifier, attribute and type
	words := []string{attribute.At(1).Text, "AS", attribute.At(3).Text, attribute.At(5).Text}
	rest := attribute.Texts()[min(2*pairsOfAll, len(attribute.Elems)):]
	switch first, value := attribute.At(2*pairsOfAll).Text, attribute.At(2*pairsOfAll+1).Text; {
	case first == "coord_system":
		rest = rest[1:]
	case first == "SEPARATOR" && value == "": // that of a JSON index
		rest = rest[min(2, len(rest)):]
	case first == "algorithm" && value != "":
		pairs := rest[2 : len(rest)-len(rest)%2]
		words = appendCounted(words, value, renamed(pairs, "data_type", "TYPE"))
		rest = rest[2+len(pairs):]
	}
	return append(words, rest...)
}

func renamed(words []string, old, name string) []string {
	words = slices.Clone(words)
	if i := slices.IndexFunc(words, func(w string) bool { return strings.EqualFold(w, old) }); i >= 0 {
		words[i] = name
	}
	return words
}
