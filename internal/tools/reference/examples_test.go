package reference

import (
	"bufio"
	"cmp"
	"flag"
	"os"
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

var update = flag.Bool("update", false, "record the replies in the text, and rewrite docs/reference")

// files is the text for the tests. With -update, TestExamples changes its replies before TestPages reads them.
var (
	files     = readFiles()
	repliesMu sync.Mutex // examples share the steps of their data
)

func TestMain(m *testing.M) {
	harness.SetParallelism(12) // clusters and Sentinels mostly wait
	m.Run()
}

// TestExamples runs each example and provokes each error. It then repeats the example in RESP3, to see that the text
// mentions the types that occur there.
func TestExamples(t *testing.T) {
	if *update {
		t.Cleanup(func() { writeReplies(t) })
	}
	m, shared := build(files), sigrun.Start(t, "search-timeout 0")
	for _, e := range sections("", "errors") {
		t.Run(cmp.Or(e.name, e.kind), func(t *testing.T) {
			if e.name == "MODULE LIST" || e.name == "HELLO" {
				needAllModules(t)
			}
			start := setups[e.setupName()]
			if start != nil {
				testkit.Slow(t) // together, these examples start hundreds of servers
				t.Parallel()
			} else {
				start = func(*testing.T) target {
					shared.Run("FLUSHALL")
					return at(shared)
				}
			}
			checkReplies(connect(t, start(t)), e)
			if m.specs[e.name] != nil && slices.ContainsFunc(e.steps, mayDifferInRESP3) {
				checkRESP3(connect(t, start(t)), m.describe(e))
			}
		})
	}
}

func mayDifferInRESP3(x *exchange) bool { return x.Reply != "OK" }

func checkReplies(c *conversation, e entry) {
	for _, x := range slices.Concat(e.example(), e.failures) {
		var r testkit.Reply
		harness.Await(c.t, "a fit replica", func() bool { // after a stall, a Sentinel distrusts them for a moment
			r = c.send(x.Command)
			isReconnecting := strings.HasPrefix(x.Command, "SENTINEL ") && strings.Contains(c.show(r), ",disconnected")
			return !strings.HasPrefix(r.Text, "NOGOODSLAVE") && !isReconnecting
		})
		got := c.show(r)
		if r.IsError() != (x.cause != "") {
			c.t.Errorf("%s.txt:%d: %s gives %s, want an error: %v", e.file.name, x.line, x.Command, got, x.cause != "")
			continue
		}
		repliesMu.Lock()
		switch {
		case agrees(x.Step, got):
		case *update:
			x.Reply = got
		default:
			c.t.Errorf("%s.txt:%d: %s\n got %s\nwant %s", e.file.name, x.line, x.Command, got, x.Reply)
		}
		repliesMu.Unlock()
	}
}

var resp3Types = map[byte]string{
	testkit.Map: "map", testkit.Set: "set", testkit.Double: "double", testkit.Bool: "boolean",
	testkit.Verbatim: "verbatim", testkit.Push: "push",
}

func checkRESP3(c *conversation, about Command) {
	var check func(testkit.Reply)
	check = func(r testkit.Reply) {
		if name := resp3Types[r.Kind]; !strings.Contains(strings.ToLower(about.RESP3), name) {
			c.t.Fatalf("%s: the line resp3 does not mention the type %s", about.Name, name)
		}
		for _, elem := range r.Elems {
			check(elem)
		}
	}
	c.send("HELLO 3")
	for _, step := range about.Example {
		r := c.send(step.Command)
		if step.calls(about.Name) {
			check(r)
		}
	}
}

func (s Step) calls(name string) bool { return strings.HasPrefix(s.Command+" ", name+" ") }

// conversation is the connection of one example.
type conversation struct {
	target
	t        *testing.T
	client   *testkit.Client
	in       *bufio.Reader
	previous string // the last value of the latest reply
}

func connect(t *testing.T, to target) *conversation {
	client := testkit.Dial(t, to.addr)
	return &conversation{target: to, t: t, client: client, in: bufio.NewReader(client.Conn())}
}

func (c *conversation) send(line string) testkit.Reply {
	line = strings.NewReplacer(c.placeholders...).Replace(line)
	args, err := testkit.SplitArgs(strings.ReplaceAll(line, "<previous>", testkit.Quote(c.previous)))
	testkit.NoError(c.t, err)
	c.client.Send(args...)

	testkit.NoError(c.t, c.client.Conn().SetReadDeadline(time.Now().Add(c.client.Timeout)))
	for next, _ := c.in.Peek(1); string(next) == "\n"; next, _ = c.in.Peek(1) {
		_, _ = c.in.Discard(1) // a primary sends these until it answers PSYNC
	}
	r, err := testkit.ReadReply(c.in)
	if testkit.IsClosed(err) {
		return testkit.Reply{Kind: testkit.Status, Text: "(the connection closes)"}
	}
	testkit.NoError(c.t, err)

	last := r
	for len(last.Elems) > 0 {
		last = last.Elems[len(last.Elems)-1]
	}
	c.previous = last.Text
	return r
}

// show returns a reply as the text records it.
func (c *conversation) show(r testkit.Reply) string {
	text := strings.TrimSpace(r.Text)
	if !r.IsError() {
		room := replyRoom
		text = abridge(r, &room)
	}
	if i := slices.Index(c.placeholders, "<port>"); i >= 0 {
		text = regexp.MustCompile(`\b`+c.placeholders[i+1]+`\b`).ReplaceAllString(text, "<port>")
	}
	return text
}

// Approximate limits, in bytes, on how much of a reply and of one string is shown.
const replyRoom, stringRoom = 150, 100

// abridge formats r until it has used up room. Where it stops does not depend on the values that may vary.
func abridge(r testkit.Reply, room *int) string {
	text := r.Text
	switch {
	case r.Nil:
		text = "nil"
	case r.IsAggregate():
		var elems []string
		for _, elem := range r.Elems {
			if *room <= 0 {
				elems = append(elems, "…")
				break
			}
			if elem.Kind == testkit.Status {
				elem.Kind = testkit.Bulk // without quotes, it could pass for a number or for several values
			}
			elems = append(elems, abridge(elem, room))
		}
		return "[" + strings.Join(elems, ", ") + "]"
	case r.IsError():
		text = "(error) " + text
	case r.Kind == testkit.Bulk:
		text = quote(text)
	}
	*room -= len(mask(text))
	return text
}

// quote prefers single quotes for JSON, which would be full of backslashes.
func quote(text string) string {
	end := min(len(text), stringRoom)
	for len(testkit.Quote(text[:end])) > stringRoom {
		end--
	}
	quoted := testkit.Quote(text[:end])
	if end < len(text) {
		return strings.TrimSuffix(quoted, `"`) + `…"`
	}
	bare := strings.ReplaceAll(quoted, `\"`, "")
	if bare != quoted && !strings.ContainsAny(bare, `\'`) {
		return "'" + text + "'"
	}
	return quoted
}

var shownValue = regexp.MustCompile(`"(\\.|[^"\\])*"|[^\s\[\],"]+`)

// mask hides the values that have a digit, but not whether they are strings.
func mask(reply string) string {
	return shownValue.ReplaceAllStringFunc(reply, func(value string) string {
		switch {
		case !strings.ContainsAny(value, "0123456789"):
			return value
		case value[0] == '"':
			return `"0"`
		}
		return "0"
	})
}

func agrees(s Step, got string) bool { return got == s.Reply || s.Varies && mask(got) == mask(s.Reply) }

func TestOnlyValuesWithDigitsMayVary(t *testing.T) {
	for got, want := range map[string]bool{
		`["idle", 75, "9-1"]`: true, `["age", 1, "1-0"]`: false, `["idle", "1", "1-0"]`: false, `["idle", 1]`: false,
	} {
		const recorded = `["idle", 1, "1-0"]`
		if agrees(Step{Reply: recorded, Varies: true}, got) != want || agrees(Step{Reply: recorded}, got) {
			t.Errorf("agrees is wrong for %s, want %v with Varies and false without", got, want)
		}
	}
}

// writeReplies puts the replies of files into their sources.
func writeReplies(t *testing.T) {
	for _, f := range files {
		replies := map[int]string{}
		for _, s := range f.sections {
			for _, x := range slices.Concat(s.steps, s.failures) {
				replies[x.line] = x.Reply
			}
		}
		paths, _ := filepath.Glob("../../module/*/*/reference/" + f.name + ".txt")
		path := append(paths, "text/"+f.name+".txt")[0]
		text, err := os.ReadFile(path)
		testkit.NoError(t, err)

		var lines []string
		for i, line := range strings.Split(string(text), "\n") {
			if !strings.HasPrefix(line, replyIndent) {
				lines = append(lines, line)
			}
			if reply := replies[i+1]; reply != "" {
				lines = append(lines, replyIndent+reply)
			}
		}
		testkit.NoError(t, os.WriteFile(path, []byte(strings.Join(lines, "\n")), 0o644))
	}
}
