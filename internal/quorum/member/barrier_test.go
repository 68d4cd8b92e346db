package member

import (
	"strings"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/base/version"
	"sigrun/internal/config"
	"sigrun/internal/exec/state"
	"sigrun/internal/net/netio"
	"sigrun/internal/repl"
	"sigrun/internal/storage/feed"
	"sigrun/internal/testkit"
)

func TestLastProposalOfALeaderEndsWithATimestamp(t *testing.T) {
	b := new(barrier)
	b.config = config.New(config.Options{Version: version.Valkey})
	b.feed = feed.New(0)
	b.clock = clock.NewManual(5_000_000)
	testkit.NoError(t, b.config.Assign(config.ReplTimestamps, "yes"))
	stream, _ := b.feed.Tail()
	defer stream.Close()
	b.mode.Store(leading)

	b.feed.Append(0, []byte("*2\r\n$4\r\nINCR\r\n$1\r\nk\r\n"))
	b.resign()
	proposal := string(stream.View(b.endProposal()))
	if !strings.HasSuffix(proposal, repl.Timestamp(5000)) {
		t.Errorf("proposal = %q, want the suffix %q", proposal, repl.Timestamp(5000))
	}
}

// The driver makes no step here, as when it gets no CPU while a loop runs the writes of many clients.
func TestWritesWaitAsSoonAsTooMuchIsUncommitted(t *testing.T) {
	b := &barrier{feed: feed.New(0), net: new(netio.Server), state: state.New(nil), grown: event.NewWakeup()}
	b.maxUncommitted = uint64(2 * len(ping))
	stream, _ := b.feed.Tail()
	defer stream.Close()
	b.mode.Store(leading)

	for i, want := range []bool{false, true} {
		b.feed.AppendControl(ping)
		b.Appended()
		if got := b.state.Any(state.Throttled); got != want {
			t.Errorf("after write %d, throttled = %v, want %v", i+1, got, want)
		}
	}
}
