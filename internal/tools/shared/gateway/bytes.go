package gateway

import (
	"encoding/json"
	"errors"
	"strings"
	"unicode/utf8"

	"sigrun/internal/net/client"
	"sigrun/internal/net/resp"
)

// Bytes is a string of any bytes. In JSON each byte is the character with its number, so no byte is ever replaced.
type Bytes string

// MarshalText implements encoding.TextMarshaler.
func (b Bytes) MarshalText() ([]byte, error) {
	text := make([]byte, 0, len(b))
	for i := range len(b) {
		text = utf8.AppendRune(text, rune(b[i]))
	}
	return text, nil
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (b *Bytes) UnmarshalText(text []byte) error {
	var bytes strings.Builder
	for _, r := range string(text) {
		if r > 0xff {
			return errors.New("a string of bytes has a character above U+00FF")
		}
		bytes.WriteByte(byte(r))
	}
	*b = Bytes(bytes.String())
	return nil
}

// Command is a command line, whose words are Bytes in JSON. It is never empty.
type Command []string

// UnmarshalJSON implements json.Unmarshaler.
func (c *Command) UnmarshalJSON(text []byte) error {
	var words []Bytes
	if err := json.Unmarshal(text, &words); err != nil {
		return err
	}
	if len(words) == 0 {
		return errors.New("a command is empty")
	}
	*c = make(Command, len(words))
	for i, word := range words {
		(*c)[i] = string(word)
	}
	return nil
}

// Lines converts commands for Gateway.Run.
func Lines(commands []Command) [][]string {
	lines := make([][]string, len(commands))
	for i, c := range commands {
		lines[i] = c
	}
	return lines
}

// ForJSON returns a reply as null, Bytes, an array or {"error": text}. A number stays the text that the server sent,
// because JavaScript would round it.
func ForJSON(r client.Reply) any {
	switch {
	case r.Err != nil:
		return map[string]string{"error": r.Err.Error()}
	case r.Nil:
		return nil
	case r.Kind != resp.Array:
		return Bytes(r.Text)
	}
	return AllForJSON(r.Elems)
}

// AllForJSON converts each reply to a value that can be encoded as JSON; see ForJSON.
func AllForJSON(replies []client.Reply) []any {
	all := make([]any, len(replies))
	for i, r := range replies {
		all[i] = ForJSON(r)
	}
	return all
}
