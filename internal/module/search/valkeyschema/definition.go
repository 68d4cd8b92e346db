package valkeyschema

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"

	"sigrun/internal/module/search/analysis"
	"sigrun/internal/module/search/schema"
)

// The protobuf field numbers of an index definition.
const (
	indexName        = 1
	indexPrefixes    = 2
	indexKeyType     = 3
	indexLanguage    = 4
	indexScore       = 5
	indexAttributes  = 6
	indexDB          = 8
	indexPunctuation = 9
	indexHasOffsets  = 10
	indexStopWords   = 11
	indexMinStemSize = 12
	indexSkipScan    = 13
	indexScoreField  = 14
)

// The protobuf field numbers of an attribute, and of the messages in it.
const (
	attributeName = 1
	attributePath = 2
	attributeType = 3 // a message with one of the four type fields below

	typeVector  = 1
	typeNumeric = 2
	typeTag     = 3
	typeText    = 4

	tagSeparator     = 1
	tagCaseSensitive = 2

	textSuffixTrie = 1
	textNoStem     = 2
	textWeight     = 3

	vectorDim    = 1
	vectorMetric = 3
	vectorType   = 4
	vectorHNSW   = 6
	vectorFlat   = 7

	hnswM              = 1
	hnswEFConstruction = 2
	hnswEFRuntime      = 3
)

// The keywords for the values of enumerations.
var (
	keyTypes    = map[uint64]string{1: "HASH", 2: "JSON"}
	languages   = map[uint64]string{0: "english", 1: "english"}
	metrics     = map[uint64]string{1: "L2", 2: "IP", 3: "COSINE"}
	vectorTypes = map[uint64]string{1: "FLOAT32"}
)

// The defaults of valkey-search. A definition that has them gets Sigrun's, which are nearly the same.
const (
	defaultPunctuation = `,.<>{}[]"':;!@#$%^&*()-+=~/\|?`
	defaultMinStemSize = 4
)

func readIndex(m message) Index {
	ix := Index{Name: m.text(indexName), DB: int(min(m.uint(indexDB), math.MaxInt32))}
	def, err := readSchema(ix.Name, m)
	ix.Err = cmp.Or(*m.err, err)
	if ix.Err == nil {
		ix.Schema = def
	}
	return ix
}

func readSchema(name string, m message) (*schema.Schema, error) {
	var fields [][]string
	for attribute := range m.all(indexAttributes) {
		words, err := fieldWords(message{attribute.bytes, m.err})
		if err != nil {
			return nil, err
		}
		fields = append(fields, words)
	}
	options := slices.Concat(optionWords(m), textOptionWords(m), words{"SCHEMA"})
	return schema.ParseParts(name, options, fields)
}

// words are arguments of FT.CREATE.
type words []string

func (w *words) add(more ...string) { *w = append(*w, more...) }

func (w *words) addIf(condition bool, more ...string) {
	if condition {
		w.add(more...)
	}
}

func (w *words) addList(keyword string, list []string) {
	w.add(keyword, strconv.Itoa(len(list)))
	w.add(list...)
}

func (m message) decimal(number uint64) string { return strconv.FormatUint(m.uint(number), 10) }

func optionWords(m message) (w words) {
	w.add("ON", keyTypes[m.uint(indexKeyType)], "LANGUAGE", languages[m.uint(indexLanguage)])
	w.addList("PREFIX", m.texts(indexPrefixes))
	score := math.Float32frombits(uint32(m.uint(indexScore)))
	w.addIf(m.has(indexScore), "SCORE", fmt.Sprint(score))
	w.addIf(m.has(indexScoreField), "SCORE_FIELD", m.text(indexScoreField))
	w.addIf(m.uint(indexSkipScan) != 0, "SKIPINITIALSCAN")
	return w
}

func textOptionWords(m message) (w words) {
	punctuation := m.text(indexPunctuation)
	if punctuation == "" { // versions before 1.2 have none of these options
		return nil
	}
	w.addIf(punctuation != defaultPunctuation, "PUNCTUATION", punctuation)
	w.addIf(m.uint(indexHasOffsets) == 0, "NOOFFSETS")
	minStem := cmp.Or(m.uint(indexMinStemSize), defaultMinStemSize)
	w.addIf(minStem != defaultMinStemSize, "MINSTEMSIZE", m.decimal(indexMinStemSize))
	stopWords := m.texts(indexStopWords)
	slices.Sort(stopWords)
	if !slices.Equal(stopWords, analysis.StopWords(nil).Sorted()) {
		w.addList("STOPWORDS", stopWords)
	}
	return w
}

func fieldWords(m message) (w words, err error) {
	path := m.text(attributePath)
	w.add(path, "AS", cmp.Or(m.text(attributeName), path))
	switch t := m.message(attributeType); {
	case t.has(typeNumeric):
		w.add("NUMERIC")
	case t.has(typeTag):
		tag := t.message(typeTag)
		w.add("TAG", "SEPARATOR", tag.text(tagSeparator))
		w.addIf(tag.uint(tagCaseSensitive) != 0, "CASESENSITIVE")
	case t.has(typeText):
		text := t.message(typeText)
		w.add("TEXT")
		w.addIf(text.has(textWeight), "WEIGHT", fmt.Sprint(math.Float64frombits(text.uint(textWeight))))
		w.addIf(text.uint(textNoStem) != 0, "NOSTEM")
		w.addIf(text.uint(textSuffixTrie) != 0, "WITHSUFFIXTRIE")
	case t.message(typeVector).has(vectorHNSW), t.message(typeVector).has(vectorFlat):
		w.add(vectorWords(t.message(typeVector))...)
	default:
		return nil, fmt.Errorf("the field %q has an unknown type", path)
	}
	return w, nil
}

func vectorWords(m message) words {
	options := words{
		"TYPE", vectorTypes[m.uint(vectorType)],
		"DIM", m.decimal(vectorDim),
		"DISTANCE_METRIC", metrics[m.uint(vectorMetric)],
	}
	algorithm := "FLAT"
	if m.has(vectorHNSW) {
		algorithm = "HNSW"
		graph := m.message(vectorHNSW)
		options.add("M", graph.decimal(hnswM))
		options.add("EF_CONSTRUCTION", graph.decimal(hnswEFConstruction), "EF_RUNTIME", graph.decimal(hnswEFRuntime))
	}
	w := words{"VECTOR"}
	w.addList(algorithm, options)
	return w
}
