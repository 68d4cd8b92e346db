package replication

import (
	"bufio"
	"bytes"
	"io"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
	"sigrun/test/harness/workload"
)

// tool plays a replica or a backup tool by hand.
type tool struct {
	*testkit.Client
	t  *testing.T
	in *bufio.Reader
}

// request sends REPLCONF with options and then command, each written as in a shell.
func request(t *testing.T, n *harness.Node, options, command string) tool {
	t.Helper()
	c := n.Dial()
	c.MustDo(words(t, "REPLCONF "+options)...)
	c.Send(words(t, command)...)
	return tool{c, t, bufio.NewReader(c.Conn())}
}

func words(t *testing.T, line string) []string {
	args, err := testkit.SplitArgs(line)
	testkit.NoError(t, err)
	return args
}

// line returns the next line that is more than a sign of life.
func (c tool) line() string {
	c.t.Helper()
	for {
		line, err := c.in.ReadString('\n')
		testkit.NoError(c.t, err)
		if line != "\n" {
			return line
		}
	}
}

// snapshot returns the lines before the RDB file, and the file.
func (c tool) snapshot() (preamble string, file []byte) {
	c.t.Helper()
	for {
		line := c.line()
		preamble += line
		if mark, ok := strings.CutPrefix(strings.TrimSpace(line), "$EOF:"); ok {
			for !bytes.HasSuffix(file, []byte(mark)) {
				b, err := c.in.ReadByte()
				testkit.NoError(c.t, err)
				file = append(file, b)
			}
			return preamble, file[:len(file)-len(mark)]
		}
		if size, err := strconv.Atoi(strings.TrimSpace(line[1:])); err == nil {
			file = make([]byte, size)
			_, err = io.ReadFull(c.in, file)
			testkit.NoError(c.t, err)
			return preamble, file
		}
		if line[0] == '-' {
			c.t.Fatalf("got the error %q, want a snapshot", line)
		}
	}
}

// startFrom runs a server on an RDB file.
func startFrom(t *testing.T, file []byte) *instance {
	in := prepare(t)
	testkit.NoError(t, vfs.WriteFileAtomic(in.files, "/dump.rdb", file, 0o600))
	return in.run()
}

func TestSnapshotOnly(t *testing.T) {
	type filter struct{ options, keys, libraries string }
	each(t, map[string]filter{
		"with a length": {"", ":512\r\n", "*1"},
		"with a mark":   {"capa eof", ":512\r\n", "*1"},
		"functions":     {"capa eof rdb-filter-only functions", ":0\r\n", "*1"},
		"nothing":       {"capa eof rdb-filter-only ''", ":0\r\n", "*0"},
	}, func(t *testing.T, f filter) {
		primary := start(t)
		primary.Do("DEBUG", "POPULATE", "512", "key", "600")
		primary.Do("FUNCTION", "LOAD", workload.Library("1"))
		c := request(t, primary.Node, "rdb-only 1 "+f.options, "SYNC")
		primary.awaitLog("Starting BGSAVE for SYNC")
		primary.Do("SET", "too late", "v")
		_, file := c.snapshot()
		if rest, err := io.ReadAll(c.in); len(rest) > 0 || err != nil {
			t.Errorf("after the snapshot: got %q, error %v, want EOF", rest, err)
		}
		primary.ExpectNumber("connected_slaves", 0)
		restored := startFrom(t, file)
		restored.Expect(f.keys, "DBSIZE")
		restored.Expect(f.libraries, "FUNCTION", "LIST")
	})
}

func TestRDBVersionFollowsReplica(t *testing.T) {
	type choice struct{ setting, options, magic string }
	each(t, map[string]choice{
		"Valkey 9":   {"auto", "version 9.1.2", "VALKEY080"},
		"Valkey 8":   {"auto", "version 8.1.0", "REDIS0011"},
		"Redis 8":    {"auto", "capa rdb-channel-repl", "REDIS0012"},
		"Redis 7":    {"auto", "", "REDIS0010"},
		"configured": {"9", "version 9.1.2", "REDIS0009"},
	}, func(t *testing.T, c choice) {
		primary := start(t, "repl-rdb-version "+c.setting)
		for _, write := range []string{
			"SADD set a b", "RPUSH list a 1", "HSET hash f v", "ZADD zset 1 a", "XADD stream * f v",
		} {
			primary.Run("%s", write)
		}
		_, file := request(t, primary.Node, "capa eof capa psync2 "+c.options, "PSYNC ? -1").snapshot()
		if !bytes.HasPrefix(file, []byte(c.magic)) {
			t.Errorf("the snapshot starts with %.9q, want %s", file, c.magic)
		}
		if startFrom(t, file).Digest() != primary.Digest() {
			t.Error("the snapshot has other data")
		}
	})
}

func TestDataTooNewForReplica(t *testing.T) {
	t.Parallel()
	primary, replica := start(t, "repl-rdb-version 10"), start(t)
	primary.Do("HSETEX", "h", "EX", "100000", "FIELDS", "1", "f", "v")
	replica.ReplicaOf(primary.Port)
	harness.Await(t, "three refusals", func() bool { return replica.logged("Can't SYNC: ") >= 3 })
	if why := replica.Field("master_link_down_reason"); !strings.Contains(why, "field") {
		t.Errorf("the replica gives the reason %q, want it to contain %q", why, "field")
	}
	warnings, snapshots := primary.logged("Refusing to synchronize"), primary.logged("Starting BGSAVE")
	if warnings != 1 || snapshots != 0 {
		t.Errorf("%d warnings and %d snapshots, want 1 and 0", warnings, snapshots)
	}
	primary.Do("HPERSIST", "h", "FIELDS", "1", "f")
	workload.Converge(primary.Node, replica.Node)
}

func TestToolThatHangsUpKeepsItsFormat(t *testing.T) {
	t.Parallel()
	primary := start(t)
	primary.Do("FUNCTION", "LOAD", workload.Library("1"))
	// Nobody listens on the first port. The second is what a replica behind NAT may seem to have.
	for _, port := range []string{"0", prepare(t).Port, primary.Port} {
		for range 3 {
			c := request(t, primary.Node, "capa eof capa psync2 listening-port "+port, "PSYNC ? -1")
			if _, file := c.snapshot(); !bytes.HasPrefix(file, []byte("REDIS0010")) {
				t.Fatalf("with port %s the snapshot starts with %.9q, want REDIS0010", port, file)
			}
			c.Close()
			primary.AwaitReplicas(0)
		}
	}
}
