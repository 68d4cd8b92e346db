// Package decode shows compressed and serialized values as text.
//
// The values are hostile. So a decoder only describes what it reads, as a tree of texts: it knows no classes, follows
// no references, and allocates by the bytes that are there and not by the lengths that they announce. That is why no
// library does this work. Each file names the source of its format.
package decode

import (
	"bytes"
	"compress/gzip"
	"compress/zlib"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"

	"sigrun/internal/tools/shared/pretty"
)

// The limits of a view.
const (
	MaxInput  = 1 << 20   // bytes, before and after decompression
	MaxOutput = 256 << 10 // bytes of text
	maxDepth  = 64
	maxWindow = 16 << 20 // bytes of zstd's history
)

// View is a value as text.
type View struct {
	Formats []string `json:"formats"` // from the outside in, such as gzip and JSON; empty if none is known
	Text    string   `json:"text"`
	Error   string   `json:"error"`
	Choices []string `json:"choices"` // the formats that Value takes
}

// compressions are the supported compression formats, recognized by their magic bytes.
var compressions = []struct {
	name   string
	magics []string
	open   func(io.Reader) (io.Reader, error)
}{
	{"gzip", []string{"\x1f\x8b"}, func(r io.Reader) (io.Reader, error) { return gzip.NewReader(r) }},
	{"zlib", []string{"\x78\x01", "\x78\x5e", "\x78\x9c", "\x78\xda"},
		func(r io.Reader) (io.Reader, error) { return zlib.NewReader(r) }},
	{"zstd", []string{"\x28\xb5\x2f\xfd"}, func(r io.Reader) (io.Reader, error) {
		// Without concurrency it starts no goroutine, and needs no Close.
		return zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(maxWindow))
	}},
	{"LZ4", []string{"\x04\x22\x4d\x18"}, func(r io.Reader) (io.Reader, error) { return lz4.NewReader(r), nil }},
	{"Snappy", []string{"\xff\x06\x00\x00sNaPpY"}, func(r io.Reader) (io.Reader, error) {
		return s2.NewReader(r), nil
	}},
}

// serializations are tried in this order. The last two have no signature, and short texts often parse as them.
var serializations = []struct {
	name       string
	read       func(*reader) *node
	onlyBinary bool // never auto-detected for valid text
}{
	{"Java", readJava, false},
	{"Ruby Marshal", readMarshal, false},
	{"igbinary", readIgbinary, false},
	{"pickle", readPickle, false},
	{"PHP", readPHP, false},
	{"MessagePack", readMessagePack, true},
	{"Protobuf", readProtobuf, true},
}

// Value decompresses data if it is compressed, and decodes it. format is one of View.Choices, or "" for the first that
// accounts for every byte.
func Value(data []byte, format string) View {
	v := View{Formats: []string{}}
	for _, s := range serializations {
		v.Choices = append(v.Choices, s.name)
	}
	data, err := v.decompress(data)
	if err == nil {
		err = v.deserialize(data, format)
	}
	if err != nil {
		v.Error = err.Error()
	}
	if len(v.Text) > MaxOutput {
		v.Text = strings.ToValidUTF8(v.Text[:MaxOutput], "") + "\n(truncated)"
	}
	return v
}

var errTooLarge = errors.New("the console cannot decode values of more than 1 MB")

func (v *View) decompress(data []byte) ([]byte, error) {
	for _, c := range compressions {
		if !slices.ContainsFunc(c.magics, func(magic string) bool { return bytes.HasPrefix(data, []byte(magic)) }) {
			continue
		}
		plain, err := c.open(bytes.NewReader(data))
		if err == nil {
			data, err = io.ReadAll(io.LimitReader(plain, MaxInput+1))
		}
		if err != nil {
			return nil, fmt.Errorf("the value looks like %s, but cannot be decompressed: %w", c.name, err)
		}
		v.Formats = append(v.Formats, c.name)
		break
	}
	if len(data) > MaxInput {
		return nil, errTooLarge
	}
	return data, nil
}

func (v *View) deserialize(data []byte, format string) error {
	if text, ok := pretty.IndentJSON(string(data)); ok && format == "" {
		v.Formats, v.Text = append(v.Formats, "JSON"), text
		return nil
	}
	for _, s := range serializations {
		mayGuess := format == "" && !(s.onlyBinary && isText(data))
		if s.name != format && !mayGuess {
			continue
		}
		r := &reader{data: data}
		root := s.read(r)
		if r.more() {
			r.fail("bytes after the end")
		}
		if r.err == nil {
			v.Formats, v.Text = append(v.Formats, s.name), string(root.appendTo(nil, 0))
			return nil
		}
		if s.name == format {
			return fmt.Errorf("this is not %s: %w", format, r.err)
		}
	}
	v.Text = string(data)
	if !isText(data) {
		v.Text = pretty.Escape(v.Text, `\`)
	}
	return nil
}

func isText(data []byte) bool {
	isControl := func(r rune) bool { return r < ' ' && r != '\n' && r != '\r' && r != '\t' }
	return utf8.Valid(data) && !bytes.ContainsFunc(data, isControl)
}
