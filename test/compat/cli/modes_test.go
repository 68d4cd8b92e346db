package cli_test

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

func mask(text, pattern, with string) string {
	return regexp.MustCompile(pattern).ReplaceAllString(text, with)
}

func TestKeyModes(t *testing.T) {
	s := testkit.StartPeer(t, "--lfu-decay-time", "0", "--lfu-log-factor", "0", "--activerehashing", "no", "--hash-seed", "fixed")
	compare(t, s.Port, lines("--bigkeys\n--scan")...)
	prepare(t, s, "CONFIG SET maxmemory-policy allkeys-lfu", "RPUSH l a b", "SADD s a", "HSET h a b", "ZADD z 1 a", "XADD x 1 a b", `SET "a\nb" ""`,
		`EVAL "for i = 1, 60 do for j = 0, i % 23 do server.call('APPEND', 'k' .. i, 'x') end end" 0`)
	compare(t, s.Port, lines(`
		--scan
		--scan --no-raw --pattern "[ak]?*" --count 7
		--scan --quoted-pattern "\"a\\n*\""
		--scan --count 0
		--bigkeys
		--bigkeys -3 --pattern k1*
		--memkeys
		--memkeys-samples 2
		--hotkeys
		--hotkeys-count 3`)...)
	prepare(t, s, "CONFIG SET maxmemory-policy noeviction")
	compare(t, s.Port, call{args: "--hotkeys"})
}

func TestPipe(t *testing.T) {
	s := testkit.StartSigrun(t)
	compare(t, s.Port, call{args: "--pipe"}, call{args: "--pipe", stdin: "SET a b\r\nINCR a\nPING"},
		call{args: "--pipe", stdin: strings.Repeat("*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n", 20_000)})
	same(t, "n", s.Do("GET", "n").Text, "40000")
	contains(t, ours(t).run(t, s.Port, call{args: "--pipe --pipe-timeout 1", stdin: "BLPOP none 0\n"}),
		"errors: 1, replies: 0\n<stderr>No replies for 1 seconds: exiting.\n<status 1>")
}

func TestSnapshotAndReplica(t *testing.T) {
	s := testkit.StartSigrun(t, "--repl-diskless-sync-delay", "0")
	prepare(t, s, "SETRANGE large 200000 x", "CONFIG SET rdbcompression no")
	for _, diskless := range []string{"yes", "no"} {
		prepare(t, s, "CONFIG SET repl-diskless-sync "+diskless)
		for _, option := range []string{"--rdb ", "--functions-rdb "} {
			path := file(t, "")
			want := theirs(t).run(t, s.Port, call{args: option + path})
			same(t, option, mask(ours(t).run(t, s.Port, call{args: option + path}), `\d+`, "N"), mask(want, `\d+`, "N"))
			content, err := os.ReadFile(path)
			testkit.NoError(t, err)
			if hasKeys := len(content) > 200000; hasKeys != (option == "--rdb ") || content[len(content)-9] != 0xff {
				t.Errorf("%s wrote %d bytes that end in %q", option, len(content), content[len(content)-9:])
			}
		}
		replica := ours(t).start(t, s.Port, call{args: "--replica"})
		replica.through("Logging commands from primary.\n")
		prepare(t, s, "SET k v")
		replica.through(`"SET","k","v"` + "\n")
		replica.stop()
	}
}

func TestReplicaOutlastsASlowPrimary(t *testing.T) {
	mark := strings.Repeat("m", 40)
	// Two options, SYNC, and three acknowledgements.
	replies := []string{"+OK\r\n", "+OK\r\n", "$EOF:" + mark + "\r\nREDIS" + mark, "", "", "*1\r\n" + bulk("PING")}
	port := fake(t, func(requests [][]string) string { return replies[min(len(requests), len(replies))-1] })
	ours(t).start(t, port, call{args: "--replica"}).through(`"PING"`)
}

func TestFailedSnapshotKeepsTheOldFile(t *testing.T) {
	port := fake(t, func(requests [][]string) string {
		if requests[0][0] == "SYNC" {
			return "\n$100\r\nREDIS" + hangUp
		}
		return "+OK\r\n"
	})
	path := file(t, "yesterday")
	contains(t, ours(t).run(t, port, call{args: "--rdb " + path}), "I/O Error reading RDB payload from socket\n<status 1>")
	content, err := os.ReadFile(path)
	testkit.NoError(t, err)
	same(t, "file", string(content), "yesterday")
}

func TestSubscriberAndMonitor(t *testing.T) {
	s := testkit.StartSigrun(t)
	output := func(c tool) string {
		subscriber := c.start(t, s.Port, call{args: "--csv subscribe a b"})
		defer subscriber.stop()
		text := subscriber.through("2\n")
		monitor := c.start(t, s.Port, call{args: "monitor"})
		defer monitor.stop()
		text += monitor.through("\n")
		prepare(t, s, "PUBLISH b hello")
		return text + subscriber.through("\n") + mask(monitor.through("\n"), `\d+`, "N")
	}
	same(t, "output", output(ours(t)), output(theirs(t)))
}
