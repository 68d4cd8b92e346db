package debugcmd

import (
	"testing"

	"sigrun/internal/command"
	"sigrun/internal/net/resp"
)

func TestRandomMatchesPass(t *testing.T) {
	c := &command.Ctx{W: new(resp.Writer)}
	if err := matchTest(nil, c); err != nil {
		t.Fatal(err)
	}
	const want = "+Apparently the server did not crash: test passed\r\n"
	if got := string(c.W.Buf); got != want {
		t.Errorf("the reply is %q, want %q", got, want)
	}
}
