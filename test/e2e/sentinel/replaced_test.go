package sentinel

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// savedFiles returns the files of unreplicated writes. The log has to name each.
func savedFiles(t *testing.T, s *harness.Node, extension string) []string {
	paths, err := filepath.Glob(filepath.Join(s.Process.Dir, "unreplicated-*"+extension))
	testkit.NoError(t, err)
	for _, path := range paths {
		s.Process.WaitLog(path)
	}
	return paths
}

func savedWrites(t *testing.T, s *harness.Node) (text string) {
	for _, path := range savedFiles(t, s, ".aof") {
		text += readFile(t, path)
	}
	return text
}

// succession is a primary whose replica has just been promoted. The test plays the Sentinel.
type succession struct {
	old, next *harness.Node
	client    *testkit.Client // connected to the old primary, in database 3
}

func newSuccession(t *testing.T, config string) succession {
	t.Parallel()
	old := harness.StartMonitored(t, sigrun, config)
	next := harness.StartMonitored(t, peer, "replicaof "+old.HostPort())
	s := succession{old, next, old.Dial()}
	s.next.AwaitLink()
	s.announce(old, 0)
	s.run("SELECT 3", "INCR n")
	s.next.AwaitReply("INFO keyspace", "db3")
	expect(s.next, "REPLICAOF NO ONE", "OK")
	old.AwaitReplicas(0)
	return s
}

func (s succession) run(lines ...string) {
	for _, line := range lines {
		s.client.MustDo(strings.Fields(line)...)
	}
}

func (s succession) announce(primary *harness.Node, epoch int) {
	hello := fmt.Sprintf("127.0.0.1,1,id,%d,main,%s,%s,%[1]d", epoch, primary.Host, primary.Port)
	s.run("PUBLISH __sentinel__:hello " + hello)
}

func (s succession) demote(t *testing.T) {
	s.run("REPLICAOF " + s.next.HostPort())
	harness.Await(t, "the sync of the old primary", func() bool { return s.old.Replicates(s.next) })
}

func TestReplacedPrimaryStopsAndSavesItsWrites(t *testing.T) {
	s := newSuccession(t, "")
	late := []string{"SELECT 3", "INCR n", "MULTI", "SET a 1", "SELECT 5", "SET b 2", "EXEC"}
	s.run(late...)
	harness.Await(t, "a refusal", func() bool {
		s.announce(s.next, 1)
		return s.old.Shows("DEL nothing", "READONLY")
	})
	s.demote(t)
	var want []byte
	for _, line := range late {
		want = testkit.AppendCommand(want, strings.Fields(line)...)
	}
	if got := savedWrites(t, s.old); got != string(want) {
		t.Errorf("saved %q, want %q", got, want)
	}
	s.run("REPLICAOF NO ONE", "SET again 1")
}

func TestReplacedPrimarySavesAllBeyondItsBacklog(t *testing.T) {
	s := newSuccession(t, "repl-backlog-size 16kb")
	for i := range 100 {
		s.run(fmt.Sprint("SET key", i, " ", strings.Repeat("x", 30_000)))
	}
	s.demoteWithSnapshot(t)
}

func TestReplacedPrimarySavesAllAfterARestart(t *testing.T) {
	s := newSuccession(t, "appendonly yes")
	s.run("INCR n")
	s.restart(t)
	s.demoteWithSnapshot(t)
}

func TestReplacedPrimarySavesAllForAStranger(t *testing.T) {
	s := newSuccession(t, "")
	expect(s.next, "DEBUG CHANGE-REPL-ID", "OK")
	s.demoteWithSnapshot(t)
}

func TestRestartedPrimarySavesOnlyNewWrites(t *testing.T) {
	s := newSuccession(t, "appendonly yes\nrepl-ping-replica-period 3600")
	s.restart(t)
	s.run("SET late 1")
	s.demote(t)
	if !strings.Contains(savedWrites(t, s.old), "late") || len(savedFiles(t, s.old, "")) != 1 {
		t.Errorf("saved files: %q, want one, with the late write", savedFiles(t, s.old, ""))
	}
}

func (s *succession) restart(t *testing.T) {
	s.old.Process.Stop()
	s.old.Restart()
	s.client = s.old.Dial()
	s.announce(s.next, 1)
}

func (s succession) demoteWithSnapshot(t *testing.T) {
	digest := s.old.Digest()
	s.demote(t)
	files := savedFiles(t, s.old, ".rdb")
	if len(files) != 1 {
		t.Fatalf("saved snapshots: %q, want exactly one", files)
	}
	loaded := peer.Start(t, "dir "+testkit.Quote(s.old.Process.Dir), "dbfilename "+filepath.Base(files[0]))
	expect(loaded, "DEBUG DIGEST", digest)
}

func TestReplacedPrimaryRejoinsIfItCannotSave(t *testing.T) {
	s, gone := newSuccession(t, "enable-protected-configs yes"), t.TempDir()
	s.run("INCR n", "CONFIG SET dir "+gone)
	testkit.NoError(t, os.RemoveAll(gone))
	s.demote(t)
	s.old.Process.WaitLog("Can't save unreplicated writes")
}

func TestReplacedPrimarySavesNothing(t *testing.T) {
	for name, c := range map[string]struct{ config, late string }{
		"without writes":   {"", "GET n"},
		"if it is told so": {"stop-writes-when-replaced no\nsave-unreplicated-writes no", "INCR n"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSuccession(t, c.config)
			s.announce(s.next, 1)
			s.run(c.late)
			s.demote(t)
			if len(savedFiles(t, s.old, "")) > 0 {
				t.Error("the old primary saved a file, want none")
			}
		})
	}
}

func TestHellosTakeTheRightToReconfigure(t *testing.T) {
	s := newSuccession(t, "user app on nopass ~* &* +@all -@admin\nuser watcher on nopass &* +publish +slaveof")
	listener := s.old.Dial()
	listener.MustDo("SUBSCRIBE", "__sentinel__:hello")
	s.run("AUTH app any")
	s.announce(s.next, 1)
	s.run("EVAL return(server.call('publish','__sentinel__:hello','scripted')) 0")
	s.old.Process.WaitLog("Dropping messages")

	s.run("AUTH watcher any")
	harness.Await(t, "a refusal", func() bool {
		s.announce(s.next, 2)
		return s.old.Shows("DEL nothing", "READONLY")
	})
	first, err := listener.Receive()
	testkit.NoError(t, err)
	if !strings.HasSuffix(first.Texts()[2], ",2") {
		t.Errorf("a subscriber got %q, want a message that ends in %q", first.Raw, ",2")
	}
}

func TestHellosDoNotStandInForARenamedReplicaOf(t *testing.T) {
	s := newSuccession(t, "rename-command replicaof hidden\nrename-command slaveof \"\"")
	s.announce(s.next, 1)
	s.run("INCR n", "HIDDEN "+s.next.HostPort())
	harness.Await(t, "the sync of the old primary", func() bool { return s.old.Replicates(s.next) })
	if len(savedFiles(t, s.old, "")) > 0 {
		t.Error("the server has heeded the hello")
	}
}

func TestSentinelTakesHellosOnlyFromPeers(t *testing.T) {
	t.Parallel()
	s := harness.StartSentinel(t, sigrun, "sentinel monitor main 127.0.0.1 1 2\nuser app on nopass &* +@pubsub")
	const hello = "127.0.0.1,3,id,1,main,127.0.0.1,2,1"
	app := s.Dial()
	app.MustDo("AUTH", "app", "any")
	app.MustDo("PUBLISH", "__sentinel__:hello", hello)
	expect(s, "INFO sentinel", "address=127.0.0.1:1,slaves=0,sentinels=1")
	expect(s, "PUBLISH __sentinel__:hello "+hello, ":1")
	expect(s, "INFO sentinel", "address=127.0.0.1:2,slaves=1,sentinels=2")
}
