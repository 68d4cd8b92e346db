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
)

func ourCLI(t *testing.T) []string   { return []string{testkit.SigrunBinary(t), "cli"} }
func theirCLI(t *testing.T) []string { return []string{testkit.Tool(t, "valkey-cli")} }

// operator runs a tool on some nodes. In its input and output, @0 stands for the address of
// node 0, and $0 for the ID.
type operator struct {
	t           *testing.T
	nodes       []*node
	dir         string
	fill, blank *strings.Replacer
}

func operate(t *testing.T, nodes ...*node) *operator {
	var fill, blank []string
	for i, n := range nodes {
		address, at, id := fmt.Sprint("127.0.0.1:", n.Port), fmt.Sprint("@", i), fmt.Sprint("$", i)
		fill = append(fill, at, address, id, n.id)
		blank = append(blank, address, at, n.id, id, n.id[:8], id)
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
	cmd.Stdout, cmd.Stderr, cmd.Dir, cmd.Env = &stdout, &stderr, o.dir, append(env, "GORACE=atexit_sleep_ms=0")
	if err := cmd.Run(); cmd.ProcessState == nil {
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
		o.nodes[command[0]-'0'].do("%s", o.fill.Replace(command[1:]))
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
	var nodes []*node
	for _, k := range []kind{sigrun, valkey, sigrun, valkey, sigrun} {
		nodes = append(nodes, start(t, withSlotSettings(k)))
	}
	single := sigrun(t)
	o := operate(t, append(nodes, &node{Server: single, t: t, client: single.Dial(t), id: "standalone"})...)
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
				t.Fatalf("%s%s", line, output)
			}
			transcript = append(transcript, line+strings.Join(slices.Sorted(strings.SplitSeq(output, "\n")), "\n"))
		case "members":
			c := &cluster{t: t, nodes: nodes[:rest[0]-'0']}
			c.agree()
			c.drain() // slots move straight back
			c.agree()
		case "await":
			command, text, _ := strings.Cut(rest[1:], " -> ")
			o.nodes[rest[0]-'0'].await(command, text)
		default:
			o.tell(line)
		}
	}
	return transcript
}

// TestManager takes a mixed cluster through its life with valkey-cli, and another with sigrun cli.
func TestManager(t *testing.T) {
	t.Parallel()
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
	owner, empty := c.nodes[0], start(t, sigrun)
	empty.do("CLUSTER MEET 127.0.0.1 %d %s", owner.Port, owner.bus)
	c.nodes = append(c.nodes, empty)
	c.agree()
	o := operate(t, c.nodes...)
	o.tell("1 CLUSTER SETSLOT 0 IMPORTING $0; 0 CLUSTER SETSLOT 0 MIGRATING $1; 1 ASKING; 1 SET {06S} moved")
	o.expect("--cluster del-node @0 $1", 1, "is importing a slot")
	o.expect(fmt.Sprintf("-c -p %d GET {06S}", owner.Port), 0, "moved")
}
