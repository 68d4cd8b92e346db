package smoke

import (
	"os"
	"path/filepath"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

func TestHelp(t *testing.T) {
	t.Parallel()
	run(t, "backup", "help")
	run(t, "RANK", "help lpos")
	run(t, "allkeys-adaptive", "help maxmemory-policy")
}

func TestCLI(t *testing.T) {
	t.Parallel()
	files, tlsPort := harness.NewTLSFiles(t), harness.FreePort(t)
	n := sigrun.With(files.Settings()...).Start(t, "tls-port "+tlsPort, "maxmemory-policy allkeys-lfu")
	digest := fill(n)
	run(t, "PONG", "cli -p %v --tls --cacert %v --cert %v --key %v PING", tlsPort, files.CA, files.Cert, files.Key)

	cli := "cli -e -p " + n.Port + " "
	for line, want := range map[string]string{
		"--no-raw HGETALL {a}small:hash":      `1) "field-1"`,
		"--csv SMEMBERS {a}small:ints":        `"1","2","3"`,
		"--json HGETALL {a}small:hash":        `{"field-1":"1",`,
		"--scan --pattern *small:geo":         "{a}small:geo",
		"--bigkeys":                           "299 items",
		"--memkeys":                           "{a}large:list",
		"--hotkeys":                           "hot key found",
		"help lpos":                           "RANK",
		"--delete --pattern *:book --dry-run": "2 keys",
	} {
		run(t, want, cli+line)
	}

	dir := t.TempDir()
	script := filepath.Join(dir, "script.lua")
	testkit.NoError(t, os.WriteFile(script, []byte("return redis.call('HLEN', KEYS[1]) + ARGV[1]"), 0o600))
	run(t, "157", cli+"--eval %v {a}large:hash , 7", script)
	run(t, "Transfer finished", cli+"--rdb %v", filepath.Join(dir, "dump.rdb"))
	expectData(startIn(t, dir), digest)

	export := filepath.Join(dir, "keys.jsonl")
	run(t, "Exported", cli+"--all --export %v", export)
	run(t, "Deleted", cli+"--prefix {a} --delete --yes")
	n.Expect(":0", "DBSIZE")
	run(t, "Imported", cli+"--import %v --yes", export)
	expectData(n, digest)
}

func TestBenchmark(t *testing.T) {
	t.Parallel()
	n, other := sigrun.Start(t), sigrun.Start(t)
	benchmark := "benchmark -n 100 -c 2 -p " + n.Port + " "
	run(t, "requests per second", benchmark+"INCR counter")
	n.Expect("$3\r\n100", "GET", "counter")
	run(t, `"LPUSH"`, benchmark+"--csv -r 100 -P 4")
	run(t, other.Addr, benchmark+"-t set --compare %v", other.Addr)
	other.Expect(":1", "DBSIZE")
}
