package bulk

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"unicode/utf8"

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
	decoder := json.NewDecoder(bytes.NewReader(line))
	decoder.DisallowUnknownFields()
	err = decoder.Decode(&r)
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF):
		return r, errIncomplete
	case err != nil:
		return r, err
	case decoder.InputOffset() < int64(len(line)):
		return r, errors.New("text follows the JSON object")
	case !utf8.Valid(line):
		return r, errors.New("the text is not valid UTF-8")
	}
	return r, nil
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
	case !p.begun && r.Version != formatVersion:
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
	lines := bufio.NewScanner(file)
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
