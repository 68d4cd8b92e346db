package harness

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// The suites in test/e2e exercise Cluster and SentinelGroup.

func TestFleetSurvivesRestartOfReplica(t *testing.T) {
	t.Parallel()
	f := StartFleet(t, Sigrun.With("maxclients 70"), Sigrun)
	f.Primary.ExpectNumber("maxclients", 70)
	replica := f.Replicas[0]
	replica.Kill()
	f.Primary.Run("SET k %d", 7)
	replica.Restart("replicaof " + f.Primary.HostPort())
	f.Converge()
	replica.Expect("$1\r\n7", "GET", "k")
}

// This is the control for all suites that compare the digests of a fleet or a group.
func TestDifferenceAtTheSameOffsetIsFound(t *testing.T) {
	t.Parallel()
	f := StartFleet(t, Sigrun, Sigrun, Sigrun.With("replica-read-only no"))
	f.Primary.Run("SET k right")
	f.Converge()

	wrong := f.Replicas[1]
	wrong.Run("SET k wrong")
	if got := f.Primary.findDifference(f.Replicas); !strings.Contains(got, "port "+wrong.Port) {
		t.Errorf("findDifference = %q, want the replica on port %s", got, wrong.Port)
	}
}

func TestProxy(t *testing.T) {
	t.Parallel()
	proxy := NewFilteringProxy(t, Sigrun.Start(t).Addr, Filters{
		Requests: func(data []byte) []byte {
			if bytes.Contains(data, []byte("DBSIZE")) {
				return nil
			}
			return data
		},
		Replies: bytes.ToLower,
	})
	n := Attach(t, proxy.Addr)

	proxy.HoldAfter(len("+PO"))
	n.Client().Send("PING")
	proxy.AwaitHolding()
	proxy.Cut()
	if got := string(n.Client().ReadAll()); !strings.HasPrefix("+po", got) {
		t.Errorf("%q has passed a limit of three bytes", got)
	}

	proxy.Release()
	n.Reconnects = true
	n.Expect("+pong\r\n", "PING")
	if reply, err := n.Client().TryDo("DBSIZE"); err == nil {
		t.Errorf("the filter has not cut the connection: %s", reply)
	}
}

func TestScope(t *testing.T) {
	t.Parallel()
	binary := testkit.SigrunBinary(t)
	kind := Kind{Name: "program", Command: func(testing.TB) []string { return []string{binary, "server"} }}
	scope := NewScope(t.TempDir())
	var n *Node
	err := Try(func() {
		n = kind.Start(scope)
		n.Do("NOSUCH")
		t.Error("the function goes on after a failure")
	})
	if err == nil || !strings.Contains(err.Error(), "unknown command") {
		t.Fatalf("Try = %v, want an unknown command error", err)
	}

	scope.Errorf("noted")
	if err := scope.Close(); err == nil || err.Error() != "noted" {
		t.Errorf("Close = %v, want the error %q", err, "noted")
	}
	if _, err := os.Stat(n.Process.Dir); err == nil || !n.Process.Exited() {
		t.Error("the server or its folder has outlived the scope")
	}
}
