package client_test

import (
	"bufio"
	"strings"
	"testing"
	"testing/iotest"

	"sigrun/internal/net/client"
	"sigrun/internal/testkit"
)

func read(wire string) (client.Reply, error) {
	return client.ReadReply(bufio.NewReaderSize(iotest.OneByteReader(strings.NewReader(wire)), 16))
}

func TestReplyInPieces(t *testing.T) {
	const wire = "%2\r\n+a name longer than the buffer\r\n*2\r\n:-7\r\n$-1\r\n$1\r\nb\r\n=24\r\n" +
		"txt:01234567890123456789\r\n"
	r, err := read(wire)
	list := r.At(1)
	if err != nil || list.At(0).Int() != -7 || !list.At(1).Nil || r.Field("b").Text != "01234567890123456789" {
		t.Errorf("got %+v, %v, want the decoded form of %q", r, err, wire)
	}
	for n := range len(wire) {
		if _, err := read(wire[:n]); err == nil {
			t.Errorf("%q passes as a whole reply", wire[:n])
		}
	}
}

func TestAnnouncedLengthsTakeNoMemory(t *testing.T) {
	for _, kind := range "$*%" {
		if n := testkit.Allocated(func() { _, _ = read(string(kind) + "10000000\r\n") }); n > 1<<20 {
			t.Errorf("a %c header allocated %d bytes, want at most 1 MB", kind, n)
		}
	}
}

func TestAt(t *testing.T) {
	for addr, want := range map[string]string{"b:2": "b:2", ":2": "a:2", "::1:2": "[::1]:2", "[::1]:2": "[::1]:2"} {
		if got := (client.Endpoint{Addr: "a:1"}).At(addr).Addr; got != want {
			t.Errorf("%s: got %s, want %s", addr, got, want)
		}
	}
}
