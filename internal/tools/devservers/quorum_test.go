package devservers

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/internal/tools/shared/report"
	"sigrun/test/harness"
)

func TestParseQuorum(t *testing.T) {
	for args, want := range map[string]string{
		"":                      "[{7101 17101} {7102 17102} {7103 17103}] [] sigrun-quorum",
		"--local-port 60000":    "[{60000 60000} {60001 60001} {60002 60002}]",
		"--local-port 1,2":      "--local-port lists 2 ports for 3 nodes",
		"--port 55534":          "must be from 1 to 65535",
		"--shards 1 --spare 1":  "{7106 17106}] []",
		"--spare 2":             "needs --shards",
		"--shards 30 --spare 4": "up to 33 groups",
	} {
		plan, err := parse(&quorumPlan{}, strings.Fields(args)...)
		if got := fmt.Sprint(plan, err); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want it to contain %q", args, got, want)
		}
	}
}

// terminal shows the output of a run.
type terminal struct {
	mu     sync.Mutex
	unread string
}

func (term *terminal) Write(p []byte) (int, error) {
	term.mu.Lock()
	defer term.mu.Unlock()
	term.unread += string(p)
	return len(p), nil
}

// await reads up to the end of text.
func (term *terminal) await(t *testing.T, text string) {
	t.Helper()
	harness.Await(t, "the output "+text, func() bool {
		term.mu.Lock()
		defer term.mu.Unlock()
		_, rest, found := strings.Cut(term.unread, text)
		if found {
			term.unread = rest
		}
		return found
	})
}

// quorumUp runs a group in the background. stop returns the result of a run.
func quorumUp(t *testing.T, args string) (term *terminal, stop func() error) {
	plan, err := parse(&quorumPlan{}, strings.Fields(args+" -- --quorum-timeout 60000")...)
	testkit.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	term, launch := &terminal{}, launcher(t)
	result := make(chan error, 1)
	go func() { result <- runPlan(ctx, plan, launch, report.New(term, term)) }()
	stop = sync.OnceValue(func() error {
		cancel()
		return <-result
	})
	t.Cleanup(func() { _ = stop() })
	return term, stop
}

func TestGroupOutlivesItsLeaderAndKeepsItsData(t *testing.T) {
	t.Parallel()
	var addrs, ports, localPorts []string
	for range groupSize {
		port := testkit.FreePort(t)
		addrs = append(addrs, address(port))
		ports = append(ports, fmt.Sprint(port, "@", testkit.FreePort(t)))
		localPorts = append(localPorts, strconv.Itoa(testkit.FreePort(t)))
	}
	login := func(addr string) *harness.Node {
		n := harness.Attach(t, addr)
		n.Expect("-NOAUTH", "PING")
		n.Do("AUTH", "secret")
		return n
	}
	dir := t.TempDir()
	common := "--password secret --restart 1s --dir " + dir + " --local-port " + strings.Join(localPorts, ",")
	args := common + " --port " + strings.Join(ports, ",")

	term, stop := quorumUp(t, args)
	term.await(t, "The group is ok.")
	login(addrs[1]).Do("SET", "k", "v")
	secret, err := os.Stat(filepath.Join(dir, secretFile))
	if err != nil || secret.Mode().Perm() != 0o600 && runtime.GOOS != "windows" {
		t.Errorf("others may read the secret: %v, %v", secret, err)
	}

	for range 2 { // the second time shows that the first victim has come back
		leader := login(addrs[1]).Info("server", "quorum")
		killLeader(t, dir, leader["process_id"])
		term.await(t, "The server at "+leader["quorum_self"]+" has exited")
		term.await(t, "The new leader is ")
		term.await(t, "The group is ok again.")
	}
	testkit.NoError(t, stop())
	if _, err := os.Stat(filepath.Join(dir, leaderFile)); err == nil {
		t.Error("the leader's PID file still exists after shutdown")
	}

	term, stop = quorumUp(t, args)
	term.await(t, "The group is ok.")
	login(addrs[2]).Expect("$1\r\nv", "GET", "k")
	testkit.NoError(t, stop())

	slices.Reverse(ports)
	plan, err := parse(&quorumPlan{}, strings.Fields(common+" --port "+strings.Join(ports, ","))...)
	testkit.NoError(t, err)
	_, err = plan.groups()[0].members("secret")
	if !strings.Contains(fmt.Sprint(err), "holds a group with other members") {
		t.Errorf("with other ports: got %v, want an error about other members", err)
	}
}

// killLeader kills the process that the leader's file names, which must be want.
func killLeader(t *testing.T, dir, want string) {
	text, err := os.ReadFile(filepath.Join(dir, leaderFile))
	testkit.NoError(t, err)
	if string(text) != want+"\n" {
		t.Fatalf("the file names the process %q, but the leader is %s", text, want)
	}
	pid, err := strconv.Atoi(want)
	testkit.NoError(t, err)
	process, err := os.FindProcess(pid)
	testkit.NoError(t, err)
	testkit.NoError(t, process.Kill())
}

func TestGroupBecomesAClusterThatGrowsAndShrinks(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	var addrs, ports, localPorts []string
	for range 2 * groupSize {
		port := testkit.FreePort(t)
		addrs = append(addrs, address(port))
		ports = append(ports, fmt.Sprint(port, "@", testkit.FreePort(t)))
		localPorts = append(localPorts, strconv.Itoa(testkit.FreePort(t)))
	}
	dir := t.TempDir()
	options := func(members int) string {
		return fmt.Sprintf("--restart 0s --dir %s --port %s --local-port %s", dir,
			strings.Join(ports[:members], ","), strings.Join(localPorts[:members], ","))
	}
	const key = "a" // hashes to the second of two shards
	expectKeyAt := func(member int) {
		leader := harness.Attach(t, addrs[member]).Info("quorum")["quorum_leader"] // a follower would say MOVED
		n := harness.Attach(t, leader)
		n.Do("SELECT", "5")
		n.Expect("$1\r\nv", "GET", key)
	}

	term, stop := quorumUp(t, options(3))
	term.await(t, "The group is ok.")
	single := harness.Attach(t, addrs[0])
	single.Do("SELECT", "5")
	single.Do("SET", key, "v")
	testkit.NoError(t, stop())

	term, stop = quorumUp(t, options(6)+" --shards 2")
	term.await(t, "shard 2 has 8192 slots")
	killLeader(t, filepath.Join(dir, "group-2"), harness.Attach(t, addrs[3]).Info("server")["process_id"])
	term.await(t, "Group 2 is ok again.")
	expectKeyAt(3)
	testkit.NoError(t, stop())

	_, err := parse(&quorumPlan{}, strings.Fields(options(3))...)
	if !strings.Contains(fmt.Sprint(err), "holds a cluster") {
		t.Errorf("without --shards: got %v, want an error that the directory holds a cluster", err)
	}

	term, _ = quorumUp(t, options(6)+" --shards 1")
	term.await(t, "shard 1 has 16384 slots")
	term.await(t, "To add the spare groups: sigrun quorum shards "+host+":"+ports[0]+" "+host+":"+ports[3]+"\n")
	expectKeyAt(0)
}
