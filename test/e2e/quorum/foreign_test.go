package quorum

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// follower reads a server's stream in two ways: as a replica does, and command by command.
type follower struct {
	primary, replica *harness.Node
	stream           *bufio.Reader
	offset           int // of the next byte of stream
}

func follow(t *testing.T, primary *harness.Node) *follower {
	f := &follower{primary: primary, replica: harness.StartMember(t, harness.Valkey.OrSigrun())}
	f.replica.ReplicaOf(primary.Port)
	f.replica.AwaitLink()

	c := primary.Dial()
	c.Send("PSYNC", "?", "-1")
	f.stream = bufio.NewReader(c.Conn())
	var id string
	var size int64
	_, err := fmt.Fscanf(strings.NewReader(f.line(t)+f.line(t)), "+FULLRESYNC %s %d\n$%d", &id, &f.offset, &size)
	testkit.NoError(t, err)
	_, err = io.CopyN(io.Discard, f.stream, size)
	testkit.NoError(t, err)
	return f
}

// line returns the next line that is not empty.
func (f *follower) line(t *testing.T) (line string) {
	for len(line) <= len("\n") {
		var err error
		line, err = f.stream.ReadString('\n')
		testkit.NoError(t, err)
	}
	return line
}

// check fails if the stream so far has a command that Valkey lacks, or if the replica differs from the primary.
func (f *follower) check(t *testing.T) {
	known := commandsOfValkey(t)
	for end := f.primary.Number("master_repl_offset"); f.offset < end; {
		command, err := testkit.ReadReply(f.stream)
		testkit.NoError(t, err)
		f.offset += len(command.Raw)
		if words := command.Texts(); !known[strings.ToLower(words[0])] {
			t.Errorf("Valkey lacks %.40q", words)
		}
	}
	f.replica.Await("the primary's data", func() bool { return f.replica.Digest() == f.primary.Digest() })
	f.replica.Await("the primary's offset", func() bool { return f.replica.Number("slave_repl_offset") >= f.offset })
	f.replica.ExpectNumber("unexpected_error_replies", 0)
}

func commandsOfValkey(t *testing.T) map[string]bool {
	table, err := os.ReadFile("../../compat/surface/testdata/valkey-9.1.recorded.txt")
	testkit.NoError(t, err)
	names := map[string]bool{}
	for line := range strings.Lines(string(table)) {
		names[strings.Fields(line)[0]] = true
	}
	return names
}

// writeOrdinaryData stores each of Valkey's types, small and large, and changes all else that a group shares.
func writeOrdinaryData(n *harness.Node) {
	const script = `
		local key, call = KEYS[1], server.call
		for i = 1, ARGV[1] do
			call('APPEND', key .. 'string', string.rep('v', 1000))
			call('RPUSH', key .. 'list', i)
			call('SADD', key .. 'set', 'm' .. i)
			call('ZADD', key .. 'zset', i, i)
			call('HSET', key .. 'hash', i, i)
			call('XADD', key .. 'stream', '*', 'f', i)
		end
		call('PFADD', key .. 'hll', 1)
		call('EXPIRE', key .. 'string', 3600)
		call('HEXPIRE', key .. 'hash', 3600, 'FIELDS', 1, 1)
		call('XGROUP', 'CREATE', key .. 'stream', 'g', 0)
		call('XREADGROUP', 'GROUP', 'g', 'c', 'COUNT', 2, 'STREAMS', key .. 'stream', '>')
		return 1`
	for _, size := range []int{3, 1500} {
		n.Expect(":1", "EVAL", script, "1", fmt.Sprintf("{%s}%d", highKey, size), strconv.Itoa(size))
	}
	n.Do("SCRIPT", "LOAD", script)
	n.Do("FUNCTION", "LOAD", "#!lua name=lib\nserver.register_function('f', function() return 1 end)")
	n.Run("CONFIG SET maxmemory-samples 6 repl-timestamps yes")
	n.Run("ACL SETUSER reader on >secret +get")
	n.Run("PUBLISH news 1")
}

func TestStreamOfAGroupHasOnlyCommandsOfValkey(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t, "debug-tier-always yes")
	followers := []*follower{follow(t, g.Leader().Node), follow(t, g.Followers()[0].Node)}
	writeOrdinaryData(g.Leader().Node)
	g.Converge()
	for _, f := range followers {
		f.check(t)
	}
}

func TestStreamsOfShardsHaveOnlyCommandsOfValkey(t *testing.T) {
	s := startShards(t, 2, 1)
	followers := []*follower{follow(t, s.Leader(0)), follow(t, s.Leader(1))}
	s.Add()
	writeOrdinaryData(s.Coordinator())
	for _, change := range []func(){func() { s.Add(1) }, func() { s.Remove(1) }} {
		change()
		followers = append(followers, follow(t, s.Leader(1))) // its snapshot has the shard's record
		for _, f := range followers {
			f.check(t)
		}
	}
}
