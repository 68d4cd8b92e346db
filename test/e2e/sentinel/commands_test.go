package sentinel

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// varying matches the fields whose values depend on the moment.
var varying = regexp.MustCompile(
	`(last-[a-z-]+|link-pending-commands|role-reported-time|info-refresh|slave-repl-offset)\r\n\$\d+\r\n\d+|id\r\n:\d+`)

// dialing matches a flag that Valkey drops during each attempt to connect.
var dialing = regexp.MustCompile(`flags\r\n\$\d+\r\n(\w+)(,disconnected)?`)

func steady(r testkit.Reply) string {
	return dialing.ReplaceAllString(varying.ReplaceAllString(string(r.Raw), "$1"), "$1")
}

func TestInteropRepliesAndEventsMatchValkey(t *testing.T) {
	t.Parallel()
	for _, protocol := range []int{2, 3} {
		recording := fmt.Sprintf("testdata/commands-resp%d.valkey.txt", protocol)
		harness.LikeValkey(t, recording, func(t *testing.T, k harness.Kind) []string {
			return playCommands(t, k, protocol)
		})
	}
}

// infoOutline matches the sections of INFO, and the fields that only a Sentinel has.
var infoOutline = regexp.MustCompile(`# \w+|sentinel_\w+|server_mode:\w+`)

// playCommands sends the lines of testdata/commands.txt to a Sentinel, and returns its replies and then its events.
// Nothing listens on the ports in that file.
func playCommands(t *testing.T, k harness.Kind, protocol int) (lines []string) {
	s := harness.StartSentinel(t, k, "sentinel myid "+strings.Repeat("a", 40))
	c, listener := s.Dial(), s.Dial()
	c.Hello(protocol)
	listener.MustDo("PSUBSCRIBE", "[+-][^t]*") // all but TILT

	for line := range strings.Lines(readFile(t, "testdata/commands.txt")) {
		reply := c.Do(strings.Fields(line)...)
		lines = append(lines, fmt.Sprintf("%s -> %q", strings.TrimSpace(line), steady(reply)))
	}
	commands := c.Do("COMMAND", "LIST").Texts()
	slices.Sort(commands)
	outline := infoOutline.FindAllString(c.Do("INFO", "everything").Text, -1)
	lines = append(lines, fmt.Sprint("commands: ", commands), fmt.Sprint("INFO: ", outline))

	for {
		message, err := listener.Receive()
		testkit.NoError(t, err)
		event := strings.Join(message.Texts()[2:], " ")
		lines = append(lines, fmt.Sprintf("event: %q", event))
		if strings.Contains(event, "master last") {
			return lines
		}
	}
}

func TestViewOfServersMatchesValkey(t *testing.T) {
	t.Parallel()
	harness.Need(t, valkey)
	primary := harness.StartMonitored(t, sigrun, "")
	for _, config := range []string{"replica-priority 7", "replica-announced no"} {
		s := harness.StartMonitored(t, sigrun, config+"\nreplicaof "+primary.HostPort())
		s.AwaitLink()
	}
	config := "sentinel monitor main " + primary.HostPort() + " 3"
	ours, theirs := harness.StartSentinel(t, sigrun, config), harness.StartSentinel(t, valkey, config)
	for line, part := range map[string]string{
		"SENTINEL PRIMARY main":  "num-slaves\r\n$1\r\n2",
		"SENTINEL REPLICAS main": "slave-priority\r\n$1\r\n7",
	} {
		harness.Await(t, "the same reply to "+line, func() bool {
			got := steady(ours.Ask(line))
			return got == steady(theirs.Ask(line)) && strings.Contains(got, part)
		})
	}
}

func TestFileKeepsItsShapeAndTheVote(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	const head = "# First.\nsentinel down-after-milliseconds main %d\n\n" +
		"# Second.\nsentinel monitor main 127.0.0.1 1 2\n"
	const ask = "SENTINEL IS-PRIMARY-DOWN-BY-ADDR 127.0.0.1 1 "
	s := harness.StartSentinel(t, sigrun, fmt.Sprintf(head, 700000)+"SENTINEL Known-Slave main 127.0.0.1 2")
	expect(s, "ACL SETUSER reader on nopass +sentinel|myid", "OK")
	expect(s, "SENTINEL SET main down-after-milliseconds 800000 auth-pass it's", "OK")
	expect(s, ask+"5 first", "first")
	id := s.Ask("SENTINEL MYID").Text
	s.Kill()
	text := readFile(t, s.ConfigFile)
	if !strings.HasPrefix(text, fmt.Sprintf(head, 800000)) || strings.Contains(text, "Known-Slave") {
		t.Errorf("want the file to keep its first lines and drop Known-Slave, got:\n%s", text)
	}
	s.Restart()
	for _, again := range []harness.Sentinel{s, harness.StartSentinel(t, peer, text)} {
		expect(again, "SENTINEL MYID", id)
		expect(again, ask+"5 second", "*\r\n:5")
		expect(again, "SENTINEL REPLICAS main", "127.0.0.1:2")
		expect(again, "ACL LIST", "+sentinel|myid")
	}

	testkit.NoError(t, os.Remove(s.ConfigFile))
	testkit.NoError(t, os.Mkdir(s.ConfigFile, 0o700))
	expect(s, ask+"6 third", "*\r\n:0")
	expect(s, "SENTINEL FLUSHCONFIG", "ERR Failed to save")
	testkit.NoError(t, os.Remove(s.ConfigFile))
	harness.Await(t, "the vote", func() bool { return s.Shows(ask+"6 fourth", "third") })
}

func TestLeavesDataFilesAlone(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	testkit.NoError(t, os.WriteFile(dir+"/dump.rdb", []byte("a server's"), 0o600))
	k := sigrun.With("dir "+testkit.Quote(dir), "save 1 0")
	s := harness.StartSentinel(t, k, "appendonly yes\nshutdown-on-sigterm save")
	status := s.Process.Stop()
	if files, _ := os.ReadDir(dir); status != 0 || len(files) != 1 || readFile(t, dir+"/dump.rdb") != "a server's" {
		t.Errorf("exit status %d, files %v, want 0 and only the untouched dump.rdb", status, files)
	}
}

// The name is malformed, so that no name server is asked.
func TestStartsWithNamesThatDoNotResolve(t *testing.T) {
	t.Parallel()
	for _, kind := range []harness.Kind{peer, sigrun} {
		s := harness.StartSentinel(t, kind, `sentinel resolve-hostnames yes
			sentinel monitor main not..yet 1 2
			sentinel known-replica main not..yet 2
			sentinel known-sentinel main not..yet 3 id`)
		expect(s, "INFO sentinel", "slaves=1,sentinels=2")
		expect(s, "SENTINEL MONITOR other not..yet 1 2", "ERR Invalid IP address or hostname")
	}
}
