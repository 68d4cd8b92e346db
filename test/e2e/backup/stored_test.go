package backup

import (
	"io"
	"strconv"
	"testing"
	"time"

	"sigrun/internal/net/client"
	"sigrun/internal/testkit"
	"sigrun/internal/tools/shared/remote"
	"sigrun/test/harness"
)

// openFeed connects as an archiver that has read a history up to an offset.
func openFeed(t testing.TB, n *harness.Node, id string, offset int64) *remote.Feed {
	t.Helper()
	conn := remote.Conn{Endpoint: client.Endpoint{Addr: n.Addr}, Timeout: time.Minute}
	feed, err := conn.Follow(t.Context(), id, offset, func(file io.Reader) error {
		_, err := io.Copy(io.Discard, file)
		return err
	})
	testkit.NoError(t, err)
	t.Cleanup(feed.Close)
	return feed
}

func TestServerPublishesWhatIsStored(t *testing.T) {
	t.Parallel()
	const age = "sigrun_archive_age_seconds"
	n := timestamped.Start(t)
	n.Await("an age without an archiver", func() bool { return n.Number(age) > 0 })

	feed, until := openFeed(t, n, "", 0), time.Now().Add(-time.Hour)
	feed.SetStored(7, until.UnixMilli())
	_, err := feed.Read(make([]byte, 1))
	testkit.NoError(t, err)
	n.AwaitField("sigrun_archive_stored_offset", "7")
	feed.Close()
	n.AwaitField("sigrun_repl_archivers", "0")
	n.AwaitField("sigrun_archive_stored_time", strconv.FormatInt(until.Unix(), 10))
	n.Await("a growing age", func() bool { return n.Number(age) > 3600 })

	n.Run("REPLICAOF %s %s", harness.Host, harness.FreePort(t))
	if got := n.Info("sigrun")[age]; got != "" {
		t.Fatalf("a former primary has the age %s, want none", got)
	}
}
