package window_test

import (
	"bytes"
	"fmt"
	"testing"

	"sigrun/internal/exec/exectest"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/window"
	"sigrun/internal/net/netio"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/testkit"
)

func newWindow(r *exectest.Rig) *window.Window {
	return &window.Window{Keyspace: r.Tx.Keyspace(), Table: r.Table, Guard: &r.Guard}
}

// fill returns how many of the sessions may have more requests.
func fill(w *window.Window, sessions ...*session.Session) int {
	var ready []*netio.Conn
	for _, s := range sessions {
		ready = append(ready, s.Conn)
	}
	return len(w.Fill(ready, 100))
}

func requests(w *window.Window) (text string) {
	for i := range w.Requests {
		text += fmt.Sprintf("%s", w.Argv(&w.Requests[i]))
	}
	return text
}

func TestFillTakesWholeRequestsOfAllSessions(t *testing.T) {
	r := exectest.New(t)
	w, a, held, b := newWindow(r), r.Connect(), r.Connect(), r.Connect()
	held.Set(session.Held, true)
	a.Conn.In, held.Conn.In, b.Conn.In = []byte("mget x y\n\nnope\n*1\r\n$4\r\npi"), []byte(
		"ping\n"), []byte("*1\r\n$101\r\n")
	exectest.Equal(t, "sessions left", fill(w, a, held, b), 0)
	exectest.Equal(t, "requests", requests(w), "[mget x y][nope][]")
	exectest.Equal(t, "hash of y", w.Keys(&w.Requests[0])[1].Hash, keyspace.KeyOf([]byte("y")).Hash)
	exectest.Equal(t, "unknown command", w.Requests[1].Spec, nil)
	exectest.Contains(t, "long argument", w.Requests[2].Err, "invalid bulk length")
}

func TestKeysOfScriptsAreHashed(t *testing.T) {
	r := exectest.New(t)
	w, s := newWindow(r), r.Connect()
	s.Conn.In = []byte("evalsha f 2 x y arg\nevalsha f 3 x\nevalsha f\n")
	fill(w, s)
	for i, want := range [][]keyspace.Key{{keyspace.KeyOf([]byte("x")), keyspace.KeyOf([]byte("y"))}, {}, {}} {
		exectest.Equal(t, "keys", fmt.Sprint(w.Keys(&w.Requests[i])), fmt.Sprint(want))
	}
}

func TestWindowEnds(t *testing.T) {
	for _, c := range []struct {
		why, rules, line string
		want             int
	}{
		{"requests", "nopass", "ping\n", 64},
		{"keys", "nopass", "mget a b c d\n", 32},
		{"a possible login", ">secret", "ping\n", 1},
	} {
		r := exectest.New(t)
		r.User("default", c.rules)
		w, s := newWindow(r), r.Connect()
		s.Conn.In = bytes.Repeat([]byte(c.line), 100)
		exectest.Equal(t, "sessions left", fill(w, s), 1)
		exectest.Equal(t, "size when ended by "+c.why, len(w.Requests), c.want)
	}
}

func TestRemovedRequestsAreParsedAgain(t *testing.T) {
	r := exectest.New(t)
	s := r.Connect()
	w, other := newWindow(r), r.Connect()
	s.Conn.In, other.Conn.In = []byte("get a\nget b\n"), []byte(`get "\x63"`+"\nget d\n")
	fill(w, s, other)
	w.Advance(0)
	w.DropWaiting()
	exectest.Equal(t, "kept", requests(w), "[get a]")
	fill(w, s, other)
	exectest.Equal(t, "parsed again", requests(w), "[get b][get c][get d]")
}

func TestAllocsOfAWindow(t *testing.T) {
	r := exectest.New(t)
	s := r.Connect()
	w, ready := newWindow(r), []*netio.Conn{s.Conn}
	s.Conn.In = bytes.Repeat(testkit.AppendCommand(nil, "HGET", "k", "f"), 40)
	testkit.Allocs(t, 0, func() {
		s.Rewind(0)
		w.Fill(ready, 100)
		for i := range 40 {
			w.Advance(i)
		}
	})
}
