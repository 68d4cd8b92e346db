package pipe

import (
	"io"
	"strings"
	"testing"
)

func TestLeaderThatIgnoresTheLoginIsRefused(t *testing.T) {
	oldLeader := struct {
		io.Reader
		io.Writer
	}{strings.NewReader(string(goAhead)), io.Discard}
	if err := (&preamble{Login: "somebody"}).exchange(oldLeader); err != errNotServing {
		t.Errorf("got %v, want %v", err, errNotServing)
	}
}
