package trial

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// site is a data directory with a config file, on which one server after another runs.
type site struct {
	t   *testing.T
	dir string
}

func newSite(t *testing.T) site {
	s := site{t, t.TempDir()}
	s.write("server.conf", "")
	return s
}

func (s site) write(name, text string) {
	testkit.NoError(s.t, os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o600))
}

func (s site) read(name string) string {
	content, err := os.ReadFile(filepath.Join(s.dir, name))
	testkit.NoError(s.t, err)
	return string(content)
}

// start starts a server with a copy of the config file. stop copies the file back.
func (s site) start(k harness.Kind, settings ...string) *harness.Node {
	k.Untuned = true // CONFIG REWRITE would save the settings that the harness gives only to Sigrun
	return k.StartWithFile(s.t, s.read("server.conf"), append(settings, "dir "+testkit.Quote(s.dir))...)
}

func (s site) stop(n *harness.Node) {
	n.Shutdown("SAVE")
	content, err := os.ReadFile(n.ConfigFile)
	testkit.NoError(s.t, err)
	s.write("server.conf", string(content))
}

// expectMagic checks the first bytes of all RDB files.
func (s site) expectMagic(want string) {
	s.t.Helper()
	bases, _ := filepath.Glob(filepath.Join(s.dir, "appendonlydir", "*.rdb"))
	for _, path := range append(bases, filepath.Join(s.dir, "dump.rdb")) {
		name, _ := filepath.Rel(s.dir, path)
		if got := s.read(name)[:len(want)]; got != want {
			s.t.Errorf("%s begins with %q, want %q", name, got, want)
		}
	}
}

// fill writes each type of Redis 7.0 in a small and a large form, and uses commands that propagate as other commands.
func fill(n *harness.Node, prefix string) {
	n.Do("EVAL", `
local call = redis.call
for _, n in ipairs{3, 600} do
	local p = ARGV[1] .. n
	for i = 1, n do
		call('RPUSH', p .. 'list', i, string.rep('x', i))
		call('SADD', p .. 'ints', i)
		call('SADD', p .. 'set', 'm' .. i)
		call('HSET', p .. 'hash', i, 'v' .. i)
		call('ZADD', p .. 'zset', i / 2, i)
		call('XADD', p .. 'stream', 'MAXLEN', '~', 400, '*', 'f', i)
		call('PFADD', p .. 'hll', i)
	end
	call('XGROUP', 'CREATE', p .. 'stream', 'g', 0)
	call('XREADGROUP', 'GROUP', 'g', 'c', 'COUNT', 2, 'STREAMS', p .. 'stream', '>')
	call('XAUTOCLAIM', p .. 'stream', 'g', 'd', 0, 0, 'COUNT', 1)
	call('SET', p .. 'text', string.rep('long', n), 'EX', 100000)
	call('GETEX', p .. 'text', 'EX', 200000)
	call('INCRBYFLOAT', p .. 'float', 1.5)
	call('HINCRBYFLOAT', p .. 'hash', 'float', 1.5)
	call('SPOP', p .. 'set')
	call('SETBIT', p .. 'bits', n, 1)
	call('BITOP', 'NOT', p .. 'not', p .. 'bits')
	call('GEOADD', p .. 'geo', 13, 38, 'a')
	call('ZUNIONSTORE', p .. 'union', 1, p .. 'zset')
	call('SORT', p .. 'ints', 'STORE', p .. 'sorted')
	call('LMPOP', 1, p .. 'list', 'LEFT')
	call('COPY', p .. 'hash', p .. 'copy', 'DB', 1)
end`, "0", prefix)
	n.Do("FUNCTION", "LOAD", fmt.Sprintf("#!lua name=%s\nredis.register_function('%[1]s', function() end)", prefix))
}

// state describes the data, the users and some settings.
func state(n *harness.Node) string {
	text := n.Digest() + fmt.Sprint(len(n.Run("FUNCTION LIST").Elems))
	for _, line := range []string{
		"XPENDING old600stream g", "ACL USERS", "CONFIG GET masterauth", "CONFIG GET slowlog-max-len",
	} {
		text += testkit.Show(n.Run("%s", line))
	}
	return text
}

// allSettings returns a config file with every setting of n that has a value, apart from those that the test sets.
func allSettings(n *harness.Node) (text string) {
	pairs := n.Run("CONFIG GET *").Texts()
	for i := 0; i < len(pairs); i += 2 {
		if name, value := pairs[i], pairs[i+1]; value != "" && name != "dir" && name != "port" && name != "bind" {
			text += name + " " + testkit.Quote(value) + "\n"
		}
	}
	return text
}

var oldServers = []harness.Kind{harness.Redis70, harness.Redis82, harness.Redis88, harness.Valkey}

func TestInteropOldServerStartsAfterTrial(t *testing.T) {
	for name, settings := range map[string]string{
		"snapshot":        "",
		"AOF":             "appendonly yes\naof-timestamp-enabled yes\naclfile users.acl",
		"AOF of commands": "appendonly yes\naof-use-rdb-preamble no",
	} {
		for _, old := range oldServers {
			t.Run(name+"/"+old.Name, func(t *testing.T) {
				t.Parallel()
				tryAndGoBack(t, old, settings)
			})
		}
	}
}

func tryAndGoBack(t *testing.T, old harness.Kind, settings string) {
	s := newSite(t)
	s.write("users.acl", "")
	s.write("server.conf", "enable-debug-command yes\nmasterauth a\n"+settings)
	save := func(n *harness.Node) {
		n.Run("CONFIG REWRITE")
		if strings.Contains(settings, "aclfile") {
			n.Run("ACL SAVE")
		}
	}
	n := s.start(old)
	fill(n, "old")
	n.Do("ACL", "SETUSER", "old", "on", ">p", "~a*", "&b*", "+@all", "-keys", "(%R~c* +get)")
	save(n)
	want := state(n)
	s.stop(n)

	for i, use := range []func(n *harness.Node){
		func(*harness.Node) {},
		func(n *harness.Node) {
			fill(n, "first")
			n.Run("CONFIG SET primaryauth b primaryuser c commandlog-slow-execution-max-len 7")
			n.Run("ACL SETUSER new on nopass allkeys +@read")
			save(n)
		},
		func(n *harness.Node) {
			n.Run("CONFIG SET repl-diskless-sync no")
			replica := harness.Sigrun.Start(t, "replicaof "+n.HostPort()) // the AOF gets replication markers
			defer replica.Kill()
			replica.AwaitLink()
			n.Run("BGREWRITEAOF")
			n.AwaitSaves()
			fill(n, "second")
		},
	} {
		n = s.start(harness.Sigrun)
		if got := state(n); got != want {
			t.Fatalf("round %d: Sigrun has %s, want %s", i, got, want)
		}
		use(n)
		want = state(n)
		s.stop(n)

		n = s.start(old)
		if got := state(n); got != want {
			t.Fatalf("round %d: the old server has %s, want %s", i, got, want)
		}
		if log := n.Process.Log(); strings.Contains(log, "CRITICAL") {
			t.Fatalf("round %d: a command of the AOF has failed:\n%s", i, log)
		}
		s.stop(n)
	}
}

func TestInteropEverySettingSurvivesRewrite(t *testing.T) {
	for _, old := range oldServers {
		t.Run(old.Name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t)
			n := s.start(old)
			text := allSettings(n)
			s.stop(n)
			s.write("server.conf", text)
			n = s.start(harness.Sigrun)
			n.Run("CONFIG REWRITE")
			s.stop(n)
			s.start(old).Run("PING")
		})
	}
}

func TestInteropFieldTTLsGoBackToRedis8(t *testing.T) {
	for _, old := range []harness.Kind{harness.Redis82, harness.Redis88} {
		t.Run(old.Name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t)
			n := s.start(old)
			fill(n, "old")
			s.stop(n)
			n = s.start(harness.Sigrun)
			keys := []string{"old3hash", "old600hash"}
			for _, key := range keys {
				n.Run("HPEXPIREAT %s 40000000000000 FIELDS 1 1", key)
			}
			n.Run("XADD old3stream IDMP p i * f v")
			s.stop(n)
			n = s.start(old)
			for _, key := range keys {
				n.Expect("*2\r\n:40000000000000\r\n:-1", "HPEXPIRETIME", key, "FIELDS", "2", "1", "2")
			}
		})
	}
}

func TestInteropClusterNodeGoesBack(t *testing.T) {
	for _, old := range []harness.Kind{harness.Redis70, harness.Redis88} {
		t.Run(old.Name, func(t *testing.T) {
			t.Parallel()
			c := harness.StartCluster(t, 2, old, old)
			c.Nodes[0].Run("SET %s v", harness.ShardKeys[0])
			for _, k := range []harness.Kind{harness.Sigrun, old} {
				c.Nodes[0].Run("CLUSTER SAVECONFIG")
				c.Nodes[0].Shutdown("SAVE")
				c.Replace(0, k)
				c.Agree()
			}
			n := c.Nodes[0]
			n.Expect("$1\r\nv", "GET", harness.ShardKeys[0])
			// Redis 7.0 takes the newer fields of nodes.conf for a host name, until it hears from that node.
			n.Await("the host names to be empty", func() bool { return !n.Shows("CLUSTER SLOTS", "shard-id") })
		})
	}
}

func TestInteropSentinelGoesBack(t *testing.T) {
	for _, old := range oldServers {
		t.Run(old.Name, func(t *testing.T) {
			t.Parallel()
			text := "sentinel monitor m 127.0.0.1 " + harness.SilentPort(t) + ` 2
sentinel master-reboot-down-after-period m 100
sentinel auth-pass m secret`
			for _, k := range []harness.Kind{old, harness.Sigrun, old} {
				k.Untuned = true
				n := harness.StartSentinel(t, k, text)
				n.Run("SENTINEL FLUSHCONFIG")
				n.Shutdown()
				content, err := os.ReadFile(n.ConfigFile)
				testkit.NoError(t, err)
				text = string(content)
			}
		})
	}
}
