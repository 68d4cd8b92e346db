package sentinel

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"sigrun/internal/testkit"
)

// varying matches the fields whose values depend on the moment.
var varying = regexp.MustCompile(`(last-[a-z-]+|link-pending-commands|role-reported-time|info-refresh|slave-repl-offset)\r\n\$\d+\r\n\d+|id\r\n:\d+`)

// dialing matches a flag that Valkey drops during each attempt to connect.
var dialing = regexp.MustCompile(`flags\r\n\$\d+\r\n(\w+)(,disconnected)?`)

func steady(r testkit.Reply) string {
	return dialing.ReplaceAllString(varying.ReplaceAllString(string(r.Raw), "$1"), "$1")
}

// Both Sentinels get the lines of testdata/commands.txt. Nothing listens on the ports there.
func TestRepliesAndEventsMatchValkey(t *testing.T) {
	t.Parallel()
	for _, protocol := range []int{2, 3} {
		var replies, events [2][]string
		for i, kind := range []Make{Valkey, Sigrun} {
			s := here.startSentinel(t, kind, "sentinel myid "+strings.Repeat("a", 40))
			c, listener := s.Dial(t), s.Dial(t)
			c.Timeout, listener.Timeout = time.Minute, time.Minute
			c.Hello(protocol)
			listener.MustDo("PSUBSCRIBE", "[+-][^t]*") // all but TILT
			for line := range strings.Lines(readFile(t, "testdata/commands.txt")) {
				replies[i] = append(replies[i], line+steady(c.Do(strings.Fields(line)...)))
			}
			replies[i] = append(replies[i], fmt.Sprint(slices.Sorted(slices.Values(c.Do("COMMAND", "LIST").Texts()))),
				fmt.Sprint(regexp.MustCompile(`# \w+|sentinel_\w+|server_mode:\w+`).FindAllString(c.Do("INFO", "everything").Text, -1)))
			for last := ""; !strings.Contains(last, "master last"); events[i] = append(events[i], last) {
				r, err := listener.Receive()
				testkit.NoError(t, err)
				last = strings.Join(r.Texts()[2:], " ")
			}
		}
		for i, want := range replies[0] {
			if got := replies[1][i]; got != want {
				t.Errorf("RESP%d:\nSigrun %q\nValkey %q", protocol, got, want)
			}
		}
		if !slices.Equal(events[0], events[1]) {
			t.Errorf("events:\nSigrun %q\nValkey %q", events[1], events[0])
		}
	}
}

func TestViewOfServersMatchesValkey(t *testing.T) {
	t.Parallel()
	primary := here.startServer(t, Sigrun, "")
	for _, config := range []string{"replica-priority 7", "replica-announced no"} {
		s := here.startServer(t, Sigrun, config+"\nreplicaof "+primary.words())
		await(t, "the first sync", func() bool { return s.follows(primary) })
	}
	config := "sentinel monitor main " + primary.words() + " 3"
	ours, theirs := here.startSentinel(t, Sigrun, config), here.startSentinel(t, Valkey, config)
	for line, part := range map[string]string{"SENTINEL PRIMARY main": "num-slaves\r\n$1\r\n2", "SENTINEL REPLICAS main": "slave-priority\r\n$1\r\n7"} {
		await(t, "the same reply to "+line, func() bool {
			got := steady(ours.Ask(line))
			return got == steady(theirs.Ask(line)) && strings.Contains(got, part)
		})
	}
}

func TestFileKeepsItsShapeAndTheVote(t *testing.T) {
	t.Parallel()
	const head = "# First.\nsentinel down-after-milliseconds main %d\n\n# Second.\nsentinel monitor main 127.0.0.1 1 2\n"
	const ask = "SENTINEL IS-PRIMARY-DOWN-BY-ADDR 127.0.0.1 1 "
	s := here.startSentinel(t, Sigrun, fmt.Sprintf(head, 700000)+"SENTINEL Known-Slave main 127.0.0.1 2")
	s.expect("ACL SETUSER reader on nopass +sentinel|myid", "OK")
	s.expect("SENTINEL SET main down-after-milliseconds 800000 auth-pass it's", "OK")
	s.expect(ask+"5 first", "first")
	id := s.Ask("SENTINEL MYID").Text
	s.Kill9()
	text := readFile(t, s.file)
	if !strings.HasPrefix(text, fmt.Sprintf(head, 800000)) || strings.Contains(text, "Known-Slave") {
		t.Errorf("the file is now:\n%s", text)
	}
	s.Restart()
	for _, again := range []*Process{s, here.startSentinel(t, Valkey, text)} {
		again.expect("SENTINEL MYID", id)
		again.expect(ask+"5 second", "*\r\n:5")
		again.expect("SENTINEL REPLICAS main", "127.0.0.1:2")
		again.expect("ACL LIST", "+sentinel|myid")
	}

	testkit.NoError(t, os.Remove(s.file))
	testkit.NoError(t, os.Mkdir(s.file, 0o700))
	s.expect(ask+"6 third", "*\r\n:0")
	s.expect("SENTINEL FLUSHCONFIG", "ERR Failed to save")
	testkit.NoError(t, os.Remove(s.file))
	await(t, "the vote", func() bool { return s.shows(ask+"6 fourth", "third") })
}

func TestLeavesDataFilesAlone(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	testkit.NoError(t, os.WriteFile(dir+"/dump.rdb", []byte("a server's"), 0o600))
	s := here.start(t, Sigrun, "appendonly yes\nshutdown-on-sigterm save", "--sentinel", "--dir", dir, "--save", "1 0")
	status := s.Stop()
	if files, _ := os.ReadDir(dir); status != 0 || len(files) != 1 || readFile(t, dir+"/dump.rdb") != "a server's" {
		t.Errorf("exit status %d, files %v", status, files)
	}
}

// The name is malformed, so that no name server is asked.
func TestStartsWithNamesThatDoNotResolve(t *testing.T) {
	t.Parallel()
	for _, kind := range []Make{Valkey, Sigrun} {
		s := here.startSentinel(t, kind, `sentinel resolve-hostnames yes
			sentinel monitor main not..yet 1 2
			sentinel known-replica main not..yet 2
			sentinel known-sentinel main not..yet 3 id`)
		s.expect("INFO sentinel", "slaves=1,sentinels=2")
		s.expect("SENTINEL MONITOR other not..yet 1 2", "ERR Invalid IP address or hostname")
	}
}
