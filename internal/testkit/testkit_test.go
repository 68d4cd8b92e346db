package testkit

import (
	"bufio"
	"bytes"
	"io"
	"slices"
	"strings"
	"testing"
)

func TestSplitArgs(t *testing.T) {
	for _, c := range []struct {
		line string
		want []string
	}{
		{"", nil},
		{"  SET  k v ", []string{"SET", "k", "v"}},
		{`"a b" 'c "d"' ''`, []string{"a b", `c "d"`, ""}},
		{`"\x00\xfF\n\q\"" '\''`, []string{"\x00\xff\nq\"", "'"}},
		{`"\xg1"`, []string{"xg1"}},
	} {
		got, err := SplitArgs(c.line)
		if err != nil || !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q %v, want %q", c.line, got, err, c.want)
		}
	}
	for _, line := range []string{`"a`, `'a`, `"a"b`, `'a'b`, `"a\`} {
		if got, err := SplitArgs(line); err == nil {
			t.Errorf("%s: got %q, want an error", line, got)
		}
	}
}

func TestReplyForms(t *testing.T) {
	for _, c := range []struct{ wire, want string }{
		{"+OK\r\n", "OK"},
		{"-ERR no\r\n", "(error) ERR no"},
		{"!6\r\nERR no\r\n", "(error) ERR no"},
		{":-1\r\n", "(integer) -1"},
		{"$-1\r\n", "(nil)"},
		{"*-1\r\n", "(nil)"},
		{"_\r\n", "(nil)"},
		{"$4\r\na\"\r\n\r\n", `"a\"\r\n"`},
		{"*0\r\n", "(empty array)"},
		{"*2\r\n:1\r\n*2\r\n$1\r\na\r\n$-1\r\n", "1) (integer) 1\n2) 1) \"a\"\n   2) (nil)"},
		{"%1\r\n+k\r\n~1\r\n#t\r\n", "1# k => 1~ (true)"},
		{">1\r\n,1.5\r\n", "1> (double) 1.5"},
		{",-inf\r\n", "(double) -inf"},
		{",nan\r\n", "(double) nan"},
		{"=5\r\ntxt:a\r\n", `(verbatim) "txt:a"`},
		{"|1\r\n+a\r\n+b\r\n(12\r\n", "(bignum) 12"},
	} {
		reply, err := ReadReply(bufio.NewReader(strings.NewReader(c.wire)))
		if err != nil || reply.String() != c.want {
			t.Errorf("%q: got %q %v, want %q", c.wire, reply, err, c.want)
		}
		if string(reply.Raw) != c.wire {
			t.Errorf("Raw = %q, want %q", reply.Raw, c.wire)
		}
		for cut := range len(c.wire) {
			want := io.ErrUnexpectedEOF
			if cut == 0 {
				want = io.EOF
			}
			if _, err := ReadReply(bufio.NewReader(strings.NewReader(c.wire[:cut]))); err != want {
				t.Errorf("%q cut at %d: error %v, want %v", c.wire, cut, err, want)
			}
		}
	}
	for _, wire := range []string{
		"", "+OK\n", "\r\n", "$2\r\nabc\r\n", "$5\r\nab", "*2\r\n:1\r\n", "?\r\n", "$-2\r\n", "$99999999999\r\n",
		":\r\n", ":a\r\n", ":01\r\n", "#x\r\n", ",x\r\n", "_x\r\n", "%-1\r\n", "$01\r\na\r\n", "=1\r\na\r\n",
		"*99999999999\r\n",
	} {
		if reply, err := ReadReply(bufio.NewReader(strings.NewReader(wire))); err == nil {
			t.Errorf("%q: got %v, want an error", wire, reply)
		}
	}
}

func FuzzReadReply(f *testing.F) {
	f.Add([]byte("*2\r\n:1\r\n%1\r\n+k\r\n$1\r\nv\r\n"))
	f.Fuzz(func(t *testing.T, wire []byte) {
		reply, err := ReadReply(bufio.NewReader(bytes.NewReader(wire)))
		if err == nil && !bytes.HasPrefix(wire, reply.Raw) {
			t.Fatalf("raw %q is not what was read", reply.Raw)
		}
		_ = reply.String()
	})
}

func FuzzQuote(f *testing.F) {
	f.Add("a\x00\" \\x\n")
	f.Fuzz(func(t *testing.T, text string) {
		got, err := SplitArgs(Quote(text))
		if err != nil || len(got) != 1 || got[0] != text {
			t.Fatalf("%q came back as %q, %v", text, got, err)
		}
	})
}

func TestLogTailShowsTheCauseOfACrash(t *testing.T) {
	filler := strings.Repeat("other\n", 2*tailLines)
	if got := tailOf(filler + "panic: the cause\n" + filler); !strings.HasPrefix(got, "panic: the cause\n") {
		t.Errorf("the tail of a crash begins with %.30q, want the panic line", got)
	}
	if got := tailOf(filler + "last\n"); strings.Count(got, "\n") != tailLines-1 || !strings.HasSuffix(got, "last") {
		t.Errorf("tail = %q, want the last %d lines", got, tailLines)
	}
}

func TestServerLife(t *testing.T) {
	s := StartSigrun(t, "--appendonly", "yes", "--appendfsync", "always")
	c := s.Dial(t)
	replies := c.Pipeline([]string{"SET", "k", "v"}, []string{"INCR", "k"}, []string{"GET", "k"})
	if !replies[0].IsOK() || !replies[1].IsError() || replies[2].Text != "v" {
		t.Fatalf("Pipeline = %v, want OK, an error and v", replies)
	}
	first := s.Pid
	s.Kill9()
	s.Kill9() // twice is harmless
	if _, err := c.TryDo("PING"); err == nil {
		t.Error("a killed server answers")
	}
	s.Restart()
	if got := s.Do("GET", "k"); got.Text != "v" || s.Pid == first {
		t.Errorf("after the restart: GET = %v, pid %d, want v and a pid other than %d", got, s.Pid, first)
	}
	s.WaitLog("Ready to accept connections")
	if code := s.Stop(); code != 0 {
		t.Errorf("exit code = %d, want 0", code)
	}
}

func TestAllocs(t *testing.T) {
	buf := make([]byte, 0, 64)
	Allocs(t, 0, func() { buf = AppendCommand(buf[:0], "SET", "k", "v") })
}
