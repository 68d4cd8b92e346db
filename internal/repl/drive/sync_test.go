package drive

import (
	"bufio"
	"strings"
	"testing"

	"sigrun/internal/net/client"
	"sigrun/internal/testkit"
)

// A replica that is needed gives up the last copy of the data. A passing error must not cause that.
func TestNeedsReplica(t *testing.T) {
	const info, nobody = "$11\r\nrole:master", "*2\r\n$1\r\nc\r\n:0"
	parse := func(wire string) client.Reply {
		r, err := client.ReadReply(bufio.NewReader(strings.NewReader(wire + "\r\n")))
		testkit.NoError(t, err)
		return r
	}
	for _, c := range []struct {
		info, listeners string
		needed, known   bool
	}{
		{info, nobody, false, true},
		{info, "*2\r\n$1\r\nc\r\n:3", true, true},
		{info, "-NOPERM no rights", true, true},
		{"-ERR unknown command 'INFO'", nobody, true, true},
		{"-BUSY a script runs", nobody, false, false},
		{info, "-LOADING the data", false, false},
		{"-NOAUTH log in", "-NOAUTH log in", false, false},
		{"-ERR max number of clients reached", nobody, false, false},
	} {
		if needed, known := needsReplica(parse(c.info), parse(c.listeners)); needed != c.needed || known != c.known {
			t.Errorf("%q and %q: needed is %t, known is %t", c.info, c.listeners, needed, known)
		}
	}
}
