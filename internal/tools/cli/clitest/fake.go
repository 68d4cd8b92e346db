package clitest

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// HangUp at the end of an answer closes the connection.
const HangUp = "<hang up>"

// Answer returns the bytes that a fake server sends for a request. It gets all requests of the connection so far, the
// newest first.
type Answer func(requests [][]string) string

// Fake starts a server whose replies come from answer, and returns its port.
func Fake(t *testing.T, answer Answer) int {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.NoError(t, err)
	t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go answer.serve(conn)
		}
	}()
	return listener.Addr().(*net.TCPAddr).Port
}

func (answer Answer) serve(conn net.Conn) {
	defer conn.Close()
	in := bufio.NewReader(conn)
	var requests [][]string
	for {
		request, err := readRequest(in)
		if err != nil {
			return
		}
		requests = slices.Insert(requests, 0, request)
		reply, last := strings.CutSuffix(answer(requests), HangUp)
		if _, err := io.WriteString(conn, reply); err != nil || last {
			return
		}
	}
}

// readRequest also reads inline commands, because valkey-cli sends SYNC as one.
func readRequest(in *bufio.Reader) ([]string, error) {
	if first, err := in.Peek(1); err == nil && first[0] != testkit.Array {
		line, err := in.ReadString('\n')
		return strings.Fields(line), err
	}
	request, err := testkit.ReadReply(in)
	return request.Texts(), err
}

// Bulk encodes a bulk string.
func Bulk(text string) string { return fmt.Sprintf("$%d\r\n%s\r\n", len(text), text) }

// Always answers every request with reply.
func Always(reply string) Answer { return func([][]string) string { return reply } }

// Mirror answers with all requests of the connection, so that the output shows what the cli has sent.
func Mirror(requests [][]string) string { return Bulk(fmt.Sprintf("%q", requests)) }

// Parrot answers "SAY bytes" with those bytes, and anything else with an empty map.
func Parrot(requests [][]string) string {
	if strings.EqualFold(requests[0][0], "say") {
		return requests[0][1]
	}
	return "%0\r\n"
}
