package traffic

import (
	"bufio"
	"io"
	"net"
	"testing"

	"sigrun/internal/testkit"
)

// answer replies OK to every command that comes over l.
func answer(l net.Listener) {
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		go func() {
			defer conn.Close()
			for in := bufio.NewReader(conn); ; {
				if _, err := testkit.ReadReply(in); err != nil { // a command is an array, too
					return
				}
				_, _ = io.WriteString(conn, "+OK\r\n") // the next read fails too
			}
		}()
	}
}

// TestClosedLoopCounts: every command sent is answered and counted, in whole
// pipelines.
func TestClosedLoopCounts(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.NoError(t, err)
	defer l.Close()
	go answer(l)
	load := ClosedLoop{Args: []string{"SET", "k####"}, Conns: 3, Pipeline: 16, Total: 1000, Numbers: Random(10)}
	ready := 0
	n, took, err := load.Run(l.Addr().String(), func() { ready++ })
	testkit.NoError(t, err)
	if n != 1008 || took <= 0 || ready != 1 {
		t.Errorf("%d replies in %v, ready %d times; want 1008 in a positive time, once", n, took, ready)
	}
}

func TestClosedLoopLeavesOutTheSuffix(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.NoError(t, err)
	defer l.Close()
	go answer(l)
	load := ClosedLoop{Args: []string{"SET", "k"}, Suffix: []string{"PING"}, Conns: 1, Pipeline: 4, Total: 5}
	load.Numbers = Random(1)
	n, _, err := load.Run(l.Addr().String(), func() {})
	testkit.NoError(t, err)
	if n != 4 {
		t.Errorf("%d commands were counted, want the 4 of one pipeline", n)
	}
}
