package session

import (
	"bufio"
	"io"
	"strings"
	"testing"
)

func TestMarkAtAnyBoundary(t *testing.T) {
	mark := strings.Repeat("0123456789", 4)
	file := "start" + mark[:markSize-1] + "end"
	wire := file + mark + "stream"
	for cut := range len(wire) {
		var got strings.Builder
		in := bufio.NewReader(io.MultiReader(strings.NewReader(wire[:cut]), strings.NewReader(wire[cut:])))
		err := (&transfer{mark: []byte(mark)}).copy(&got, in)
		if rest, _ := io.ReadAll(in); err != nil || got.String() != file || string(rest) != "stream" {
			t.Fatalf("cut at %d: got %q, then %q, %v", cut, &got, rest, err)
		}
	}
}
