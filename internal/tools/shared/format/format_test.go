package format_test

import (
	"encoding/csv"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/internal/tools/cli/clitest"
)

func TestStyles(t *testing.T) {
	clitest.Replay(t, "testdata/replies.txt", clitest.Ports{"PORT": clitest.Fake(t, clitest.Parrot)})
}

func TestRepliesThatValkeyCliCannotPrint(t *testing.T) {
	const attributeBigNumberAndBulkError = `"|1\r\n+a\r\n+b\r\n*2\r\n(123\r\n!3\r\nERR\r\n"`
	call := clitest.Call{Args: "--no-raw say " + attributeBigNumberAndBulkError}
	got := clitest.Run(t, clitest.Fake(t, clitest.Parrot), call)
	if want := (clitest.Result{Stdout: "1) (big number) 123\n2) (error) ERR\n"}); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestTextStaysText(t *testing.T) {
	server := testkit.StartSigrun(t)
	for text, cell := range map[string]string{
		`cart:{"id":1,"size":2}`: "", "a\\b\nc é\xff": "", "-1.5": "",
		"=1+1": "'=1+1", "@a": "'@a", "-1+1": "'-1+1", "'=a": "''=a",
	} {
		if cell == "" {
			cell = text
		}
		server.Do("FLUSHALL")
		server.Do("RPUSH", text, text, "b")
		for args, want := range map[string][]string{"--csv --scan": {cell}, "--csv -X k LRANGE k 0 -1": {cell, "b"}} {
			out := clitest.Run(t, server.Port, clitest.Call{Args: args, Stdin: text}).Stdout
			if got, err := csv.NewReader(strings.NewReader(out)).Read(); !slices.Equal(got, want) {
				t.Errorf("%s prints %q, which reads as %q, %v; want %q", args, out, got, err, want)
			}
		}
	}

	out := clitest.Run(t, server.Port, clitest.Call{Args: "--quoted-json -x ECHO", Stdin: "a\"\xff"}).Stdout
	var got string
	err := json.Unmarshal([]byte(out), &got)
	if got != `a\"\xff` {
		t.Errorf("--quoted-json prints %s, which reads as %q, %v", out, got, err)
	}
}
