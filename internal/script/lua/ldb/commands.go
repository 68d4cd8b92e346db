package ldb

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/script/lua"
)

// command is one of the debugger's commands.
type command struct {
	names       string
	least, most int // minimum and maximum number of arguments
	run         func(d *Debugger, args []string)
	usage, help string
}

func commands() []command {
	const many = math.MaxInt
	return []command{
		{"h help", 0, 0, (*Debugger).help, "[h]elp", "List these commands."},
		{
			"s step n next", 0, 0, func(d *Debugger, _ []string) { d.thread, d.stepping = nil, true }, "[s]tep, [n]ext",
			"Run one line.",
		},
		{
			"c continue", 0, 0, func(d *Debugger, _ []string) { d.thread = nil }, "[c]ontinue",
			"Run until a breakpoint or the end.",
		},
		{
			"l list", 0, 2, (*Debugger).list, "[l]ist [line] [n]",
			"Show n lines before and after a line; 0 is the current one.",
		},
		{
			"w whole", 0, 0, func(d *Debugger, _ []string) { d.printAround(1, len(d.source)) }, "[w]hole",
			"Show the whole script.",
		},
		{"p print", 0, 1, (*Debugger).print, "[p]rint [name]", "Show a variable, KEYS or ARGV, or all locals."},
		{
			"b break", 0, many, (*Debugger).breakAt, "[b]reak [line]",
			"Set a breakpoint, or list all. -line removes one, 0 all.",
		},
		{"t trace", 0, 0, (*Debugger).trace, "[t]race", "Show the calls that led here."},
		{"e eval", 1, many, (*Debugger).eval, "[e]val code", "Run Lua code. It does not see the script's locals."},
		{
			"v valkey r redis server", 1, many, (*Debugger).call, "[v]alkey command",
			"Run a command as the script would.",
		},
		{
			"m max maxlen", 0, 1, (*Debugger).setMaxLen, "[m]axlen [bytes]",
			"Shorten long values to this length; 0 shows all.",
		},
		{
			"a abort", 0, 0, func(d *Debugger, _ []string) { d.aborted = true }, "[a]bort",
			"End the script. In sync mode, its changes stay.",
		},
	}
}

func (d *Debugger) execute(words []string) {
	name, args := strings.ToLower(words[0]), words[1:]
	for _, c := range commands() {
		if slices.Contains(strings.Fields(c.names), name) && len(args) >= c.least && len(args) <= c.most {
			c.run(d, args)
			return
		}
	}
	d.printf("<error> Unknown debugger command or wrong number of arguments.")
}

func (d *Debugger) help([]string) {
	d.printf("LUA debugger help:")
	for _, c := range commands() {
		d.printf("%-20s %s", c.usage, c.help)
	}
	d.printf("In a script, server.debug(...) prints values, and server.breakpoint() stops at the next line.")
}

func (d *Debugger) list(args []string) {
	numbers := []int{0, 5}
	for i, arg := range args {
		n, _ := strconv.ParseInt(arg, 10, 31) // 31 bits, so that line + radius cannot overflow
		numbers[i] = int(n)
	}
	d.printAround(cmp.Or(max(numbers[0], 0), d.line), numbers[1])
}

func (d *Debugger) printAround(line, radius int) {
	for n := max(1, line-radius); n <= min(len(d.source), line+radius); n++ {
		d.printLine(n)
	}
}

func (d *Debugger) print(args []string) {
	if len(args) == 1 {
		if v, ok := d.lookup(args[0]); ok {
			d.printValue("<value> ", v)
		} else {
			d.printf("No such variable.")
		}
		return
	}
	locals := d.thread.Stack()[0].Locals
	if len(locals) == 0 {
		d.printf("No local variables in the current context.")
	}
	for _, v := range locals {
		d.printValue("<value> "+v.Name+" = ", v.Value)
	}
}

// lookup finds the variable that a name means at the current line, or else in a caller.
func (d *Debugger) lookup(name string) (lua.Value, bool) {
	for _, a := range d.thread.Stack() {
		for _, v := range slices.Backward(slices.Concat(a.Upvalues, a.Locals)) {
			if v.Name == name {
				return v.Value, true
			}
		}
	}
	return d.thread.State.Globals().GetString(name), name == "KEYS" || name == "ARGV"
}

func (d *Debugger) breakAt(args []string) {
	switch {
	case len(args) > 0:
		for _, arg := range args {
			d.changeBreakpoint(arg)
		}
	case len(d.breakpoints) == 0:
		d.printf("No breakpoints set. Use 'b <line>' to add one.")
	default:
		d.printf("%d breakpoints set:", len(d.breakpoints))
		for _, line := range d.breakpoints {
			d.printLine(line)
		}
	}
}

func (d *Debugger) changeBreakpoint(arg string) {
	line, err := strconv.Atoi(arg)
	switch at := slices.Index(d.breakpoints, max(line, -line)); {
	case err != nil:
		d.printf("Invalid argument:'%s'", arg)
	case line == 0:
		d.breakpoints = nil
		d.printf("All breakpoints removed.")
	case line < 0 && at < 0:
		d.printf("No breakpoint in the specified line.")
	case line < 0:
		d.breakpoints = slices.Delete(d.breakpoints, at, at+1)
		d.printf("Breakpoint removed.")
	case len(d.breakpoints) == maxBreakpoints:
		d.printf("Too many breakpoints set.")
	case line > len(d.source) || at >= 0:
		d.printf("Wrong line number.")
	default:
		d.breakpoints = append(d.breakpoints, line)
		d.printAround(line, 1)
	}
}

func (d *Debugger) trace([]string) {
	word := "In"
	for _, a := range d.thread.Stack() {
		d.printf("%s %s:", word, cmp.Or(a.Name, "top level"))
		d.printLine(a.Line)
		word = "From"
	}
}

func (d *Debugger) load(code string) (lua.Value, error) {
	return d.thread.Load(func() (part string) {
		part, code = code, ""
		return part
	}, "@ldb_eval")
}

func (d *Debugger) eval(args []string) {
	code := strings.Join(args, " ")
	fn, err := d.load("return " + code)
	if err != nil {
		fn, err = d.load(code)
	}
	if err != nil {
		d.printf("Error compiling code: %v", err)
		return
	}
	switch results, failure := d.thread.PCall(fn); {
	case failure != nil:
		d.printValue("<error> ", failure.Value)
	case len(results) == 0:
		d.printValue("<retval> ", lua.Nil)
	default:
		d.printValue("<retval> ", results[0])
	}
}

func (d *Debugger) call(args []string) {
	values := make([]lua.Value, len(args))
	for i, arg := range args {
		values[i] = lua.String(arg)
	}
	d.stepping = true // so that Called shows the outcome
	_, _ = d.thread.PCall(d.thread.State.Globals().GetString("server").Table().GetString("call"), values...)
	d.stepping = false
}

func (d *Debugger) setMaxLen(args []string) {
	const least = 60
	if len(args) == 0 {
		d.printf("Current maxlen is %d", d.maxLen)
		return
	}
	switch n, err := strconv.Atoi(args[0]); {
	case err != nil || n < 0:
		d.printf("<error> Invalid maxlen value.")
	case n == 0:
		d.maxLen, d.knowsMaxLen = 0, true
		d.printf("<value> replies are not truncated.")
	default:
		d.maxLen, d.knowsMaxLen = max(n, least), true
		d.printf("<value> replies are truncated at %d bytes.", d.maxLen)
	}
}
