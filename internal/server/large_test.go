package server

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/config"
	"sigrun/internal/net/netio"
	"sigrun/internal/sys/thread"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

// TestLargeReplies pipelines reads of small strings and of large ones, which are sent without copying. The client reads
// so slowly that the socket buffer fills up.
func TestLargeReplies(t *testing.T) {
	fsys := vfs.FS(vfs.NewMem())
	cfg := config.New(config.Options{FS: config.Files(fsys), WorkDir: "/", Version: "9.1.2"})
	testkit.NoError(t, cfg.Assign(config.Port, "0"))
	s, err := Start(Options{Config: cfg, FS: fsys, Clock: clock.Real})
	testkit.NoError(t, err)
	defer s.Close()
	addr, err := s.ListenAt("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_ = conn.(*net.TCPConn).SetReadBuffer(32 << 10) // best effort
	sizes := []int{10, 64<<10 - 1, 64 << 10, 300_001, 5, 2 << 20, 65536 + 7}
	values := make([][]byte, len(sizes))
	for i, n := range sizes {
		values[i] = bytes.Repeat([]byte{byte('a' + i)}, n)
		fmt.Fprintf(conn, "*3\r\n$3\r\nSET\r\n$2\r\nk%d\r\n$%d\r\n%s\r\n", i, n, values[i])
	}
	r := bufio.NewReaderSize(conn, 4096)
	expect := func(want string) {
		t.Helper()
		got := make([]byte, len(want))
		if _, err := io.ReadFull(r, got); err != nil {
			t.Fatal(err)
		}
		if string(got) != want {
			t.Fatalf("got %.60q…, not %.60q…", got, want)
		}
	}
	for range sizes {
		expect("+OK\r\n")
	}
	const rounds = 20
	go func() {
		for round := range rounds {
			for i := range sizes {
				fmt.Fprintf(conn, "*2\r\n$3\r\nGET\r\n$2\r\nk%d\r\n", (i*round)%len(sizes))
			}
			fmt.Fprint(conn, "*1\r\n$5\r\nMULTI\r\n*3\r\n$4\r\nMGET\r\n$2\r\nk3\r\n$2\r\nk5\r\n*1\r\n$4\r\nEXEC\r\n")
			fmt.Fprint(conn, "*4\r\n$8\r\nGETRANGE\r\n$2\r\nk5\r\n$1\r\n1\r\n$2\r\n-2\r\n")
		}
	}()
	bulk := func(b []byte) string { return fmt.Sprintf("$%d\r\n%s\r\n", len(b), b) }
	for round := range rounds {
		for i := range sizes {
			expect(bulk(values[(i*round)%len(sizes)]))
		}
		expect("+OK\r\n+QUEUED\r\n*1\r\n*2\r\n" + bulk(values[3]) + bulk(values[5]))
		expect(bulk(values[5][1 : len(values[5])-1]))
		thread.Yield()
	}
}

// TestLargeMessages checks that RESP2 and RESP3 subscribers get messages of all sizes in the order in which a
// transaction published them, with one loop and with two.
func TestLargeMessages(t *testing.T) {
	for _, threads := range []int{1, 2} {
		r := startBusy(t, netio.DriverAuto, threads)
		var listeners []*testkit.Client
		for _, proto := range []int{2, 3, 2, 3} {
			c := r.dial()
			c.Hello(proto)
			c.Send("SUBSCRIBE", "ch")
			_, err := c.ReceiveAny()
			testkit.NoError(t, err)
			listeners = append(listeners, c)
		}
		sizes := []int{1, 70_000, 300_000, 2, 256 << 10, 1_000_000, 0}
		publish := [][]string{{"MULTI"}}
		for i, size := range sizes {
			publish = append(publish, []string{"PUBLISH", "ch", strings.Repeat(strconv.Itoa(i), size)})
		}
		r.dial().Pipeline(append(publish, []string{"EXEC"})...)
		for i, c := range listeners {
			for _, call := range publish[1:] {
				got, err := c.ReceiveAny()
				testkit.NoError(t, err)
				if len(got.Elems) != 3 || got.Elems[2].Text != call[2] || (got.Kind == testkit.Push) != (i%2 == 1) {
					t.Fatalf("%d threads: listener %d got another message than that of %d bytes",
						threads, i, len(call[2]))
				}
			}
		}
	}
}
