package sentinel

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

var here machine

func readFile(t *testing.T, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	testkit.NoError(t, err)
	return string(b)
}

func (p *Process) expect(line, text string) {
	p.t.Helper()
	if got := p.Ask(line); !strings.Contains(string(got.Raw), text) {
		p.t.Fatalf("%s: got %q, want %q in it", line, got.Raw, text)
	}
}

// savedFiles returns the files of unreplicated writes. The log has to name each.
func savedFiles(t *testing.T, s *Process, extension string) []string {
	paths, err := filepath.Glob(filepath.Join(s.Dir, "unreplicated-*"+extension))
	testkit.NoError(t, err)
	for _, path := range paths {
		s.WaitLog(path)
	}
	return paths
}

func savedWrites(t *testing.T, s *Process) (text string) {
	for _, path := range savedFiles(t, s, ".aof") {
		text += readFile(t, path)
	}
	return text
}

// succession is a primary whose replica has just been promoted. The test plays the Sentinel.
type succession struct {
	old, next *Process
	client    *testkit.Client // of old, in database 3
}

func newSuccession(t *testing.T, config string) succession {
	t.Parallel()
	old := here.startServer(t, Sigrun, config)
	s := succession{old, here.startServer(t, Valkey, "replicaof "+old.words()), old.Dial(t)}
	await(t, "the first sync", func() bool { return s.next.follows(old) })
	s.announce(old, 0)
	s.run("SELECT 3", "INCR n")
	await(t, "the write", func() bool { return s.next.shows("INFO keyspace", "db3") })
	s.next.expect("REPLICAOF NO ONE", "OK")
	await(t, "the end of the link", func() bool { return old.shows("INFO replication", "connected_slaves:0") })
	return s
}

func (s succession) run(lines ...string) {
	for _, line := range lines {
		s.client.MustDo(strings.Fields(line)...)
	}
}

func (s succession) announce(primary *Process, epoch int) {
	s.run(fmt.Sprintf("PUBLISH __sentinel__:hello 127.0.0.1,1,id,%d,main,%s,%d,%[1]d", epoch, primary.Host, primary.Port))
}

func (s succession) demote(t *testing.T) {
	s.run("REPLICAOF " + s.next.words())
	await(t, "the sync of the old primary", func() bool { return s.old.follows(s.next) })
}

func TestReplacedPrimaryStopsAndSavesItsWrites(t *testing.T) {
	s := newSuccession(t, "")
	late := []string{"SELECT 3", "INCR n", "MULTI", "SET a 1", "SELECT 5", "SET b 2", "EXEC"}
	s.run(late...)
	await(t, "a refusal", func() bool {
		s.announce(s.next, 1)
		return s.old.shows("DEL nothing", "READONLY")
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
	s.next.expect("DEBUG CHANGE-REPL-ID", "OK")
	s.demoteWithSnapshot(t)
}

func TestRestartedPrimarySavesOnlyNewWrites(t *testing.T) {
	s := newSuccession(t, "appendonly yes\nrepl-ping-replica-period 3600")
	s.restart(t)
	s.run("SET late 1")
	s.demote(t)
	if !strings.Contains(savedWrites(t, s.old), "late") || len(savedFiles(t, s.old, "")) != 1 {
		t.Errorf("files: %q", savedFiles(t, s.old, ""))
	}
}

func (s *succession) restart(t *testing.T) {
	s.old.Stop()
	s.old.Restart()
	s.client = s.old.Dial(t)
	s.announce(s.next, 1)
}

func (s succession) demoteWithSnapshot(t *testing.T) {
	digest := s.old.Ask("DEBUG DIGEST").Text
	s.demote(t)
	files := savedFiles(t, s.old, ".rdb")
	if len(files) != 1 {
		t.Fatalf("snapshots: %q", files)
	}
	here.start(t, Valkey, "", "--dir", s.old.Dir, "--dbfilename", filepath.Base(files[0])).expect("DEBUG DIGEST", digest)
}

func TestReplacedPrimaryRejoinsIfItCannotSave(t *testing.T) {
	s, gone := newSuccession(t, "enable-protected-configs yes"), t.TempDir()
	s.run("INCR n", "CONFIG SET dir "+gone)
	testkit.NoError(t, os.RemoveAll(gone))
	s.demote(t)
	s.old.WaitLog("Can't save unreplicated writes")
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
				t.Error("there is a file")
			}
		})
	}
}

func TestHellosTakeTheRightToReconfigure(t *testing.T) {
	s := newSuccession(t, "user app on nopass ~* &* +@all -@admin\nuser watcher on nopass &* +publish +slaveof")
	listener := s.old.Dial(t)
	listener.MustDo("SUBSCRIBE", "__sentinel__:hello")
	s.run("AUTH app any")
	s.announce(s.next, 1)
	s.run("EVAL return(server.call('publish','__sentinel__:hello','scripted')) 0")
	s.old.WaitLog("Dropping messages")

	s.run("AUTH watcher any")
	await(t, "a refusal", func() bool {
		s.announce(s.next, 2)
		return s.old.shows("DEL nothing", "READONLY")
	})
	first, err := listener.Receive()
	testkit.NoError(t, err)
	if !strings.HasSuffix(first.Texts()[2], ",2") {
		t.Errorf("a subscriber got %q", first.Raw)
	}
}

func TestHellosDoNotStandInForARenamedReplicaOf(t *testing.T) {
	s := newSuccession(t, "rename-command replicaof hidden\nrename-command slaveof \"\"")
	s.announce(s.next, 1)
	s.run("INCR n", "HIDDEN "+s.next.words())
	await(t, "the sync of the old primary", func() bool { return s.old.follows(s.next) })
	if len(savedFiles(t, s.old, "")) > 0 {
		t.Error("the server has heeded the hello")
	}
}

func TestSentinelTakesHellosOnlyFromPeers(t *testing.T) {
	t.Parallel()
	s := here.startSentinel(t, Sigrun, "sentinel monitor main 127.0.0.1 1 2\nuser app on nopass &* +@pubsub")
	const hello = "127.0.0.1,3,id,1,main,127.0.0.1,2,1"
	app := s.Dial(t)
	app.MustDo("AUTH", "app", "any")
	app.MustDo("PUBLISH", "__sentinel__:hello", hello)
	s.expect("INFO sentinel", "address=127.0.0.1:1,slaves=0,sentinels=1")
	s.expect("PUBLISH __sentinel__:hello "+hello, ":1")
	s.expect("INFO sentinel", "address=127.0.0.1:2,slaves=1,sentinels=2")
}
