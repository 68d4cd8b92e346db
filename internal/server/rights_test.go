package server_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// dialAs connects in RESP3 as a user who takes any password.
func dialAs(n *harness.Node, user string) *testkit.Client {
	c := n.Dial()
	c.MustDo("HELLO", "3", "AUTH", user, "any")
	return c
}

func TestStreamsEndWithTheirRight(t *testing.T) {
	const all = "reset on nopass ~* &* +@all "
	file := filepath.Join(t.TempDir(), "users.acl")
	testkit.NoError(t, os.WriteFile(file, nil, 0o600))
	n := harness.Sigrun.Start(t, "aclfile "+testkit.Quote(file), "rename-command monitor spy")
	ways := map[string]func(c *testkit.Client, rules string){
		"SETUSER": func(_ *testkit.Client, rules string) { n.Run("ACL SETUSER ann %s", rules) },
		"LOAD": func(_ *testkit.Client, rules string) {
			testkit.NoError(t, os.WriteFile(file, []byte("user ann "+rules+"\n"), 0o600))
			n.Run("ACL LOAD")
		},
		"AUTH": func(c *testkit.Client, rules string) {
			n.Run("ACL SETUSER bob %s", rules)
			c.Send("AUTH", "bob", "any")
		},
	}
	for _, stream := range []struct{ start, flag, loss string }{
		{"SPY", "O", "-monitor"},
		{"CLIENT TRACKING ON BCAST", "tB", "-client|tracking"},
		{"SUBSCRIBE news", "P", "resetchannels"},
		{"SYNC", "S", "-sync -psync"},
	} {
		for way, change := range ways {
			t.Run(stream.start+"/"+way, func(t *testing.T) {
				n.Run("ACL SETUSER ann %s", all)
				c := dialAs(n, "ann")
				list := "CLIENT LIST ID " + c.MustDo("CLIENT", "ID").Text
				c.Send(strings.Fields(stream.start)...)
				n.AwaitReply(list, "flags="+stream.flag+" ")
				n.Run("ACL SETUSER ann -get")
				if !n.Shows(list, "flags="+stream.flag+" ") {
					t.Fatalf("after the loss of another right, got %v, want the stream to go on", n.Ask(list))
				}
				change(c, all+stream.loss)
				testkit.Eventually(t, "the connection to close", func() bool { return n.Ask(list).Text == "" })
			})
		}
	}
}

func TestBroadcastsNameOnlyReadableKeys(t *testing.T) {
	n := harness.Sigrun.Start(t)
	for _, redirects := range []bool{false, true} {
		n.Run("ACL SETUSER ann reset on nopass +@all ~a %%W~b db=0")
		n.Run("ACL SETUSER bob reset on nopass +@all ~c")
		c := dialAs(n, "ann")
		receiver, track := c, "CLIENT TRACKING ON BCAST"
		if redirects {
			receiver = dialAs(n, "default")
			track += " REDIRECT " + receiver.MustDo("CLIENT", "ID").Text
		}
		c.MustDo(strings.Fields(track)...)
		expect := func(want string) { // "" stands for the whole cache
			t.Helper()
			push, err := receiver.ReceiveAny()
			testkit.NoError(t, err)
			if got := strings.Join(push.Elems[1].Texts(), " "); got != want {
				t.Fatalf("%s: got an invalidation of %q, want %q", track, got, want)
			}
		}
		const writeAll = "MSET a 1 b 1 c 1"
		n.Run(writeAll)
		expect("a")

		n.Run("ACL SETUSER ann (%%R~b db=1)")
		n.Run("SELECT 1")
		n.Run(writeAll)
		expect("b")
		n.Run("SELECT 0")
		n.Run("COPY c b DB 1 REPLACE")
		expect("b")

		n.Run("ACL SETUSER ann resetkeys ~b")
		expect("")
		n.Run(writeAll)
		expect("b")

		c.MustDo("AUTH", "bob", "any")
		expect("")
		n.Run(writeAll)
		expect("c")
	}
}

func TestFollowerEndsAMonitorWithItsRight(t *testing.T) {
	testkit.Slow(t)
	g := harness.StartGroup(t, harness.Sigrun, harness.Sigrun)
	leader, follower := g.Leader(), g.Followers()[0]
	leader.Run("ACL SETUSER ann on nopass +monitor")
	follower.AwaitReply("ACL USERS", "ann")
	dialAs(follower.Node, "ann").MustDo("MONITOR")
	leader.Run("ACL SETUSER ann -monitor")
	follower.Await("the end of the monitor", func() bool { return !follower.Shows("CLIENT LIST", "user=ann") })
}
