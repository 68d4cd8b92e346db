package link

import (
	"bufio"
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

// The stream follows the mark on the same connection, so the reader must stop exactly there.
func TestMarkedReaderStopsAtTheMark(t *testing.T) {
	const mark, stream = "abcabd", "*1\r\n"
	for _, snapshot := range []string{"", "x", "abcab", "abcabcab" + strings.Repeat("ab", 40)} {
		for _, bytewise := range []bool{false, true} {
			var conn io.Reader = strings.NewReader(snapshot + mark + stream)
			if bytewise {
				conn = iotest.OneByteReader(conn)
			}
			in := bufio.NewReaderSize(conn, 16)
			got, err := io.ReadAll(&markedReader{in: in, mark: []byte(mark)})
			rest, _ := io.ReadAll(in)
			if err != nil || string(got) != snapshot || string(rest) != stream {
				t.Errorf("read %q and left %q, error %v; want %q and %q", got, rest, err, snapshot, stream)
			}
		}
	}
}
