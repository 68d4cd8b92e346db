package member

import (
	"strings"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/version"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/repl"
	"sigrun/internal/storage/feed"
	"sigrun/internal/testkit"
)

func TestLastProposalOfALeaderEndsWithATimestamp(t *testing.T) {
	e := new(exec.Engine)
	e.Config = config.New(config.Options{Version: version.Valkey})
	e.Feed = feed.New(0)
	e.Clock = clock.NewManual(5_000_000)
	testkit.NoError(t, e.Config.Assign(config.ReplTimestamps, "yes"))
	stream, _ := e.Feed.Tail()
	defer stream.Close()
	b := &barrier{engine: e}
	b.mode.Store(leading)

	e.Feed.Append(0, []byte("*2\r\n$4\r\nINCR\r\n$1\r\nk\r\n"))
	b.resign()
	proposal := string(stream.View(b.endProposal()))
	if !strings.HasSuffix(proposal, repl.Timestamp(5000)) {
		t.Errorf("the proposal is %q", proposal)
	}
}
