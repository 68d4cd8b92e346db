package client

import (
	"bufio"
	"io"
	"strconv"
	"strings"
	"testing"
)

func TestSnapshotAtAnyBoundary(t *testing.T) {
	mark := strings.Repeat("0123456789", 4)
	file := "start" + mark[:MarkSize-1] + "end"
	for header, body := range map[string]string{"$EOF:" + mark: file + mark, "$" + strconv.Itoa(len(file)): file} {
		read := func(first, second string) (got, rest []byte, err error) {
			in := bufio.NewReader(io.MultiReader(strings.NewReader(first), strings.NewReader(second)))
			s, err := OpenSnapshot(header, in)
			if err != nil {
				t.Fatal(err)
			}
			got, err = io.ReadAll(s)
			rest, _ = io.ReadAll(in)
			return got, rest, err
		}
		wire := body + "stream"
		for cut := range len(wire) {
			got, rest, err := read(wire[:cut], wire[cut:])
			if err != nil || string(got) != file || string(rest) != "stream" {
				t.Fatalf("%s, split at %d: got %q, %q, %v, want %q, stream, nil", header, cut, got, rest, err, file)
			}
			if _, _, err := read(wire[:cut], ""); cut < len(body) && err != io.ErrUnexpectedEOF {
				t.Fatalf("%s, truncated at %d: got %v, want io.ErrUnexpectedEOF", header, cut, err)
			}
		}
	}
}
