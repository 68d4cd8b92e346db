package session_test

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sigrun/internal/net/client"
	"sigrun/internal/testkit"
	"sigrun/internal/tools/cli/clitest"
	"sigrun/internal/tools/cli/session"
)

const refusal = "-ERR no\r\n"

func TestFailures(t *testing.T) {
	clitest.Replay(t, "testdata/failures.txt", clitest.Ports{
		"PORT":     clitest.Fake(t, clitest.Parrot),
		"CLOSING":  clitest.Fake(t, clitest.Always(clitest.HangUp)),
		"REFUSING": clitest.Fake(t, clitest.Always(refusal)),
	})
}

func TestRedirections(t *testing.T) {
	clitest.Replay(t, "testdata/redirections.txt", clitest.Ports{
		"PORT":  clitest.Fake(t, clitest.Parrot),
		"OTHER": clitest.Fake(t, clitest.Mirror),
	})
}

// primary accepts any option, and sends transfer in reply to SYNC.
func primary(transfer string) clitest.Answer {
	return func(requests [][]string) string {
		if strings.EqualFold(requests[0][0], "sync") {
			return transfer + clitest.HangUp
		}
		return "+OK\r\n"
	}
}

func TestStreams(t *testing.T) {
	array := func(words ...string) string { return string(testkit.AppendCommand(nil, words...)) }
	streaming := func(requests [][]string) string {
		if requests[0][0] == "monitor" {
			return "+OK\r\n+1.5 [0 lua] \"PING\"\r\n" + clitest.HangUp
		}
		confirmation := "*3\r\n" + clitest.Bulk("subscribe") + clitest.Bulk("a") + ":1\r\n"
		return confirmation + array("message", "a", "hello") + clitest.HangUp
	}
	clitest.Replay(t, "testdata/streams.txt", clitest.Ports{
		"PORT":      clitest.Fake(t, primary("\n$5\r\nREDIS"+array("SET", "k", "v"))),
		"REFUSING":  clitest.Fake(t, clitest.Always(refusal)),
		"STREAMING": clitest.Fake(t, streaming),
	})
}

func TestOnlyACompleteSnapshotReplacesTheFile(t *testing.T) {
	mark := strings.Repeat("m", 40)
	for _, c := range []struct{ transfer, message, content string }{
		{"$5\r\nREDIS", "with success.\n<status 0>", "REDIS"},
		{"$EOF:" + mark + "\r\nREDIS" + mark, "with success after 5 bytes\n<status 0>", "REDIS"},
		{"\n$100\r\nREDIS", "I/O Error reading RDB payload from socket\n<status 1>", "yesterday"},
		{"$EOF:" + mark + "\r\nREDIS", "I/O Error reading RDB payload from socket\n<status 1>", "yesterday"},
	} {
		path := filepath.Join(t.TempDir(), "dump.rdb")
		testkit.NoError(t, os.WriteFile(path, []byte("yesterday"), 0o600))
		port := clitest.Fake(t, primary(c.transfer))
		got := clitest.Run(t, port, clitest.Call{Args: "--rdb " + testkit.Quote(path)})

		content, err := os.ReadFile(path)
		testkit.NoError(t, err)
		if !strings.HasSuffix(got.String(), c.message) || string(content) != c.content {
			t.Errorf("%q: file %q, output %q, want %q and suffix %q", c.transfer, content, got, c.content, c.message)
		}
	}
}

func TestPasswordHintIsOnlyForTerminals(t *testing.T) {
	server := testkit.StartSigrun(t, "--requirepass", "secret")
	for _, password := range []string{"", "wrong"} {
		for onTerminal, want := range map[bool]int{true: 1, false: 0} {
			var stderr strings.Builder
			s := session.Session{Out: io.Discard, ErrOut: &stderr, Names: session.Names{OnTerminal: onTerminal}}
			s.Endpoint = client.Endpoint{Addr: server.Addr, Password: password, PasswordHint: "the hint"}
			s.Report(s.Run(t.Context(), []string{"PING"}, 2))
			s.Close()
			if strings.Count(stderr.String(), "the hint") != want {
				t.Errorf("password %q, terminal %v: got %q, want %d hints", password, onTerminal, &stderr, want)
			}
		}
	}
}
