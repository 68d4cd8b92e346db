package cli_test

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/internal/tools/cli/clitest"
)

func mask(text, pattern, with string) string {
	return regexp.MustCompile(pattern).ReplaceAllString(text, with)
}

func TestKeyModes(t *testing.T) {
	s := testkit.StartPeer(t, "--lfu-decay-time", "0", "--lfu-log-factor", "0",
		"--activerehashing", "no", "--hash-seed", "fixed")
	compare(t, s.Port, lines("--bigkeys\n--scan")...)
	prepare(t, s, "CONFIG SET maxmemory-policy allkeys-lfu",
		"RPUSH l a b", "SADD s a", "HSET h a b", "ZADD z 1 a", "XADD x 1 a b", `SET "a\nb" ""`,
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
	compare(t, s.Port, call{Args: "--hotkeys"})
}

func TestSnapshotAndReplica(t *testing.T) {
	testkit.Long(t, "it needs valkey-cli")
	s := testkit.StartSigrun(t, "--repl-diskless-sync-delay", "0")
	prepare(t, s, "SETRANGE large 200000 x", "CONFIG SET rdbcompression no")
	for _, diskless := range []string{"yes", "no"} {
		prepare(t, s, "CONFIG SET repl-diskless-sync "+diskless)
		for _, option := range []string{"--rdb ", "--functions-rdb "} {
			path := file(t, "")
			want := theirs(t).run(t, s.Port, call{Args: option + path})
			same(t, option, mask(ours(t).run(t, s.Port, call{Args: option + path}), `\d+`, "N"), mask(want, `\d+`, "N"))
			content, err := os.ReadFile(path)
			testkit.NoError(t, err)
			if hasKeys := len(content) > 200000; hasKeys != (option == "--rdb ") || content[len(content)-9] != 0xff {
				t.Errorf("%s wrote %d bytes ending in %q, want a whole RDB file, with keys only for --rdb",
					option, len(content), content[len(content)-9:])
			}
		}
		replica := ours(t).start(t, s.Port, call{Args: "--replica"})
		replica.through("Logging commands from primary.\n")
		prepare(t, s, "SET k v")
		replica.through(`"SET","k","v"` + "\n")
		replica.stop()
	}
}

func TestReplicaOutlastsASlowPrimary(t *testing.T) {
	mark := strings.Repeat("m", 40)
	// Two options, SYNC, and three acknowledgements.
	snapshot := "$EOF:" + mark + "\r\nREDIS" + mark
	replies := []string{"+OK\r\n", "+OK\r\n", snapshot, "", "", "*1\r\n" + clitest.Bulk("PING")}
	port := clitest.Fake(t, func(requests [][]string) string { return replies[min(len(requests), len(replies))-1] })
	ours(t).start(t, port, call{Args: "--replica"}).through(`"PING"`)
}

func TestSubscriberAndMonitor(t *testing.T) {
	testkit.Long(t, "it needs valkey-cli")
	s := testkit.StartSigrun(t)
	output := func(c tool) string {
		subscriber := c.start(t, s.Port, call{Args: "--csv subscribe a b"})
		defer subscriber.stop()
		text := subscriber.through("2\n")
		monitor := c.start(t, s.Port, call{Args: "monitor"})
		defer monitor.stop()
		text += monitor.through("\n")
		prepare(t, s, "PUBLISH b hello")
		return text + subscriber.through("\n") + mask(monitor.through("\n"), `\d+`, "N")
	}
	same(t, "output", output(ours(t)), output(theirs(t)))
}
