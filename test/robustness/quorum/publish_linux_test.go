package quorum

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// hasClosingSocket reports whether the member's machine still tries to deliver the rest of a closed connection.
func (m *member) hasClosingSocket(t *testing.T) bool {
	const finWait1 = " 04 "
	table, err := os.ReadFile(fmt.Sprintf("/proc/%d/net/tcp", m.Process.Pid))
	testkit.NoError(t, err)
	return strings.Contains(string(table), finWait1)
}

// A message on a link that its sender has given up could arrive after the messages of the next link.
func TestAbandonedLinkDeliversNoMessage(t *testing.T) {
	c := startCluster(t, harness.Sigrun)
	sender, receiver := c.shards[1].awaitOK(), c.coordinator().awaitOK()
	subscriber := receiver.Dial()
	subscriber.MustDo("SUBSCRIBE", "news")
	expectDelivery := func(message string) {
		t.Helper()
		sender.Run("PUBLISH news %s", message)
		got, err := subscriber.Receive()
		testkit.NoError(t, err)
		if text := got.Elems[2].Text; text != message {
			t.Fatalf("got the message %q, want %q", text, message)
		}
	}
	awaitLogged := func(line string, cause func()) {
		before := strings.Count(sender.Process.Log(), line)
		cause()
		c.await(line, func() bool { return strings.Count(sender.Process.Log(), line) > before })
	}

	expectDelivery("before")
	awaitLogged("Shard 1 does not answer", func() {
		c.sever(sender, receiver)
		sender.Run("PUBLISH news during")
	})
	awaitLogged("Shard 1 answers again", c.shards[1].reconnect)
	c.await("the end of the old link", func() bool { return !sender.hasClosingSocket(t) })
	expectDelivery("after")
}
