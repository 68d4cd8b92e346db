package format_test

import (
	"testing"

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
