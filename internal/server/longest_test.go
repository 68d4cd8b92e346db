package server_test

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// TestLongestStrings: a key or a value of as many bytes as proto-max-bulk-len allows is
// stored and found again, and a byte more is refused, by the real server as by ours. With
// SIGRUN_TESTS=exhaustive these are the usual 512 MiB, which take ten seconds and more than 1 GB.
func TestLongestStrings(t *testing.T) {
	longest, args := 8<<20, []string{"--proto-max-bulk-len", "8mb"}
	if testkit.Exhaustive() {
		longest, args = 512<<20, nil
	}
	for _, start := range []func(testing.TB, ...string) *testkit.Server{testkit.StartPeer, testkit.StartSigrun} {
		c := start(t, args...).Dial(t)
		for _, step := range []struct{ line, want string }{
			{"SET v LONGEST", "OK"}, {"STRLEN v", strconv.Itoa(longest)}, {"GETRANGE v 0 15", "0123456789abcdef"},
			{"GETRANGE v -16 -1", "0123456789abcdef"},
			{"APPEND v x", "ERR string exceeds maximum allowed size (proto-max-bulk-len)"}, {"DEL v", "1"},
			{"SET LONGEST x", "OK"}, {"GET LONGEST", "x"}, {"DEL LONGEST", "1"},
		} {
			if got := long(t, c, longest, strings.Fields(step.line)); got.Text != step.want {
				t.Errorf("%s = %s, want %s", step.line, got, step.want)
			}
		}
		testkit.NoError(t, c.SendRaw(fmt.Appendf(nil, "*2\r\n$3\r\nGET\r\n$%d\r\n", longest+1)))
		if got := string(c.ReadAll()); got != "-ERR Protocol error: invalid bulk length\r\n" {
			t.Errorf("one byte over the limit: got %q, want 'invalid bulk length'", got)
		}
	}
}

// long sends a command with the word LONGEST replaced by a string of longest bytes, and returns the reply.
func long(t *testing.T, c *testkit.Client, longest int, words []string) testkit.Reply {
	t.Helper()
	piece := bytes.Repeat([]byte("0123456789abcdef"), 1<<16)
	testkit.NoError(t, c.SendRaw(fmt.Appendf(nil, "*%d\r\n", len(words))))
	for _, w := range words {
		if w != "LONGEST" {
			testkit.NoError(t, c.SendRaw(fmt.Appendf(nil, "$%d\r\n%s\r\n", len(w), w)))
			continue
		}
		testkit.NoError(t, c.SendRaw(fmt.Appendf(nil, "$%d\r\n", longest)))
		for range longest / len(piece) {
			testkit.NoError(t, c.SendRaw(piece))
		}
		testkit.NoError(t, c.SendRaw([]byte("\r\n")))
	}
	reply, err := c.Receive()
	testkit.NoError(t, err)
	return reply
}
