package replication

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"sigrun/test/harness"
)

// transcript is what one server has answered.
type transcript struct {
	*harness.Node
	t     *testing.T
	lines []string
	// silentPort differs from run to run, so the lines have a word in its place.
	silentPort string
}

// arbitrary matches replication IDs, the marks around a snapshot, and absolute offsets.
var arbitrary = regexp.MustCompile(`[0-9a-f]{40}( \d+)?|(master\r\n:)\d+`)

func (tr *transcript) record(question, answer string) {
	line := fmt.Sprintf("%s -> %q", question, arbitrary.ReplaceAllString(answer, "${2}..."))
	if tr.silentPort != "" {
		line = strings.ReplaceAll(line, tr.silentPort, "SILENT")
	}
	tr.lines = append(tr.lines, line)
}

// ask records the replies to commands, which end at a semicolon or with the line.
func (tr *transcript) ask(commands string) {
	for command := range strings.FieldsFuncSeq(commands, func(r rune) bool { return r == ';' || r == '\n' }) {
		command = strings.TrimSpace(command)
		tr.record(command, string(tr.Try(words(tr.t, command)...).Raw))
	}
}

// likeValkey holds a conversation in RESP2 and in RESP3, and compares it with the recordings of that name.
func likeValkey(t *testing.T, name string, converse func(tr *transcript)) {
	each(t, map[string]string{"RESP2": "2", "RESP3": "3"}, func(t *testing.T, protocol string) {
		recording := "testdata/" + name + "-resp" + protocol + ".valkey.txt"
		harness.LikeValkey(t, recording, func(t *testing.T, k harness.Kind) []string {
			tr := &transcript{t: t}
			if k.IsSigrun() {
				tr.Node = start(t).Node
			} else {
				tr.Node = harness.StartMember(t, k)
			}
			tr.Do("HELLO", protocol)
			converse(tr)
			return tr.lines
		})
	})
}

func TestRepliesOfLonePrimary(t *testing.T) {
	likeValkey(t, "lone-primary", func(tr *transcript) {
		tr.ask(`ROLE; ROLE x; REPLICAOF NO ONE; SLAVEOF no one; REPLICAOF no
			REPLICAOF h x; REPLICAOF h -1; REPLICAOF h 65536
			REPLCONF; REPLCONF capa; REPLCONF capa unknown; REPLCONF Unknown 1; REPLCONF listening-port x; REPLCONF LISTENING-PORT 1 capa eof
			REPLCONF ip-address example.com; REPLCONF ip-address ` + strings.Repeat("x", 256) + `
			REPLCONF rdb-only 2; REPLCONF rdb-only x; REPLCONF rdb-only 0; REPLCONF rdb-channel 2; REPLCONF rdb-channel 0
			REPLCONF version 9; REPLCONF version 9.1.x; REPLCONF version 9.1.256; REPLCONF version 9.1.2
			REPLCONF set-rdb-client-id x; REPLCONF set-rdb-client-id 9999; REPLCONF set-cluster-node-id x
			PSYNC; PSYNC id; PSYNC id x; PSYNC id 1 FAILOVER; SYNC x; MULTI; SYNC; PSYNC ? -1; EXEC
			REPLCONF rdb-filter-only keys; REPLCONF rdb-filter-only functions
			FAILOVER; FAILOVER ABORT; FAILOVER ABORT x; FAILOVER x; FAILOVER TO h; FAILOVER TO h x; FAILOVER FORCE; FAILOVER FORCE FORCE
			FAILOVER TIMEOUT; FAILOVER TIMEOUT x; FAILOVER TIMEOUT 0; FAILOVER TIMEOUT 1 TIMEOUT 1
			WAIT 0 0; WAIT -1 0; WAIT 1 1; WAIT x 0; WAIT 0 x; WAIT 0 -1; MULTI; WAIT 1 0; WAITAOF 0 1 0; ROLE; EXEC
			WAITAOF 0 0 0; WAITAOF 0 1 1; WAITAOF 1 0 0; WAITAOF 2 0 0; WAITAOF x 0 0; WAITAOF 0 -1 0; WAITAOF 0 x 0; WAITAOF 0 0 -1
			EVAL "return redis.pcall('WAIT', 1, 0)" 0; EVAL "return redis.pcall('ROLE')" 0; SHUTDOWN ABORT; SHUTDOWN ABORT NOW
			CONFIG SET min-replicas-to-write 1; SET k v; GET k; PUBLISH c m; EVAL "#!lua\nreturn 1" 0; EVAL "return redis.call('DEL', 'k')" 0`)
	})
}

func TestRepliesOfReplicaWithoutLink(t *testing.T) {
	likeValkey(t, "replica-without-link", func(tr *transcript) {
		tr.silentPort = harness.SilentPort(tr.t)
		follow := "REPLICAOF " + harness.Host + " " + tr.silentPort
		tr.ask("SET k v;" + follow + ";" + follow)
		harness.Await(tr.t, "the handshake", func() bool { return tr.Do("ROLE").Elems[3].Text == "handshake" })
		tr.ask(`ROLE; CONFIG GET replicaof; GET k; SET k w; FLUSHALL; FUNCTION FLUSH; PUBLISH c m; MULTI; SET k w; EXEC
			WAIT 0 0; WAITAOF 0 0 0; FAILOVER; SYNC; PSYNC ? -1; PSYNC id 1 FAILOVER
			EVAL "return redis.call('DEL', 'k')" 0; EVAL "#!lua\nreturn 1" 0; EVAL "#!lua flags=no-writes\nreturn 1" 0
			CONFIG SET replica-serve-stale-data no; GET k; SET k w; PING; ECHO x; EVAL "return redis.call('GET', 'k')" 0
			EVAL "#!lua flags=no-writes\nreturn 1" 0; EVAL "#!lua flags=no-writes,allow-stale\nreturn redis.call('GET', 'k')" 0
			CONFIG SET replica-serve-stale-data yes replica-read-only no; SET k w; CONFIG SET replica-read-only yes
			CLIENT CAPA redirect; GET k; SET k v; PING; READONLY; GET k; SET k v; READWRITE; GET k; MULTI; GET k; EXEC
			REPLICAOF NO ONE; GET k; CONFIG GET replicaof`)
	})
}

func TestRepliesToReplica(t *testing.T) {
	likeValkey(t, "to-replica", func(tr *transcript) {
		const options = "listening-port 1 capa eof capa psync2 version 9.1.2"
		tr.ask("CONFIG SET repl-diskless-sync-delay 1000")
		request(tr.t, tr.Node, options, "PSYNC ? -1")
		tr.AwaitField("connected_slaves", "1")
		tr.ask("SET k v") // Valkey would add a ping to an empty stream
		tr.ask("ROLE; FAILOVER TO 127.0.0.1 1; CLIENT KILL TYPE replica; CONFIG SET repl-diskless-sync-delay 0")
		base := tr.Number("master_repl_offset")

		c := request(tr.t, tr.Node, options, "PSYNC ? -1")
		preamble, file := c.snapshot()
		tr.record("full sync", preamble+string(file[:9]))
		tr.AwaitReplicas(1)
		c.Send("REPLCONF", "ACK", "0")
		tr.ask(`SET k v; SELECT 3; MULTI; INCR n; LPUSH l a; EXEC; PUBLISH c m; DEL nothing; DEL n; ROLE`)
		recordStream := func(c tool) {
			stream := ""
			for !strings.HasSuffix(stream, "DEL\r\n$1\r\nn\r\n") {
				stream += c.line()
			}
			tr.record("stream", stream)
		}
		recordStream(c)
		tr.record("offset", fmt.Sprint(tr.Number("master_repl_offset")-base))
		id := tr.Field("master_replid")
		for _, options := range []string{options, "listening-port 2"} {
			recordStream(request(tr.t, tr.Node, options, fmt.Sprint("PSYNC ", id, " ", base+24)))
		}
		tr.ask(`ROLE; CONFIG SET dual-channel-replication-enabled yes`)
		tr.record("dual channel", request(tr.t, tr.Node, options+" capa dual-channel", "PSYNC ? -1").line())
		for _, field := range []string{
			"sync_full", "sync_partial_ok", "sync_partial_err", "second_repl_offset", "repl_backlog_first_byte_offset",
		} {
			tr.record(field, tr.Field(field))
		}
		tr.ask(`WAIT 1 1; FAILOVER FORCE; FAILOVER TIMEOUT 1 FORCE; FAILOVER TO 127.0.0.1 3; FAILOVER TO 127.0.0.1 1
			FAILOVER; REPLICAOF NO ONE; REPLICAOF h 1; SYNC; GET k; FAILOVER ABORT; CLIENT KILL TYPE replica; FAILOVER`)
	})
}
