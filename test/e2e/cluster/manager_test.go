package cluster

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

func ourCLI(t *testing.T) []string   { return []string{testkit.SigrunBinary(t), "cli"} }
func theirCLI(t *testing.T) []string { return []string{testkit.Tool(t, "valkey-cli")} }

// operator runs a tool on some nodes. In its input and output, @0 stands for the address of
// node 0, and $0 for the ID.
type operator struct {
	t           *testing.T
	nodes       []*harness.Node
	dir         string
	fill, blank *strings.Replacer
}

func operate(t *testing.T, nodes ...*harness.Node) *operator {
	var fill, blank []string
	for i, n := range nodes {
		at, id := fmt.Sprint("@", i), fmt.Sprint("$", i)
		fill = append(fill, at, n.Addr)
		blank = append(blank, n.Addr, at)
		if n.ID != "" {
			fill = append(fill, id, n.ID)
			blank = append(blank, n.ID, id, n.ID[:8], id)
		}
	}
	return &operator{t, nodes, t.TempDir(), strings.NewReplacer(fill...), strings.NewReplacer(blank...)}
}

// run takes "ARGS" or "ARGS < ANSWERS", and returns all that a script could see.
func (o *operator) run(tool []string, line string, env ...string) string {
	args, answers, _ := strings.Cut(o.fill.Replace(line), " < ")
	ctx, cancel := context.WithTimeout(o.t.Context(), 2*time.Minute)
	defer cancel()
	var stdout, stderr strings.Builder
	cmd := exec.CommandContext(ctx, tool[0], slices.Concat(tool[1:], strings.Fields(args))...)
	cmd.Stdin = strings.NewReader(strings.ReplaceAll(answers, " ", "\n") + "\n")
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	cmd.Dir = o.dir
	cmd.Env = append(env, "GORACE=atexit_sleep_ms=0")
	err := cmd.Run()
	if cmd.ProcessState == nil {
		o.t.Fatal(err)
	}
	return o.blank.Replace(fmt.Sprintf("%s\n<stderr>%s\n<status %d>", &stdout, &stderr, cmd.ProcessState.ExitCode()))
}

// expect runs our tool.
func (o *operator) expect(line string, status int, parts ...string) {
	o.t.Helper()
	got := o.run(ourCLI(o.t), line)
	for _, part := range append(parts, fmt.Sprintf("<status %d>", status)) {
		if !strings.Contains(got, part) {
			o.t.Fatalf("%s: want %q in\n%.3000s\n...\n%s", line, part, got, got[max(0, len(got)-300):])
		}
	}
}

// tell sends commands, each after the number of its node and ended by a semicolon.
func (o *operator) tell(commands string) {
	o.t.Helper()
	for command := range strings.SplitSeq(commands, ";") {
		command = strings.TrimSpace(command)
		o.nodes[command[0]-'0'].Run("%s", o.fill.Replace(command[1:]))
	}
}

// byChance matches the dots of waiting, the size of a snapshot, and a proposed replica's primary.
var byChance = regexp.MustCompile(`(join\n|migration)\.*|(writing )\d+|(S: \S+ \S+\n   replicates )\S+`)

// compare runs both tools with a line that changes nothing, and wants the same bytes.
func (o *operator) compare(line string) {
	var results []string
	for _, tool := range [][]string{ourCLI(o.t), theirCLI(o.t)} {
		output := byChance.ReplaceAllString(o.run(tool, line, "TERM=xterm"), "$1$2$3")
		path := filepath.Join(o.dir, "nodes.json")
		if layout, err := os.ReadFile(path); err == nil {
			output, _, _ = strings.Cut(output, "<stderr>") // we ask for a snapshot that needs no disk
			output += string(layout)
			testkit.NoError(o.t, os.Remove(path))
		}
		results = append(results, output)
	}
	if results[0] != results[1] {
		o.t.Errorf("%s:\n got %q\nwant %q", line, results[0], results[1])
	}
}

// playManager follows testdata/manager.txt, and returns what the tool said of each change.
func playManager(t *testing.T, tool []string, compare bool) (transcript []string) {
	var nodes []*harness.Node
	for _, k := range []harness.Kind{sigrun, peer, sigrun, peer, sigrun} {
		nodes = append(nodes, harness.StartClusterNode(t, withDatabases(k)))
	}
	o := operate(t, append(nodes, sigrun.Start(t))...)
	script, err := os.ReadFile("testdata/manager.txt")
	testkit.NoError(t, err)
	for line := range strings.Lines(string(script)) {
		switch verb, rest, _ := strings.Cut(strings.TrimSpace(line), " "); verb {
		case "", "#":
		case "both":
			if compare {
				o.compare("--cluster " + rest)
			}
		case "run":
			output := byChance.ReplaceAllString(o.run(tool, "--cluster "+rest), "$1$2$3")
			if !strings.HasSuffix(output, "<status 0>") {
				t.Fatalf("want status 0 from %s%s", line, output)
			}
			transcript = append(transcript, line+strings.Join(slices.Sorted(strings.SplitSeq(output, "\n")), "\n"))
		case "members":
			c := &harness.Cluster{Nodes: nodes[:rest[0]-'0']}
			c.Agree()
			c.Drain() // slots move straight back
			c.Agree()
		case "await":
			command, text, _ := strings.Cut(rest[1:], " -> ")
			o.nodes[rest[0]-'0'].AwaitReply(command, text)
		default:
			o.tell(line)
		}
	}
	return transcript
}

// TestManager takes a mixed cluster through its life with valkey-cli, and another with sigrun cli.
func TestManager(t *testing.T) {
	t.Parallel()
	testkit.Long(t, "it needs valkey-cli")
	var got, want []string
	var ours sync.WaitGroup
	ours.Go(func() { t.Run("sigrun", func(t *testing.T) { got = playManager(t, ourCLI(t), true) }) })
	t.Run("valkey", func(t *testing.T) { want = playManager(t, theirCLI(t), false) })
	ours.Wait()
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			t.Errorf("with the lines sorted:\n got %q\nwant %q", got[i], want[i])
		}
	}
}

func TestManagerKeepsAnImportingNode(t *testing.T) {
	t.Parallel()
	c := create(t, 1, sigrun)
	owner, empty := c.Nodes[0], harness.StartClusterNode(t, sigrun)
	c.Add(empty)
	c.Agree()
	o := operate(t, c.Nodes...)
	o.tell("1 CLUSTER SETSLOT 0 IMPORTING $0; 0 CLUSTER SETSLOT 0 MIGRATING $1; 1 ASKING; 1 SET {06S} moved")
	o.expect("--cluster del-node @0 $1", 1, "is importing a slot")
	o.expect(fmt.Sprintf("-c -p %s GET {06S}", owner.Port), 0, "moved")
}
