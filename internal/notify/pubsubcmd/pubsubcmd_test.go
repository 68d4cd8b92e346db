package pubsubcmd_test

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sigrun/internal/testkit"
)

// listener is a connection that has subscribed to a channel.
func listener(t *testing.T, s *testkit.Server, proto int, channel string) *testkit.Client {
	t.Helper()
	c := s.Dial(t)
	if proto == 3 {
		c.Hello(3)
	}
	c.Send("SUBSCRIBE", channel)
	if r, err := c.ReceiveAny(); err != nil || len(r.Elems) != 3 {
		t.Fatalf("SUBSCRIBE = %s, %v, want a confirmation", r, err)
	}
	return c
}

// TestSlowListener checks that a subscriber that does not read is disconnected at its hard or soft output buffer limit,
// while the others get every message.
func TestSlowListener(t *testing.T) {
	s := testkit.StartSigrun(t, "--client-output-buffer-limit", "pubsub 16mb 4mb 1")
	const messages, size = 48, 1 << 20
	me := s.Dial(t)
	slow, soft, quick := listener(t, s, 2, "all"), listener(t, s, 3, "some"), listener(t, s, 3, "all")
	text := strings.Repeat("x", size)
	for heard := range messages { // in step, so that quick never falls behind
		me.MustDo("PUBLISH", "all", text)
		if r, err := quick.ReceiveAny(); err != nil || len(r.Elems[2].Text) != size {
			t.Fatalf("after %d messages: %v", heard, err)
		}
	}
	for range 14 { // the kernel buffers up to ten of these messages
		me.MustDo("PUBLISH", "some", text)
	}
	testkit.Eventually(t, "both are closed", func() bool {
		return me.Info("client_output_buffer_limit_disconnections") == "2"
	})
	for _, c := range []*testkit.Client{slow, soft} {
		if n := len(c.ReadAll()); n > 30<<20 {
			t.Errorf("a slow subscriber received %d bytes, want at most 30 MiB", n)
		}
	}
	// A loop closes the socket first, and ends the subscriptions afterwards.
	testkit.Eventually(t, "INFO to count one listener", func() bool { return me.Info("pubsub_clients") == "1" })
	if n := me.Do("PUBLISH", "all", "x").Int(); n != 1 {
		t.Errorf("PUBLISH = %d, want 1", n)
	}
}

// TestTimeoutSpares wants the timeout of idle clients not to apply to listeners.
func TestTimeoutSpares(t *testing.T) {
	s := testkit.StartSigrun(t, "--timeout", "1")
	idle, a := s.Dial(t), listener(t, s, 2, "a")
	monitor := s.Dial(t)
	monitor.MustDo("MONITOR")
	idle.ReadAll()
	me := s.Dial(t)
	if n := me.Do("PUBLISH", "a", "x").Int(); n != 1 {
		t.Errorf("PUBLISH = %d, want 1", n)
	}
	if r, err := a.ReceiveAny(); err != nil || r.Elems[2].Text != "x" {
		t.Errorf("received %s, %v, want the message x", r, err)
	}
	if r, err := monitor.ReceiveAny(); err != nil || !strings.HasSuffix(r.Text, `"PUBLISH" "a" "x"`) {
		t.Errorf("MONITOR = %s, %v, want the PUBLISH", r, err)
	}
}

// TestManyListeners has 10,000 clients listen to one channel.
func TestManyListeners(t *testing.T) {
	const messages = 5
	many := testkit.Cases(500, 10_000)
	s := testkit.StartSigrun(t, "--maxclients", "10100")
	me := s.Dial(t)
	var conns []net.Conn
	t.Cleanup(func() {
		for _, c := range conns {
			_ = c.Close()
		}
	})
	confirmation := "*3\r\n$9\r\nsubscribe\r\n$3\r\nall\r\n:1\r\n"
	for range many {
		c, err := net.Dial("tcp", s.Addr)
		testkit.NoError(t, err)
		conns = append(conns, c)
		_, err = io.WriteString(c, "SUBSCRIBE all\r\n")
		testkit.NoError(t, err)
	}
	testkit.Eventually(t, "all listen", func() bool { return me.Info("pubsub_clients") == fmt.Sprint(many) })
	want := confirmation
	for i := range messages {
		text := fmt.Sprint("message ", i)
		if n := me.Do("PUBLISH", "all", text).Int(); n != int64(many) {
			t.Fatalf("PUBLISH = %d, want %d", n, int64(many))
		}
		want += fmt.Sprintf("*3\r\n$7\r\nmessage\r\n$3\r\nall\r\n$%d\r\n%s\r\n", len(text), text)
	}
	got := make([]byte, len(want))
	for i, c := range conns {
		testkit.NoError(t, c.SetReadDeadline(time.Now().Add(testkit.DefaultTimeout)))
		if _, err := io.ReadFull(c, got); err != nil || string(got) != want {
			t.Fatalf("listener %d got %q, %v, want %q", i, got, err, want)
		}
		testkit.NoError(t, c.Close())
	}
	testkit.Eventually(t, "nobody listens any more", func() bool {
		return me.Info("pubsub_clients")+me.Info("pubsub_channels") == "00"
	})
}

// TestNoReplies checks that a client with CLIENT REPLY OFF still gets confirmations and messages. Those from a
// transaction arrive after it.
func TestNoReplies(t *testing.T) {
	for proto, mark := range map[string]string{"2": "*", "3": ">"} {
		s := testkit.StartSigrun(t)
		c := s.Dial(t)
		c.MustDo("HELLO", proto)
		c.Send("CLIENT", "REPLY", "OFF")
		for _, call := range []string{
			"SUBSCRIBE a", "PING", "NOPE", "UNSUBSCRIBE", "UNSUBSCRIBE", "MULTI", "PSUBSCRIBE b*", "PUBLISH b x",
			"PING", "EXEC", "QUIT",
		} {
			c.Send(strings.Fields(call)...)
		}
		push := func(words ...string) (text string) {
			text = fmt.Sprintf("%s%d\r\n", mark, len(words))
			for _, w := range words {
				if strings.HasPrefix(w, ":") || w == "_" {
					text += w + "\r\n"
				} else {
					text += fmt.Sprintf("$%d\r\n%s\r\n", len(w), w)
				}
			}
			return text
		}
		want := push("subscribe", "a", ":1") + push("unsubscribe", "a", ":0") + push("unsubscribe", "_", ":0") +
			push("psubscribe", "b*", ":1") + push("pmessage", "b*", "b", "x")
		if proto == "2" {
			want = strings.ReplaceAll(want, "_\r\n", "$-1\r\n")
		}
		if got := c.ReadAll(); !bytes.Equal(got, []byte(want)) {
			t.Errorf("RESP%s: heard %q, want %q", proto, got, want)
		}
	}
}

// TestMonitorSources wants each line to say where the command came from, and no
// secret in it.
func TestMonitorSources(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "s")
	s := testkit.StartSigrun(t, "--unixsocket", socket, "--requirepass", "secret")
	me := s.Dial(t)
	me.MustDo("AUTH", "secret")
	me.MustDo("MONITOR")
	conn, err := net.Dial("unix", socket)
	testkit.NoError(t, err)
	c := testkit.NewClient(t, conn)
	defer c.Close()
	for _, call := range [][]string{
		{"AUTH", "secret"}, {"HELLO", "3", "AUTH", "default", "secret"}, {"CONFIG", "SET", "requirepass", "other"},
		{"ACL", "SETUSER", "u", ">secret"}, {"SET", "k", "\"\\\n\r\t\a\b\x00\xff é"}, {"SELECT", "3"},
		{"BLPOP", "none", "0.01"},
	} {
		c.MustDo(call...)
	}
	for _, want := range []string{
		`[0 unix:%s] "AUTH" "(redacted)"`, `[0 unix:%s] "HELLO" "3" "AUTH" "(redacted)" "(redacted)"`,
		`[0 unix:%s] "SET" "k" "\"\\\n\r\t\a\b\x00\xff \xc3\xa9"`, `[3 unix:%s] "SELECT" "3"`,
		`[3 unix:%s] "BLPOP" "none" "0.01"`,
	} {
		r, err := me.ReceiveAny()
		testkit.NoError(t, err)
		if _, line, _ := strings.Cut(r.Text, " "); line != strings.ReplaceAll(want, "%s", socket) {
			t.Errorf("MONITOR: %s, want %s", line, want)
		}
	}
}
