package scripttest

import (
	"bufio"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

func TestScripts(t *testing.T) { Run(t, "testdata/*.txt") }

func mustParse(t *testing.T, text string) *Script {
	t.Helper()
	script, err := parse("script", text)
	testkit.NoError(t, err)
	return script
}

// outcomeOf reads an outcome from the lines that a script has for it.
func outcomeOf(t *testing.T, lines string) Outcome {
	t.Helper()
	return mustParse(t, "> X\n"+lines).Steps[0].fromPeer(2)
}

func TestNotationKeepsEveryType(t *testing.T) {
	for wire, line := range map[string]string{
		"+OK\r\n":                            `+OK`,
		"+\r\n":                              `+`,
		"-ERR no [such] \"key\"\r\n":         `-ERR no [such] "key"`,
		"-ERR ends in a blank \r\n":          `-"ERR ends in a blank "`,
		"+\"quoted\"\r\n":                    `+"\"quoted\""`,
		"!3\r\na\nb\r\n":                     `!"a\nb"`,
		"$3\r\n\x00\"?\r\n":                  `"\x00\"?"`,
		"=5\r\ntxt:a\r\n":                    `="txt:a"`,
		"*3\r\n$-1\r\n*-1\r\n_\r\n":          `*[$nil *nil _nil]`,
		"*4\r\n+a b\r\n+\r\n+nil\r\n-x]\r\n": `*[+"a b" + +nil -"x]"]`,
		"%1\r\n#t\r\n~2\r\n,-inf\r\n(12\r\n": `%[#t ~[,-inf (12]]`,
		">1\r\n*0\r\n":                       `>[*[]]`,
		"|1\r\n+a\r\n:1\r\n+b c\r\n":         `|[+a :1]+"b c"`,
	} {
		reply, err := testkit.ReadReply(bufio.NewReader(strings.NewReader(wire)))
		testkit.NoError(t, err)
		if got := testkit.Show(reply); got != line {
			t.Errorf("%q is shown as %s, want %s", wire, got, line)
		}
		if parsed := outcomeOf(t, line).Reply; !(leeway{}).matches(reply, parsed) {
			t.Errorf("%s is read as %s", line, testkit.Show(parsed))
		}
	}
}

func TestComparison(t *testing.T) {
	const set, later = "+OK\nlog SET k now+5000", "+OK\nlog SET k now+5003"
	for _, c := range []struct {
		recorded, got string
		proto         int
		slack         int64
		same          bool
	}{
		{recorded: `:1`, got: `:1`, same: true},
		{recorded: `:1`, got: `:2`},
		{recorded: `:1`, got: `"1"`},
		{recorded: `$nil`, got: `*nil`},
		{recorded: `*[]`, got: `*nil`},
		{recorded: `:1`, got: `|[+a +b]:1`},
		{recorded: ``, got: `+OK`},
		{recorded: `?`, got: `(closed)`},
		{recorded: `*[:1 ?]`, got: `*[:1 *["x"]]`, same: true},
		{recorded: `*[:1 ?]`, got: `*[:1]`},

		{recorded: `*[$nil]`, got: `*[_nil]`, proto: 3, same: true},
		{recorded: `*[$nil]`, got: `*[$nil]`, proto: 3},
		{recorded: "\"1\"\nresp3 ,1", got: `,1`, proto: 3, same: true},
		{recorded: "\"1\"\nresp3 ,1", got: `"1"`, proto: 3},

		{recorded: `*[:1 :2]`, got: `*[:2 :1]`},
		{recorded: "unordered\n*[:1 :2]", got: `*[:2 :1]`, same: true},
		{recorded: "unordered\n*[:1 :1]", got: `*[:2 :1]`},
		{recorded: "unordered\n*[*[:1 :2]]", got: `*[*[:2 :1]]`},
		{recorded: "unordered pairs\n*[+a :1 +b :2]", got: `*[+b :2 +a :1]`, same: true},
		{recorded: "unordered pairs\n*[+a :1 +b :2]", got: `*[+a :2 +b :1]`},
		{recorded: "unordered\n%[+a :1 +b :2]", got: `%[+a :2 +b :1]`},

		{recorded: "varies *_ms\n*[+a_ms :1 +b :2]", got: `*[+a_ms :7 +b :2]`, same: true},
		{recorded: "varies *_ms\n*[+a_ms :1 +b :2]", got: `*[+a_ms :1 +b :7]`},
		{recorded: "varies\n*[:1]", got: `*[:7]`, same: true},
		{recorded: "varies\n*[:1]", got: `*["7"]`},

		{recorded: "timed\n:5000", got: `:4990`, slack: 10, same: true},
		{recorded: "timed\n:5000", got: `:4999`},
		{recorded: "timed\n:-1", got: `:-2`, slack: 10},
		{recorded: ":5000", got: `:4999`, slack: 10},
		{recorded: set, got: later, slack: 10, same: true},
		{recorded: set, got: later},
		{recorded: set, got: "+OK", slack: 10},
		{recorded: "+OK\nevent set:a", got: "+OK\nevent set:b"},

		{recorded: ":1\n! why\n:2", got: `:2`, same: true},
		{recorded: ":1\n! why\n:2", got: `:1`},
		{recorded: ":1\n! why\nresp3 :2", got: `:1`, same: true},
		{recorded: ":1\n! why\nresp3 :2", got: `:1`, proto: 3},
	} {
		compare := comparer{script: mustParse(t, "> X\n"+c.recorded), slack: c.slack}
		err := compare.checkSigrun([]Outcome{outcomeOf(t, c.got)}, max(c.proto, 2))
		if (err == nil) != c.same {
			t.Errorf("%+v: got error %v, want a match: %v", c, err, c.same)
		}
	}
}

func TestRulesApplyToTheirCommands(t *testing.T) {
	lenient := Rule{Commands: "TIME", Same: func([]string, testkit.Reply, testkit.Reply) bool { return true }}
	script := mustParse(t, "> time\n+QUEUED\n> GET\n+QUEUED\n> EXEC\n*[:1 :2]\n> TIME\n:1\n! why\n:2")
	for replies, same := range map[string]bool{
		":0;+QUEUED;*[:7 :2];:2":      true,
		"+QUEUED;:0;*[:1 :2];:2":      false,
		"+QUEUED;+QUEUED;*[:1 :7];:2": false,
		"+QUEUED;+QUEUED;*[:1 :2];:7": false,
	} {
		var outcomes []Outcome
		for reply := range strings.SplitSeq(replies, ";") {
			outcomes = append(outcomes, outcomeOf(t, reply))
		}
		if err := (comparer{script: script, rules: []Rule{lenient}}).checkSigrun(outcomes, 2); (err == nil) != same {
			t.Errorf("%s: got error %v, want a match: %v", replies, err, same)
		}
	}
}

func TestRewriteKeepsWhatPeopleWrote(t *testing.T) {
	const text = "# c\n@peer modules\n> A\n*[? :1]\n\n> B\nunordered\n%s! why\n:9\nb.send> C\n# end\n"
	want := strings.Replace(text, "%s", "$nil\nlog DEL k\n", 1)

	script := mustParse(t, strings.Replace(text, "%s", "+old\nresp3 +older\n", 1))
	first, none := outcomeOf(t, "*[:5 :1]"), Outcome{None: true}
	comparer{script: script}.update(
		[]Outcome{first, outcomeOf(t, "$nil\nlog DEL k"), none},
		[]Outcome{first, outcomeOf(t, "_nil\nlog DEL k"), none},
	)
	if got := script.String(); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}

	wrapped := "> A\n*[" + strings.TrimSpace(strings.Repeat(`"a b" `, 19)) + "\n  \"c d\" :1]\n"
	if got := mustParse(t, wrapped).String(); got != wrapped {
		t.Errorf("got\n%s\nwant\n%s", got, wrapped)
	}
}

func TestMalformedScripts(t *testing.T) {
	for _, text := range []string{
		"+OK", "@peer nobody", "@wait long", "a.shout> PING", ">", "b.read> x", `> "a`, "> A\n\n+OK", "> A\nOK",
		"> A\n:1\n:2", "> A\n*[:1", "> A\n:1 :2", "> A\n!\n:1", "> A\nunordered triples",
	} {
		if _, err := parse("script", text); err == nil {
			t.Errorf("parse(%q) succeeded, want an error", text)
		}
	}
	if mustParse(t, "> A\n:1\n! why\n:1").checkDifferences() == nil {
		t.Error("checkDifferences accepted a declared difference between equal replies")
	}
}
