package slots

import (
	"bufio"
	"strings"
	"testing"
)

func TestReadMessage(t *testing.T) {
	_, words, _ := strings.Cut(string(encode("CLUSTER SYNCSLOTS CAPA more words")), "\r\n")
	in := bufio.NewReader(strings.NewReader(words + "+next\r\n"))
	if word, err := readMessage(in, 5); word != "CAPA" || err != nil {
		t.Errorf("readMessage = %q, %v; want CAPA, nil", word, err)
	}
	if line, _ := readLine(in); line != "+next" {
		t.Errorf("line after the message = %q, want +next", line)
	}

	for end := range len(words) {
		if _, err := readMessage(bufio.NewReader(strings.NewReader(words[:end])), 5); err == nil {
			t.Errorf("readMessage accepted the truncated message %q", words[:end])
		}
	}
}
