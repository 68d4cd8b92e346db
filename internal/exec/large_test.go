package exec

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/config"
	"sigrun/internal/exec/session"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/testkit"
)

// TestSlowReaders has many clients request a large string, and read the reply only after the key has changed. Each must
// get the value as of its request, which the server pins instead of copying.
func TestSlowReaders(t *testing.T) {
	const size, clients, versions = 16 << 20, 4, 3
	r := newRig(t, 1, clock.Real)
	c := r.dial()
	var conns []net.Conn
	for v := range versions {
		c.MustDo("SET", "k", strings.Repeat(string(rune('a'+v)), size))
		for range clients {
			conn, err := net.Dial("tcp", r.addr)
			testkit.NoError(t, err)
			defer conn.Close()
			_, err = conn.Write(testkit.AppendCommand(testkit.AppendCommand(nil, "GET", "k"), "EXISTS", "k"))
			testkit.NoError(t, err)
			conns = append(conns, conn)
		}
		testkit.Eventually(t, "all replies that wait", func() bool { return r.unsent() >= len(conns) })
	}
	if n := r.Keyspace.Space().Pins(); n != len(conns) {
		t.Errorf("Pins = %d, want %d, one per reader", n, len(conns))
	}
	head := "$16777216\r\n"
	reply := make([]byte, len(head)+size+len("\r\n:1\r\n"))
	for i, conn := range conns {
		_, err := io.ReadFull(conn, reply)
		testkit.NoError(t, err)
		version := []byte{byte('a' + i/clients)}
		if want := head + string(bytes.Repeat(version, size)) + "\r\n:1\r\n"; string(reply) != want {
			t.Fatalf("client %d got %.30q…%.30q, want all %q, then :1", i, reply, reply[len(reply)-30:], version)
		}
	}
	testkit.Eventually(t, "the release of all pins", func() bool { return r.Keyspace.Space().Pins() == 0 })
}

// The replies of a pipeline are pinned and sent together. Each must still show the value as of its own request.
func TestPipelineOfLargeRepliesAndWrites(t *testing.T) {
	const size, rounds = 70_000, 40
	r := newRig(t, 1, clock.Real)
	value := bytes.Repeat([]byte("v"), size)
	r.dial().MustDo("SET", "k", string(value))
	var requests, want []byte
	for i := range rounds {
		requests = testkit.AppendCommand(requests, "GET", "k")
		want = fmt.Appendf(want, "$%d\r\n%s\r\n", size, value)
		if i%3 == 0 {
			requests = testkit.AppendCommand(requests, "SETRANGE", "k", strconv.Itoa(i), "x")
			want = fmt.Appendf(want, ":%d\r\n", size)
			value[i] = 'x'
		}
	}
	conn, err := net.Dial("tcp", r.addr)
	testkit.NoError(t, err)
	defer conn.Close()
	_, err = conn.Write(requests)
	testkit.NoError(t, err)
	got := make([]byte, len(want))
	_, err = io.ReadFull(conn, got)
	testkit.NoError(t, err)
	if !bytes.Equal(got, want) {
		t.Error("the replies differ from the values at the times of their requests")
	}
	testkit.Eventually(t, "the release of all pins", func() bool { return r.Keyspace.Space().Pins() == 0 })
}

// unsent returns how many clients have unsent output.
func (r *rig) unsent() (n int) {
	r.within(func(*keyspace.Txn) {
		r.Sessions.Each(func(s *session.Session) {
			if s.Backlog.Present {
				n++
			}
		})
	})
	return n
}

// TestLimitStopsPipeline pipelines requests for far more than the output limit. The server must close the client before
// it has buffered all the replies.
func TestLimitStopsPipeline(t *testing.T) {
	r := newRig(t, 1, clock.Real)
	testkit.NoError(t, r.Config.Assign(config.ClientOutputBufferLimit, "normal", "4mb", "0", "0"))
	c := r.dial()
	c.MustDo("SET", "k", strings.Repeat("v", 60_000))
	conn, err := net.Dial("tcp", r.addr)
	testkit.NoError(t, err)
	defer conn.Close()
	_ = conn.(*net.TCPConn).SetReadBuffer(4096)
	_, err = conn.Write(bytes.Repeat(testkit.AppendCommand(nil, "GET", "k"), 8000)) // 480 MB
	testkit.NoError(t, err)
	testkit.Eventually(t, "the end of the client", func() bool { return r.Sessions.Counts.OutLimit.Load() == 1 })
	out := r.gathered()
	if out > 64<<20 {
		t.Errorf("produced %d MB of replies, want at most 64", out>>20)
	}
	if got := c.MustDo("STRLEN", "k").Int(); got != 60_000 {
		t.Errorf("STRLEN from another client = %d, want 60000", got)
	}
}

// TestLimitStopsLargeReplies requests far more than the output limit with a pipeline, a transaction and MGET, and reads
// nothing. The server must close the client before it has buffered all the replies.
func TestLimitStopsLargeReplies(t *testing.T) {
	repeat := func(n int, words ...string) []byte { return bytes.Repeat(testkit.AppendCommand(nil, words...), n) }
	mget := func(key string, n int) []byte {
		return testkit.AppendCommand(nil, append([]string{"MGET"}, slices.Repeat([]string{key}, n)...)...)
	}
	var turns []byte // a pipeline of GETs that cycles through six large strings
	for i := range 4000 {
		turns = testkit.AppendCommand(turns, "GET", fmt.Sprint("m", i%6))
	}
	for name, ask := range map[string][]byte{
		"pipeline":    turns,
		"transaction": slices.Concat(repeat(1, "MULTI"), repeat(4000, "GET", "m0"), repeat(1, "EXEC")),
		"large":       mget("m0", 4000),
		"small":       mget("small", 80_000),
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 1, clock.Real)
			testkit.NoError(t, r.Config.Assign(config.ClientOutputBufferLimit, "normal", "8mb", "0", "0"))
			c := r.dial()
			for i := range 6 {
				c.MustDo("SET", fmt.Sprint("m", i), strings.Repeat(fmt.Sprint(i), 1<<20))
			}
			c.MustDo("SET", "small", strings.Repeat("v", 50_000))
			conn, err := net.Dial("tcp", r.addr)
			testkit.NoError(t, err)
			defer conn.Close()
			_ = conn.(*net.TCPConn).SetReadBuffer(4096)
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			go func() { _, _ = conn.Write(ask) }() // the server may close the connection mid-write
			testkit.Eventually(t, "the end of the client", func() bool {
				return r.Sessions.Counts.OutLimit.Load() == 1
			})
			c.MustDo("EXISTS", "m0") // wait until the loop has finished with the closed client
			runtime.ReadMemStats(&after)
			out := r.gathered()
			if taken := after.TotalAlloc - before.TotalAlloc; taken > 400<<20 || out > 64<<20 {
				t.Errorf("allocated %d MB for %d MB of replies, want at most 400 and 64", taken>>20, out>>20)
			}
		})
	}
}

// TestAllBeforeTheEnd checks that a client that has stopped sending gets all replies, even if the
// server is already closing the connection.
func TestAllBeforeTheEnd(t *testing.T) {
	const size = 16 << 20
	r := newRig(t, 1, clock.Real)
	r.dial().MustDo("SET", "k", strings.Repeat("v", size))
	conn, err := net.Dial("tcp", r.addr)
	testkit.NoError(t, err)
	defer conn.Close()
	_, err = conn.Write(append(testkit.AppendCommand(nil, "GET", "k"), "*x\r\n"...))
	testkit.NoError(t, err)
	testkit.NoError(t, conn.(*net.TCPConn).CloseWrite())
	testkit.Eventually(t, "the last reply", func() bool {
		n := 0
		r.within(func(*keyspace.Txn) { r.Sessions.Each(func(*session.Session) { n++ }) })
		return n == 1 // Each skips the session once it is closing
	})
	for range 10 {
		r.dial().MustDo("EXISTS", "k") // give the loop time to notice the EOF
	}
	got, err := io.ReadAll(conn)
	const last = "v\r\n-ERR Protocol error: invalid multibulk length\r\n"
	if err != nil || len(got) < size || !bytes.HasSuffix(got, []byte(last)) {
		t.Errorf("read %d bytes (error %v) ending in %q, want at least %d ending in %q",
			len(got), err, got[max(0, len(got)-len(last)):], size, last)
	}
}

// TestPipelineOverTicks reads a pipeline whose replies take many ticks, by a client
// that has closed its sending side long before.
func TestPipelineOverTicks(t *testing.T) {
	r := newRig(t, 1, clock.Real)
	c := r.dial()
	c.MustDo("SET", "k", strings.Repeat("v", 20_000))
	conn, err := net.Dial("tcp", r.addr)
	testkit.NoError(t, err)
	defer conn.Close()
	const n = 2000
	go func() {
		batch := testkit.AppendCommand(testkit.AppendCommand(nil, "GET", "k"), "INCR", "n")
		_, _ = conn.Write(bytes.Repeat(batch, n))
		_ = conn.(*net.TCPConn).CloseWrite()
	}()
	var want []byte
	for i := range n {
		want = append(want, "$20000\r\n"...)
		want = append(want, bytes.Repeat([]byte("v"), 20_000)...)
		want = append(want, "\r\n:"...)
		want = append(want, strconv.Itoa(i+1)...)
		want = append(want, "\r\n"...)
	}
	got := make([]byte, len(want))
	_, err = io.ReadFull(conn, got)
	testkit.NoError(t, err)
	if !bytes.Equal(got, want) {
		t.Error("the replies are not what they should be")
	}
}
