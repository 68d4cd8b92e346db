package outcomes

import (
	"os"
	"testing"
)

func TestPass(t *testing.T) {
	t.Attr("peer", "a stand-in")
	t.Attr("peer", "a stand-in")
	t.Log("chatter")
}

func TestSkip(t *testing.T) {
	t.Log("chatter")
	t.Skip("left out (it is slow)")
}

func TestSkipToo(t *testing.T) { t.Skip("left out (it needs root)") }

func TestFail(t *testing.T) { t.Error("a wrong reply") }

func TestExit(t *testing.T) {
	t.Log("last words")
	os.Exit(3)
}
