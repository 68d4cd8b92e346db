package replcmd

import (
	"bytes"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"sigrun/internal/command"
	"sigrun/internal/net/resp"
	"sigrun/internal/repl"
)

// test/e2e/replication compares the replies of whole servers with Valkey's. These tests cover what a reply does not
// show: the request that reaches the node.

func TestParseFailover(t *testing.T) {
	const longest = math.MaxInt64 / time.Millisecond * time.Millisecond
	for args, want := range map[string]struct {
		target  string
		timeout time.Duration
		force   bool
	}{
		"":                            {},
		"to h 1":                      {target: "h:1"},
		"FORCE TIMEOUT 1500 TO ::1 2": {"::1:2", 1500 * time.Millisecond, true},
		"timeout 9223372036854775807": {timeout: longest},
	} {
		req, err := parseFailover(bytes.Fields([]byte(args)))
		target := ""
		if req.Target != nil {
			target = req.Target.String()
		}
		if err != nil || target != want.target || req.Timeout != want.timeout || req.Force != want.force {
			t.Errorf("parseFailover(%q) = %+v, %v; want %+v", args, req, err, want)
		}
	}
}

func TestMistakesInFailover(t *testing.T) {
	for args, want := range map[string]error{
		"to h":                command.ErrSyntax,
		"to h 1 to h 2":       command.ErrSyntax,
		"timeout":             command.ErrSyntax,
		"timeout 1 timeout 1": command.ErrSyntax,
		"force force":         command.ErrSyntax,
		"abort force":         command.ErrSyntax,
		"to h port":           command.ErrNotInteger,
		"timeout soon":        command.ErrNotInteger,
		"timeout 0":           command.ReplyError("ERR FAILOVER timeout must be greater than 0"),
	} {
		if _, err := parseFailover(bytes.Fields([]byte(args))); err != want {
			t.Errorf("%q: got %v, want %v", args, err, want)
		}
	}
}

// The address ends up in INFO and in the config file, whose syntax it must not be able to change.
func TestParsePrimary(t *testing.T) {
	const badPort, badHost = "ERR Invalid master port", "ERR Invalid master host"
	for _, c := range []struct{ host, port, want string }{
		{"db.example", "0", "db.example:0"},
		{"10.0.0.1", "65535", "10.0.0.1:65535"},
		{"h", "65536", badPort},
		{"h", "-1", badPort},
		{"h", "x", badPort},
		{"", "1", badHost},
		{"two words", "1", badHost},
		{"a,b", "1", badHost},
		{strings.Repeat("h", 256), "1", badHost},
	} {
		addr, err := parsePrimary([]byte(c.host), []byte(c.port))
		got := addr.String()
		if err != nil {
			got = err.Error()
		}
		if got != c.want {
			t.Errorf("%q %q: got %q, want %q", c.host, c.port, got, c.want)
		}
	}
}

func TestRoleShowsAnOffsetOnlyWhileConnected(t *testing.T) {
	for _, c := range []struct {
		link   repl.LinkView
		status string
		offset int
	}{
		{repl.LinkView{State: repl.Connected}, "connected", 42},
		{repl.LinkView{State: repl.Syncing}, "sync", -1},
		{repl.LinkView{State: repl.Retrying, Refusing: true}, "refused-empty-primary", -1},
	} {
		var w resp.Writer
		c.link.Primary = repl.Addr{Host: "h", Port: 7}
		writeReplicaRole(&w, c.link, 42)
		const format = "*5\r\n$5\r\nslave\r\n$1\r\nh\r\n:7\r\n$%d\r\n%s\r\n:%d\r\n"
		if want := fmt.Sprintf(format, len(c.status), c.status, c.offset); string(w.Buf) != want {
			t.Errorf("got %q, want %q", w.Buf, want)
		}
	}
}
