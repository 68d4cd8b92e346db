// Package backup tests "sigrun backup" and "sigrun restore" as processes, against running servers.
package backup

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
	"sigrun/test/harness/workload"
)

// secret is part of every password, and must never be printed.
const secret = "sesame"

func TestMain(m *testing.M) {
	harness.SetParallelism(4)
	os.Exit(m.Run())
}

// tool runs the program.
type tool struct {
	*testing.T
	store string
	env   []string
}

func newTool(t *testing.T) *tool {
	t.Parallel()
	return &tool{T: t, store: filepath.Join(t.TempDir(), "backups")}
}

// process is a running tool.
type process struct {
	*harness.Tool
	t *testing.T
}

// ends waits for the exit status, and checks that the output has text, and no password.
func (p *process) ends(status int, text string) string {
	p.t.Helper()
	out := p.ExpectExit(status, text)
	if strings.Contains(out, secret) {
		p.t.Fatalf("%q has printed a password:\n%s", p.Cmd.Args[1:], out)
	}
	return out
}

func (t *tool) spawn(program string, args ...string) *process {
	return &process{harness.StartTool(t, t.env, program, args...), t.T}
}

func (t *tool) run(args ...string) *process { return t.spawn(testkit.SigrunBinary(t), args...) }

// backup allows a pause that no stalled machine exceeds.
func (t *tool) backup(source string, args ...string) *process {
	return t.run(append([]string{"backup", t.store, "--source", source, "--max-pause", "5m"}, args...)...)
}

func (t *tool) restore(args ...string) *process {
	return t.run(append([]string{"restore", t.store}, args...)...)
}

// list returns the IDs of the backups in a state.
func (t *tool) list(state string) (ids []string) {
	t.Helper()
	for line := range strings.Lines(t.run("backup", "list", t.store).ends(0, "STATE")) {
		if strings.Contains(line, "  "+state) {
			ids = append(ids, strings.Fields(line)[0])
		}
	}
	return ids
}

func (t *tool) wantListed(state string, count int) {
	t.Helper()
	if got := t.list(state); len(got) != count {
		t.Fatalf("want %d backups that are %s, got %v", count, state, got)
	}
}

// restored returns a new server, into which the newest backup has been restored.
func (t *tool) restored(args ...string) *harness.Node {
	t.Helper()
	n := harness.Sigrun.Start(t)
	t.restore(append(args, "--target", n.Addr)...).ends(0, "Restored")
	return n
}

// wantEqual compares values, expiry times, functions, indexes and compaction rules.
func (t *tool) wantEqual(a, b *harness.Node) {
	t.Helper()
	t.run("migrate", "verify", a.Addr, b.Addr).ends(0, "")
}

// classicData is what every server takes. All keys are in the slot of "a".
var classicData = []string{
	"SET {a}string v PXAT 4000000000000", "RPUSH {a}list x y", "SADD {a}set x y", "ZADD {a}zset 1 x",
	"HSET {a}hash title hello other x", "XADD {a}stream 1-1 f v", "XGROUP CREATE {a}stream g 0",
	"XREADGROUP GROUP g c STREAMS {a}stream >",
}

var sigrunData = []string{
	"HPEXPIREAT {a}hash 4000000000000 FIELDS 1 other", "JSON.SET {a}json $ [1]", "BF.ADD {a}bloom x",
	"VADD {a}vectors VALUES 2 1 0 x", "ARSET {a}array 5 x",
	"FT.CREATE books SCHEMA title TEXT", "FT.ALIASADD shelf books", "FT.DICTADD slang hi",
	"TS.CREATE {a}raw", "TS.CREATE {a}sums", "TS.CREATERULE {a}raw {a}sums AGGREGATION sum 10",
	"TS.MADD {a}raw 1 1 {a}raw 11 2 {a}raw 12 3",
}

// addNoise writes values that nothing can compress.
func addNoise(n *harness.Node, megabytes int) {
	noise := make([]byte, 1<<18)
	for i := range 4 * megabytes {
		rng.Read(noise)
		n.Do("SET", strconv.Itoa(i), string(noise))
	}
}

func fill(n *harness.Node, data ...[]string) *harness.Node {
	n.Do("FUNCTION", "LOAD", workload.Library("1"))
	for _, lines := range data {
		for _, line := range lines {
			if testkit.HasCommand(line) {
				n.Run("%s", line)
			}
		}
	}
	return n
}
