package definitions

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/module/search/schema"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/remote"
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
	databases[0] = 0 // even without keys
	var inDB0 []string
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
			inDB0 = names
		} else if r.Conn.Lacks(exportCommand) { // Redis lists the indexes of database 0 everywhere
			names = slices.DeleteFunc(names, func(name string) bool { return slices.Contains(inDB0, name) })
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
		replies, err := r.Conn.DoAll(ctx, remote.Command{"FT.INFO", name}, remote.Command{"FT.SYNDUMP", name})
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

// fromInfo builds a schema from the replies to FT.INFO and FT.SYNDUMP.
func fromInfo(name string, info, synonyms client.Reply) (*schema.Schema, error) {
	var fields [][]string
	for _, attribute := range info.Field("attributes").Elems {
		fields = append(fields, fieldArguments(attribute))
	}
	index, err := schema.ParseParts(name, optionArguments(info), fields)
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
	"key_type":         "ON",
	"filter":           "FILTER",
	"default_language": "LANGUAGE",
	"language_field":   "LANGUAGE_FIELD",
	"default_score":    "SCORE",
	"score_field":      "SCORE_FIELD",
	"payload_field":    "PAYLOAD_FIELD",
}

// optionArguments translates the reply to FT.INFO into the options of FT.CREATE, up to and including SCHEMA.
func optionArguments(info client.Reply) []string {
	definition := info.Field("index_definition")
	words := []string{"SCORE", "0"} // FT.INFO leaves out a default score of 0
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

// fieldArguments translates an attribute of FT.INFO into the arguments of FT.CREATE. An attribute has pairs of names
// and values, and then flags. Unknown words are passed on, so that the parser refuses them.
func fieldArguments(attribute client.Reply) []string {
	identifier, alias, kind := attribute.At(1).Text, attribute.At(3).Text, attribute.At(5).Text
	words := []string{identifier, "AS", alias, kind}

	const common = 6 // the words of these three pairs
	rest := attribute.Texts()[min(common, len(attribute.Elems)):]
	name, value := attribute.At(common).Text, attribute.At(common+1).Text
	switch {
	case name == "coord_system": // FT.CREATE takes the value alone
		rest = rest[1:]
	case name == "SEPARATOR" && value == "": // the default of a JSON index
		rest = rest[min(2, len(rest)):]
	case name == "algorithm" && value != "": // FT.CREATE takes the algorithm, a count and the parameters
		parameters := rest[2 : len(rest)-len(rest)%2]
		words = appendCounted(words, value, replaceWord(parameters, "data_type", "TYPE"))
		rest = rest[2+len(parameters):]
	}
	return append(words, rest...)
}

// replaceWord returns a copy of words in which name replaces the first occurrence of old, in any case.
func replaceWord(words []string, old, name string) []string {
	words = slices.Clone(words)
	if i := slices.IndexFunc(words, func(w string) bool { return strings.EqualFold(w, old) }); i >= 0 {
		words[i] = name
	}
	return words
}
