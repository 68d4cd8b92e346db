package exec

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"sigrun/internal/exec/exectest"
	"sigrun/internal/exec/session"
	"sigrun/internal/net/netio"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/testkit"
)

// fill fills win from the sessions' input, and returns how many of them may have more requests.
func fill(win *window, sessions ...*session.Session) int {
	var ready []*netio.Conn
	for _, s := range sessions {
		ready = append(ready, s.Conn)
	}
	return len(win.fill(ready, 100))
}

func requests(win *window) (text string) {
	for i := range win.requests {
		text += fmt.Sprintf("%s", win.argvOf(&win.requests[i]))
	}
	return text
}

func TestFillTakesWholeRequestsOfAllSessions(t *testing.T) {
	r := newWorkerRig(t)
	win, a, held, b := &r.w.window, r.Connect(), r.Connect(), r.Connect()
	held.Set(session.Held, true)
	a.Conn.In, held.Conn.In, b.Conn.In = []byte("mget x y\n\nnope\n*1\r\n$4\r\npi"), []byte(
		"ping\n"), []byte("*1\r\n$101\r\n")
	exectest.Equal(t, "sessions left", fill(win, a, held, b), 0)
	exectest.Equal(t, "requests", requests(win), "[mget x y][nope][]")
	exectest.Equal(t, "hash of y", win.keysOf(&win.requests[0])[1].Hash, keyspace.KeyOf([]byte("y")).Hash)
	exectest.Equal(t, "unknown command", win.requests[1].spec, nil)
	exectest.Contains(t, "long argument", win.requests[2].err, "invalid bulk length")
}

func TestKeysOfScriptsAreHashed(t *testing.T) {
	r := newWorkerRig(t)
	win, s := &r.w.window, r.Connect()
	s.Conn.In = []byte("evalsha f 2 x y arg\nevalsha f 3 x\nevalsha f\n")
	fill(win, s)
	for i, want := range [][]keyspace.Key{{keyspace.KeyOf([]byte("x")), keyspace.KeyOf([]byte("y"))}, {}, {}} {
		exectest.Equal(t, "keys", fmt.Sprint(win.keysOf(&win.requests[i])), fmt.Sprint(want))
	}
}

func TestWindowEnds(t *testing.T) {
	for _, c := range []struct {
		why, rules, line string
		want             int
	}{
		{"requests", "nopass", "ping\n", 64},
		{"keys", "nopass", "mget a b c d\n", 32},
		{"arguments", "nopass", "hset k" + strings.Repeat(" f v", 255) + "\n", 4},
		{"a possible login", ">secret", "ping\n", 1},
	} {
		r := newWorkerRig(t)
		r.User("default", c.rules)
		win, s := &r.w.window, r.Connect()
		s.Conn.In = bytes.Repeat([]byte(c.line), 100)
		exectest.Equal(t, "sessions left", fill(win, s), 1)
		exectest.Equal(t, "size when ended by "+c.why, len(win.requests), c.want)
	}
}

func TestRemovedRequestsAreParsedAgain(t *testing.T) {
	r := newWorkerRig(t)
	s := r.Connect()
	win, other := &r.w.window, r.Connect()
	s.Conn.In, other.Conn.In = []byte("get a\nget b\n"), []byte(`get "\x63"`+"\nget d\n")
	fill(win, s, other)
	win.advance(0)
	win.dropWaiting()
	exectest.Equal(t, "kept", requests(win), "[get a]")
	fill(win, s, other)
	exectest.Equal(t, "parsed again", requests(win), "[get b][get c][get d]")
}

func TestAllocsOfAWindow(t *testing.T) {
	r := newWorkerRig(t)
	s := r.Connect()
	win, ready := &r.w.window, []*netio.Conn{s.Conn}
	s.Conn.In = bytes.Repeat(testkit.AppendCommand(nil, "HGET", "k", "f"), 40)
	testkit.Allocs(t, 0, func() {
		s.Rewind(0)
		win.fill(ready, 100)
		for i := range 40 {
			win.advance(i)
		}
	})
}
