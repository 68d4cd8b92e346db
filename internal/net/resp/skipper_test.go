package resp

import (
	"errors"
	"testing"
)

// skipAll feeds input to a Skipper in pieces, once a Parser has seen its first known bytes. It returns what follows the
// request.
func skipAll(t *testing.T, input string, known, piece int) (rest string, err error) {
	var p Parser
	lim := Limits{MaxBulk: 100}
	if _, _, err := p.Next([]byte(input[:known]), nil, lim); err != nil || p.Announced() != 12 {
		t.Fatalf("the parser announces %d bytes (error %v), want 12", p.Announced(), err)
	}
	s, at := p.Skip(), 0
	for end := known; ; end = min(end+piece, len(input)) {
		n, last, err := s.Next([]byte(input[at:end]), lim)
		at += n
		if err != nil || last > 0 {
			return input[at+last:], err
		}
		if end == len(input) {
			t.Fatalf("%q does not end", input)
		}
	}
}

func TestSkipperFindsTheEndOfARequest(t *testing.T) {
	const head, value = "*4\r\n$3\r\nSET\r\n$12\r\n", "a\r\n$1\r\nb\r\n*1"
	for tail, want := range map[string]error{
		"\r\n$0\r\n\r\n$2\r\n\r\n\r\n": nil,
		"xx":                           ErrLineTermination,
		"\r\n$101\r\n":                 ErrBulkLength,
		"\r\n$1\r\nab\r\n":             ErrLineTermination,
	} {
		input := head + value + tail + "next"
		for known := len(head); known <= len(head+value); known++ {
			for piece := 1; piece < len(input); piece++ {
				if rest, err := skipAll(t, input, known, piece); !errors.Is(err, want) || err == nil && rest != "next" {
					t.Fatalf("%q in pieces of %d leaves %q and %v, want the error %v", input, piece, rest, err, want)
				}
			}
		}
	}
}
