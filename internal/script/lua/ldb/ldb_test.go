package ldb

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/script/lua"
	"sigrun/internal/script/lua/stdlib"
	"sigrun/internal/testkit"
	"sigrun/internal/testkit/scripttest"
)

var errHungUp = errors.New("the client hung up")

// replies stand in for the server. They are what the peer replies to the commands in testdata.
var replies = map[string]string{
	"ping":                     "+PONG\r\n",
	"get none":                 "$-1\r\n",
	"hset h f v":               ":1\r\n",
	"hmget h f none":           "*2\r\n$1\r\nv\r\n$-1\r\n",
	"incr h":                   "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n",
	"del 1 2 3 4 5 6 7 8 9 10": ":0\r\n",
	"del 1 2 3 4 5 6 7 8 9":    ":0\r\n",

	// After server.setresp(3):
	"hgetall h":       "%1\r\n$1\r\nf\r\n$1\r\nv\r\n",
	"hget h none":     "_\r\n",
	"zincrby z 1.5 m": ",1.5\r\n",
	"sadd s 1 2":      ":2\r\n",
	"smembers s":      "~2\r\n$1\r\n1\r\n$1\r\n2\r\n",
}

// debug runs source under a debugger, with the key k, until it ends or the commands run out. It returns the output
// before each command and after the last one, and the script's error.
func debug(t *testing.T, source string, commands [][]string) (outputs [][]string, failure *lua.Error) {
	t.Helper()
	var d *Debugger
	d = New(source, func() ([]string, error) {
		if len(outputs) == len(commands) {
			return nil, errHungUp
		}
		outputs = append(outputs, d.Output())
		return commands[len(outputs)-1], nil
	})
	chunk, err := lua.CompileHooked(source, "user_script", d.Hook)
	testkit.NoError(t, err)

	_, failure = newState(d).Run(chunk.Function())
	return append(outputs, d.Output()), failure
}

func newState(d *Debugger) *lua.State {
	server := lua.NewTable(0, 0)
	for name, fn := range map[string]lua.Native{
		"debug":      d.Debug,
		"breakpoint": d.Breakpoint,
		"setresp":    func(*lua.Thread, []lua.Value) []lua.Value { return nil },
		"timeout": func(*lua.Thread, []lua.Value) []lua.Value {
			d.TimeOut()
			return nil
		},
		"call": func(_ *lua.Thread, args []lua.Value) []lua.Value {
			call(d, args)
			return nil
		},
	} {
		server.SetString(name, lua.NewNative(fn))
	}
	keys := lua.NewTable(1, 0)
	keys.SetInt(1, lua.String("k"))

	st := lua.New()
	stdlib.Open(st, func() float64 { return 0 })
	st.Globals().SetString("server", server.Value())
	st.Globals().SetString("KEYS", keys.Value())
	return st
}

// call tells the debugger about a command and its entry in replies.
func call(d *Debugger, args []lua.Value) {
	var words []string
	var argv [][]byte
	for _, arg := range args {
		words = append(words, arg.Str())
		argv = append(argv, []byte(arg.Str()))
	}
	if reply, known := replies[strings.Join(words, " ")]; known {
		d.Called(argv, []byte(reply), nil)
	} else {
		d.Called(argv, nil, errors.New("ERR Unknown command called from script"))
	}
}

// Each script is one session: SCRIPT DEBUG YES, an EVAL, and commands that leave the Lua script unfinished.
func TestScripts(t *testing.T) { scripttest.Suite{Rig: play}.Run(t, "testdata/*.txt") }

func play(t *testing.T, script *scripttest.Script, _ int) []scripttest.Outcome {
	source := script.Steps[1].Args[1]
	var commands [][]string
	for _, step := range script.Steps[2:] {
		commands = append(commands, step.Args)
	}
	outputs, _ := debug(t, source, commands)
	if len(outputs) != 1+len(commands) {
		t.Fatalf("the Lua script ended early: %q", outputs)
	}

	outcomes := []scripttest.Outcome{{Reply: testkit.Reply{Kind: testkit.Status, Text: "OK"}}}
	for _, lines := range outputs {
		reply := testkit.Reply{Kind: testkit.Array}
		for _, line := range lines {
			reply.Elems = append(reply.Elems, testkit.Reply{Kind: testkit.Status, Text: line})
		}
		outcomes = append(outcomes, scripttest.Outcome{Reply: reply})
	}
	return outcomes
}

// lastOutput runs commands, which semicolons separate, and returns what the last one printed.
func lastOutput(t *testing.T, source, commands string) ([]string, *lua.Error) {
	t.Helper()
	var split [][]string
	for line := range strings.SplitSeq(commands, ";") {
		split = append(split, strings.Fields(line))
	}
	outputs, failure := debug(t, source, split)
	return outputs[len(outputs)-1], failure
}

func TestScriptCannotCatchItsEnd(t *testing.T) {
	const source = "pcall(function()\nlocal x = 1\nend)\nserver.debug('survived')"
	for commands, want := range map[string]string{
		"b 2;c;abort": "script aborted for user request",
		"b 2;c":       errHungUp.Error(),
	} {
		lines, failure := lastOutput(t, source, commands)
		if failure == nil || failure.Value.String() != want || strings.Contains(strings.Join(lines, ""), "survived") {
			t.Errorf("%s: printed %q and ended with %v, want the uncaught error %q", commands, lines, failure, want)
		}
	}
}

func TestTimeOut(t *testing.T) {
	got, _ := lastOutput(t, "server.timeout()\nreturn 1", "c")
	want := []string{"* Stopped at 2, stop reason = timeout reached, infinite loop?", "-> 2   return 1"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRefusedCommand(t *testing.T) {
	got, _ := lastOutput(t, "return 1", "v nonsense")
	if got[0] != "<command> nonsense" || got[len(got)-1] != "<error> Unknown command called from script" {
		t.Errorf("output = %q, want the command and an \"Unknown command\" error", got)
	}
}

func TestBreakpointLimit(t *testing.T) {
	source := strings.Repeat("do end\n", maxBreakpoints) + "return 1"
	var setAll string
	for line := range maxBreakpoints {
		setAll += "b " + strconv.Itoa(line+1) + ";"
	}
	for last, want := range map[string]string{"b": "64 breakpoints set:", "b 65": "Too many breakpoints set."} {
		if got, _ := lastOutput(t, source, setAll+last); got[0] != want {
			t.Errorf("%s: got %q, want %q", last, got[0], want)
		}
	}
}

func TestOutputLimit(t *testing.T) {
	d := New("", nil)
	d.outputBytes = maxOutput - lineOverhead - len("fits")
	for _, line := range []string{"fits", "last", "dropped"} {
		d.printf("%s", line)
	}
	want := []string{"fits", "last", "<hint> Too much output. The rest is left out."}
	if got := d.Output(); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}

	d.printf("again")
	if got := d.Output(); !slices.Equal(got, []string{"again"}) {
		t.Errorf("second Output = %q, want only \"again\"", got)
	}
}

// The whole description of this table would have 20^10 elements.
func TestPrintingStopsAtMaxLen(t *testing.T) {
	got, _ := lastOutput(t, "local t = {} for i = 1, 20 do t[i] = t end\nreturn t", "b 2;c;maxlen 100;p t")
	if len(got) != 1 || len(got[0]) != 100+len(" ...") || !strings.HasPrefix(got[0], "<value> {{{{") {
		t.Errorf("output = %q, want one <value> line truncated at 100 bytes", got)
	}
}

func TestHelpNamesEachCommand(t *testing.T) {
	lines, _ := lastOutput(t, "return 1", "help")
	help := strings.Join(lines, "\n")
	const names = "help step next continue list whole print break trace eval valkey maxlen abort"
	for name := range strings.FieldsSeq(names) {
		if !strings.Contains(help, "["+name[:1]+"]"+name[1:]) {
			t.Errorf("the help lacks %s:\n%s", name, help)
		}
	}
}
