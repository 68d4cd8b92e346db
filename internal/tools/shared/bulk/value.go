package bulk

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"sigrun/internal/base/num"
	"sigrun/internal/storage/rdb"
)

// This file converts between readable values and DUMP payloads. An import sends every key as a payload, because
// RESTORE creates a whole key with its TTL in one step, and only if the key does not exist.

const (
	// maxReadable is the size in bytes up to which a value is exported as text.
	maxReadable = 1 << 20
	// portableVersion is an RDB version that all supported servers read.
	portableVersion = rdb.VersionRedis70

	jsonType = "ReJSON-RL"
)

// jsonModule marks a JSON document that is stored as its text.
var jsonModule = rdb.NewModuleID(jsonType, 3)

// shape is the JSON form of a value. Its parts are always strings, even scores, because JSON tools round numbers.
type shape struct {
	open, close string
	width       int // parts in each element
	description string
}

var (
	scalar = shape{"", "", 1, "a string"}
	array  = shape{"[", "]", 1, "a non-empty array of strings"}
	object = shape{"{", "}", 2, "a non-empty object of strings"}
)

// form describes a type that can be exported as text.
type form struct {
	shape
	rdbType byte
	unique  bool     // no element may repeat
	read    []string // the command that returns the parts of a collection, without the key
	encode  func(parts []string) ([]byte, error)
}

// forms is indexed by the reply to TYPE.
var forms = map[string]form{
	"string": {scalar, rdb.TypeString, false, nil, encodeStrings},
	jsonType: {scalar, rdb.TypeModule2, false, nil, encodeDocument},
	"list":   {array, rdb.TypeList, false, []string{"LRANGE", "0", "-1"}, encodeStrings},
	"set":    {array, rdb.TypeSet, true, []string{"SMEMBERS"}, encodeStrings},
	"hash":   {object, rdb.TypeHash, true, []string{"HGETALL"}, encodeStrings},
	"zset":   {object, rdb.TypeZset2, true, []string{"ZRANGE", "0", "-1", "WITHSCORES"}, encodeScores},
}

// format returns parts as JSON, in their order. It returns nil if they are missing, binary or too long.
func (s shape) format(parts []string) json.RawMessage {
	if len(parts) == 0 {
		return nil
	}
	text := bytes.NewBufferString(s.open)
	encoder := newEncoder(text)
	for i, part := range parts {
		if text.Len()+len(part) > maxReadable || !utf8.ValidString(part) {
			return nil
		}
		if i%s.width != 0 {
			text.WriteByte(':')
		} else if i > 0 {
			text.WriteByte(',')
		}
		_ = encoder.Encode(part) // a buffer does not fail
	}
	text.WriteString(s.close)
	return text.Bytes()
}

// parse undoes format. value must be valid JSON. It returns nil if value has another shape.
func (s shape) parse(value json.RawMessage) (parts []string) {
	if !bytes.HasPrefix(value, []byte(s.open)) {
		return nil
	}
	decoder := json.NewDecoder(bytes.NewReader(value))
	if s != scalar {
		_, _ = decoder.Token() // the opening bracket
	}
	for decoder.More() {
		token, _ := decoder.Token()
		part, isString := token.(string)
		if !isString {
			return nil
		}
		parts = append(parts, part)
	}
	return parts
}

// scalarInDump returns the one part of a string or a JSON document, and nil for any other payload.
func scalarInDump(dump []byte) []string {
	r := rdb.NewBytesReader(dump[1:])
	switch dump[0] {
	case rdb.TypeString:
		if text, err := r.String(); err == nil {
			return []string{string(text)}
		}
	case rdb.TypeModule2:
		module := rdb.ReadModule(r)
		text := string(module.String())
		if module.ID == jsonModule && module.End() == nil && json.Valid([]byte(text)) {
			return []string{text}
		}
	}
	return nil
}

// dumpOfValue returns the payload that RESTORE needs to create a readable value.
func dumpOfValue(kind string, value json.RawMessage) ([]byte, error) {
	f, known := forms[kind]
	if !known {
		return nil, fmt.Errorf(`the type %.40q is none of %s; any other needs "dump" instead of "value"`,
			kind, strings.Join(slices.Sorted(maps.Keys(forms)), ", "))
	}
	parts := f.parse(value)
	if parts == nil {
		return nil, fmt.Errorf("the value of a %s must be %s", kind, f.description)
	}
	if f.unique && hasDuplicate(parts, f.width) {
		return nil, fmt.Errorf("the %s contains a duplicate", kind)
	}
	body, err := f.encode(parts)
	if err != nil {
		return nil, err
	}
	dump := []byte{f.rdbType}
	if f.shape != scalar {
		dump = rdb.AppendLen(dump, uint64(len(parts)/f.width))
	}
	return rdb.AppendDumpFooterFor(append(dump, body...), 0, portableVersion), nil
}

func hasDuplicate(parts []string, width int) bool {
	seen := map[string]bool{}
	for element := range slices.Chunk(parts, width) {
		seen[element[0]] = true
	}
	return len(seen) < len(parts)/width
}

func encodeStrings(parts []string) (body []byte, _ error) {
	for _, part := range parts {
		body = rdb.AppendString(body, []byte(part), nil)
	}
	return body, nil
}

func encodeScores(parts []string) (body []byte, _ error) {
	for pair := range slices.Chunk(parts, 2) {
		score, ok := num.ParseFloat([]byte(pair[1]))
		if !ok {
			return nil, fmt.Errorf("the score %.40q is not a number that a double can hold", pair[1])
		}
		body = rdb.AppendString(body, []byte(pair[0]), nil)
		body = rdb.AppendBinaryDouble(body, score)
	}
	return body, nil
}

func encodeDocument(parts []string) ([]byte, error) {
	text := []byte(parts[0])
	if !json.Valid(text) {
		return nil, errors.New("the document is not valid JSON")
	}
	module := rdb.BeginModule(nil, jsonModule, nil)
	module.String(text)
	return module.End(), nil
}
