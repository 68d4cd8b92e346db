package bulk

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"sigrun/internal/base/textfile"
	"sigrun/internal/storage/rdb"
)

// An export is JSON Lines: a header, a line for each key, and a last line that only a complete export has.
//
//	{"sigrun_export":1}
//	{"key":"user:1","type":"hash","expires_at_ms":1798761600000,"value":{"name":"Ada"}}
//	{"key_base64":"/w==","type":"stream","dump":"FQEQ..."}
//	{"total_keys":2}
//
// A key has either a readable value (see value.go) or a DUMP payload. It never has both, so an import cannot ignore
// an edit.

const formatVersion = 1

// record is a line of an export.
type record struct {
	Version int `json:"sigrun_export,omitempty"`

	Key       *string         `json:"key,omitempty"`
	BinaryKey []byte          `json:"key_base64,omitempty"` // for a name that is not UTF-8
	Type      string          `json:"type,omitempty"`
	ExpiresAt int64           `json:"expires_at_ms,omitempty"` // Unix time
	Value     json.RawMessage `json:"value,omitempty"`
	Dump      []byte          `json:"dump,omitempty"`

	Total *int64 `json:"total_keys,omitempty"`
}

func (r *record) setName(name string) {
	if utf8.ValidString(name) {
		r.Key = &name
	} else {
		r.BinaryKey = []byte(name)
	}
}

func (r *record) name() string {
	if r.Key != nil {
		return *r.Key
	}
	return string(r.BinaryKey)
}

// newEncoder returns an encoder that leaves <, > and & readable.
func newEncoder(w io.Writer) *json.Encoder {
	encoder := json.NewEncoder(w)
	encoder.SetEscapeHTML(false)
	return encoder
}

// decodeRecord rejects what encoding/json would silently drop or replace.
func decodeRecord(line []byte) (r record, err error) {
	if !utf8.Valid(line) {
		return r, errors.New("the text is not valid UTF-8")
	}
	decoder := json.NewDecoder(bytes.NewReader(line))
	decoder.DisallowUnknownFields()
	err = decoder.Decode(&r)
	wrongType, _ := errors.AsType[*json.UnmarshalTypeError](err)
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF):
		return r, errCutOff
	case wrongType != nil && wrongType.Field != "":
		return r, fmt.Errorf("%q cannot be the %.60s", wrongType.Field, wrongType.Value)
	case err != nil:
		return r, err
	case decoder.InputOffset() < int64(len(line)):
		return r, errors.New("text follows the JSON object")
	}
	return r, cmp.Or(checkSurrogates(line), checkNames(line))
}

// checkSurrogates rejects half of a UTF-16 pair, which is no character. text must be valid JSON.
func checkSurrogates(text []byte) error {
	unit := func() rune { // of the escape that text begins with, or else 0
		if len(text) < len(`\u0000`) || text[0] != '\\' || text[1] != 'u' {
			return 0
		}
		n, _ := strconv.ParseUint(string(text[2:6]), 16, 16)
		return rune(n)
	}
	for i := bytes.IndexByte(text, '\\'); i >= 0; i = bytes.IndexByte(text, '\\') {
		text = text[i:]
		if first := unit(); utf16.IsSurrogate(first) {
			text = text[len(`\u0000`):]
			if utf16.DecodeRune(first, unit()) == utf8.RuneError {
				return fmt.Errorf(`\u%04x is half of a surrogate pair, and no character`, first)
			}
		}
		text = text[2:]
	}
	return nil
}

// checkNames rejects an object that has a name twice. Like encoding/json, it ignores case. object must be valid JSON.
func checkNames(object []byte) error {
	decoder := json.NewDecoder(bytes.NewReader(object))
	_, _ = decoder.Token() // the opening brace
	var names []string
	var value json.RawMessage
	for decoder.More() {
		token, _ := decoder.Token()
		name, _ := token.(string)
		if slices.Contains(names, strings.ToLower(name)) {
			return fmt.Errorf("%q appears twice", name)
		}
		names = append(names, strings.ToLower(name))
		_ = decoder.Decode(&value)
	}
	return nil
}

// prepareDump checks the record of a key, and converts a Value to a Dump.
func (r *record) prepareDump() (err error) {
	switch {
	case (r.Key == nil) == (r.BinaryKey == nil):
		return errors.New(`expected either "key" or "key_base64"`)
	case (r.Value == nil) == (r.Dump == nil):
		return errors.New(`expected either "value" or "dump"`)
	case r.ExpiresAt < 0:
		return errors.New(`"expires_at_ms" is negative`)
	case r.Value != nil:
		r.Dump, err = dumpOfValue(r.Type, r.Value)
		return err
	}
	if _, err := rdb.ParseDumpFooter(r.Dump, rdb.DumpOptions{Relaxed: true}); err != nil {
		return errors.New(`the checksum of "dump" is wrong`)
	}
	return nil
}

var (
	errNoExport   = errors.New(`the file is not an export: it does not begin with {"sigrun_export":1}`)
	errIncomplete = errors.New("the export is incomplete: its end is missing")
	errCutOff     = errors.New("the export is incomplete, or a record has been spread over several lines")
)

// parser checks the order of an export's lines.
type parser struct {
	begun, ended bool
	keys         int64
}

// parse returns the record of a key, or nil for any other valid line.
func (p *parser) parse(line []byte) (*record, error) {
	if len(line) == 0 {
		return nil, nil
	}
	r, err := decodeRecord(line)
	switch {
	case !p.begun && r.Version > formatVersion:
		return nil, fmt.Errorf("the export has version %d, which needs a newer Sigrun", r.Version)
	case !p.begun && r.Version != formatVersion && err != errCutOff:
		return nil, errNoExport
	case p.ended:
		return nil, errors.New("text follows the end of the export")
	case err != nil:
		return nil, err
	case !p.begun:
		p.begun = true
	case r.Total == nil:
		p.keys++
		return &r, r.prepareDump()
	case *r.Total != p.keys:
		return nil, fmt.Errorf(`"total_keys" is %d, but the file contains %d`, *r.Total, p.keys)
	default:
		p.ended = true
	}
	return nil, nil
}

// readExport calls visit for each key, with a record that has a Dump. It stops at the first invalid line.
func readExport(file io.Reader, maxLine int, visit func(*record) error) error {
	var p parser
	lines := bufio.NewScanner(textfile.NewReader(file))
	lines.Buffer(make([]byte, bufio.MaxScanTokenSize), maxLine)
	for number := 1; lines.Scan(); number++ {
		r, err := p.parse(bytes.TrimSpace(lines.Bytes()))
		if err != nil {
			return cmp.Or(lines.Err(), fmt.Errorf("line %d: %w", number, err))
		}
		if r == nil {
			continue
		}
		if err := visit(r); err != nil {
			return err
		}
	}
	switch err := lines.Err(); {
	case errors.Is(err, bufio.ErrTooLong):
		return errTooLarge
	case err != nil:
		return err
	case !p.ended:
		return errIncomplete
	}
	return nil
}
