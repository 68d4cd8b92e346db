package devservers

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"sigrun/internal/testkit"
	"sigrun/internal/tools/shared/report"
	"sigrun/test/harness"
)

// parse reads the words after "up" into a plan.
func parse[P plan](p P, args ...string) (P, error) {
	cmd := &cobra.Command{}
	p.define(cmd)
	if err := cmd.ParseFlags(args); err != nil {
		return p, err
	}
	return p, p.resolve(cmd.Flags().Args())
}

func TestParseCluster(t *testing.T) {
	for args, want := range map[string]string{
		"--shards 1":                        "[{7001 17001} {7002 17002}]",
		"--shards 2 --replicas 0 --port 9":  "[{9 10009} {10 10010}]",
		"--shards 1 --port 1@2,5":           "[{1 2} {5 10005}]",
		"--port 1,2":                        "lists 2 ports for 6 nodes",
		"--port 55535":                      "must be from 1 to 65535",
		"--port x":                          "must be from 1 to 65535",
		"--shards 51":                       "1 to 100 nodes",
		"--shards 1073741824 --replicas 15": "1 to 100 nodes",
		"-- --metrics-port 65535":           "must be from 1 to 65535",
	} {
		plan, err := parse(&cluster{}, strings.Fields(args)...)
		if got := fmt.Sprint(plan, err); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want it to contain %q", args, got, want)
		}
	}
}

func TestEachNodeHasItsOwnMetricsPort(t *testing.T) {
	t.Setenv("SIGRUN_METRICS_PORT", "8000")
	c, err := parse(&cluster{}, "--", "--metrics-port", "9000", "--hz", "5")
	testkit.NoError(t, err)
	g, err := parse(&quorumPlan{}, "--dir", t.TempDir())
	testkit.NoError(t, err)
	members, err := g.groups()[0].members("secret")
	testkit.NoError(t, err)
	for first, nodes := range map[int][]*node{9000: c.nodes(), 8000: members} {
		for i, n := range nodes {
			if !strings.HasSuffix(strings.Join(n.args, " "), fmt.Sprint("--metrics-port ", first+i)) {
				t.Errorf("node %d gets %q, want --metrics-port %d last", i, n.args, first+i)
			}
		}
	}
}

// onReady is the output of a run. It calls its function once the cluster is ready.
type onReady func()

func (f onReady) Write(p []byte) (int, error) {
	if strings.HasPrefix(string(p), "The cluster is ready") {
		f()
	}
	return len(p), nil
}

func launcher(t *testing.T) Launcher {
	binary := testkit.SigrunBinary(t)
	return func(ctx context.Context, args []string) *exec.Cmd {
		cmd := exec.CommandContext(ctx, binary, append([]string{"server"}, args...)...)
		cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
		return cmd
	}
}

// up runs a cluster until use returns.
func up(t *testing.T, args []string, use func()) error {
	t.Helper()
	longTimeouts := strings.Fields("--cluster-node-timeout 600000 --cluster-ping-interval 100")
	c, err := parse(&cluster{}, args...)
	testkit.NoError(t, err)
	c.serverArgs = append(c.serverArgs, longTimeouts...)

	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	return runPlan(ctx, c, launcher(t), report.New(onReady(func() {
		use()
		stop()
	}), io.Discard))
}

func TestUpKeepsTheClusterAndItsData(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("a node cannot be asked to shut down by a signal")
	}
	var ports [2]int
	var entries []string
	for i := range ports {
		ports[i] = testkit.FreePort(t)
		entries = append(entries, fmt.Sprint(ports[i], "@", testkit.FreePort(t)))
	}
	login := func(i int) *harness.Node {
		n := harness.Attach(t, "127.0.0.1:"+strconv.Itoa(ports[i]))
		n.Expect("-NOAUTH", "PING")
		n.Do("AUTH", "secret")
		return n
	}
	common := []string{"--dir", t.TempDir(), "--password", "secret", "--shards", "1"}
	both := slices.Concat(common, []string{"--port", strings.Join(entries, ",")})

	testkit.NoError(t, up(t, both, func() {
		primary, replica := login(0), login(1)
		if !replica.Replicates(primary) {
			t.Error("the second node does not follow the first")
		}
		primary.Do("SET", "k", "v")
	}))
	testkit.NoError(t, up(t, both, func() { login(0).Expect("$1\r\nv", "GET", "k") }))

	alone := slices.Concat(common, []string{"--port", entries[0], "--replicas", "0"})
	if err := up(t, alone, func() {}); !strings.Contains(fmt.Sprint(err), "holds a cluster with other nodes") {
		t.Errorf("with fewer nodes: got %v, want an error about other nodes", err)
	}
	broken := slices.Concat(alone, []string{"--", "--nonsense", "1"})
	if err := up(t, broken, func() {}); !strings.Contains(fmt.Sprint(err), "nonsense") {
		t.Errorf("with an unknown setting: got %v, want an error naming it", err)
	}
}
