package replies

import (
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

func TestRepliesInPieces(t *testing.T) {
	const stream = "+OK\r\n:12\r\n$3\r\na\r\n\r\n$0\r\n\r\n$-1\r\n*-1\r\n*0\r\n" +
		"*3\r\n$1\r\nx\r\n$-1\r\n:7\r\n*2\r\n*2\r\n+a\r\n+b\r\n*0\r\n+last\r\n"
	const replies, nils = 10, 3
	for cut := range len(stream) {
		var c Counter
		testkit.NoError(t, c.Add([]byte(stream[:cut])))
		testkit.NoError(t, c.Add([]byte(stream[cut:])))
		if c.Whole != replies || c.Nils != nils {
			t.Errorf("cut at %d: %d replies, %d nils; want %d, %d", cut, c.Whole, c.Nils, replies, nils)
		}
	}
	var c Counter
	for i := range len(stream) {
		testkit.NoError(t, c.Add([]byte{stream[i]}))
	}
	if c.Whole != replies || c.Nils != nils {
		t.Errorf("byte by byte: %d replies, %d nils; want %d, %d", c.Whole, c.Nils, replies, nils)
	}
}

func TestRepliesThatFail(t *testing.T) {
	for stream, want := range map[string]string{
		"+OK\r\n-ERR no\r\n":      "ERR no",
		"*2\r\n+a\r\n-ERR in\r\n": "ERR in",
		"$12x\r\n":                "bad length",
		"+OK\n":                   "malformed",
		"?x\r\n":                  "unexpected reply type",
	} {
		var c Counter
		if err := c.Add([]byte(stream)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", stream, err, want)
		}
	}
}
