package terminal

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/reeflective/readline"
	"github.com/reeflective/readline/inputrc"
	"github.com/rivo/uniseg"

	"sigrun/internal/tools/cli/shell"
	"sigrun/internal/tools/shared/pretty"
	"sigrun/internal/tools/shared/syntax"
)

// inputKind is what the user is asked for. Only commands get hints and completion.
type inputKind uint8

const (
	commandInput inputKind = iota
	debuggerInput
	answerInput
)

// editor connects the line editor to the syntax of commands.
type editor struct {
	line     *readline.Shell
	server   *serverInfo
	prefs    *shell.Preferences
	history  *history
	prompt   string
	kind     inputKind
	note     string // a message about a completion, shown instead of the next hint
	reserved int    // rows of the screen that the current input may use
}

func newEditor(server *serverInfo, prefs *shell.Preferences, h *history) *editor {
	line := readline.NewShell(inputrc.WithApp("sigrun"))
	e := &editor{line: line, server: server, prefs: prefs, history: h}
	for name, value := range map[string]any{
		"cursor-position-probe":        false, // the probe hangs if the terminal does not answer
		"echo-control-characters":      false,
		"enable-bracketed-paste":       true,
		"menu-complete-display-prefix": true,
		"comment-begin":                "\x00", // commands have no comments
		"convert-meta":                 false,  // these three allow UTF-8
		"input-meta":                   true,
		"output-meta":                  true,
	} {
		line.Config.Vars[name] = value
	}

	line.Prompt.Primary(func() string { return e.prompt })
	line.History.Add("history", h)
	line.Hint.SetProvider(func(text []rune, cursor int) []rune {
		e.reserveRows(string(text))
		return []rune(e.hint(string(text[:min(cursor, len(text))])))
	})

	line.SyntaxHighlighter = e.highlight
	line.Completer = e.complete
	line.AcceptMultiline = func(text []rune) bool { // Enter inside quotes starts a new line
		return e.kind != commandInput || !syntax.Parse(lastCommand(string(text))).Open
	}

	abort := line.Keymap.Commands()["abort"]
	line.Keymap.Register(map[string]func(){
		// The library's version misplaces the cursor after a wide character, and drops combining marks.
		"self-insert": func() {
			line.History.SkipSave()
			line.Cursor().InsertAt(line.Keys.Caller()...)
		},
		"abort": func() { e.withoutTypeahead(abort) },
	})
	return e
}

// withoutTypeahead hides the waiting keys from an action. The library ignores a Ctrl-C that
// other keys follow, and the dropped line would then be sent.
func (e *editor) withoutTypeahead(action func()) {
	var waiting []byte
	for key, empty := e.line.Keys.Pop(); !empty; key, empty = e.line.Keys.Pop() {
		waiting = append(waiting, key)
	}
	action()
	e.line.Keys.Feed(false, []rune(string(waiting))...)
}

// read shows a prompt and returns what the user types.
func (e *editor) read(prompt string, kind inputKind) (string, error) {
	e.prompt = prompt
	e.kind = kind
	e.reserved = 0
	e.history.off = kind == answerInput
	return e.line.Readline()
}

// rows returns how many rows of the screen a text takes, at most.
func rows(text string, indent, width int) (n int) {
	for line := range strings.SplitSeq(text, "\n") {
		n += 1 + (indent+uniseg.StringWidth(line))/width
	}
	return n
}

// reserveRows scrolls until there is a free row below the input. The library needs one, and
// without its probe it cannot see the bottom of the screen.
func (e *editor) reserveRows(text string) {
	width, height := screenSize()
	if need := rows(text, len(e.prompt), width); need > e.reserved {
		n := max(1, min(need, height-1-e.reserved))
		const down, up = "\x1bD", "\x1b[%dA" // down scrolls at the bottom, and keeps the column
		fmt.Fprintf(os.Stdout, strings.Repeat(down, n)+up, n)
		e.reserved = need
	}
}

func lastCommand(text string) string {
	commands := splitCommands(text)
	return commands[len(commands)-1]
}

// analysis is one command, as far as it is typed.
type analysis struct {
	syntax.Line
	before syntax.Match // match of the finished words
	whole  syntax.Match // includes the last word, unless it could still become valid
}

// analyse matches a command against the docs.
func (e *editor) analyse(text string) analysis {
	a := analysis{Line: syntax.Parse(text)}
	finished, _ := a.Finished()
	startsWithCount := len(a.Words) > 0 && strings.Trim(a.Words[0], "0123456789") == ""
	if startsWithCount || shell.IsHelp(finished) { // skip a leading repeat count or "help"
		a.Words, a.Spans = a.Words[1:], a.Spans[1:]
		a.Typing = a.Typing && len(a.Words) > 0
	}

	docs := slices.Concat(ownCommands(), e.server.docs)
	if shell.IsHelp(finished) {
		docs = append(docs, helpTopics()...)
	}
	finished, partial := a.Finished()
	a.before = docs.Match(finished)
	a.whole = docs.Match(a.Words)

	// A word that is still being typed is no mistake while it can become right.
	if a.Typing && a.whole.Problem != "" {
		namesGroup := len(finished) == 0 && strings.HasPrefix(partial, "@")
		if namesGroup || a.before.Viable(partial) {
			a.whole = a.before
		}
	}
	return a
}

// hint returns the line below the input: a mistake, or else what may follow.
func (e *editor) hint(text string) string {
	if note := e.note; note != "" {
		e.note = ""
		return printer().Paint(pretty.Grey, note)
	}
	if e.kind != commandInput || e.prefs.NoHints {
		return ""
	}

	a := e.analyse(lastCommand(text))
	colour, hint := pretty.Grey, a.whole.Hint()
	switch {
	case a.whole.Problem != "":
		wrongWord := a.Words[len(a.whole.Roles)-1]
		colour = pretty.Red
		hint = fmt.Sprintf("%.20s: %s", wrongWord, a.whole.Problem)
	case a.Pipe > 0:
		hint = "a shell command that reads the reply"
	case a.Open:
		hint = "the quote is open: Enter starts a new line"
	case len(a.whole.Roles) > 0 && len(a.whole.Command.Sub) > 0:
		hint = "subcommand (Tab lists them)"
	}
	return printer().Paint(colour, pretty.Escape(hint, ""))
}

var roleColours = [...]pretty.Colour{
	syntax.Name:    pretty.Bold,
	syntax.Token:   pretty.Magenta,
	syntax.Key:     pretty.Blue,
	syntax.Mistake: pretty.Red + ";4", // underlined
}

// highlight colours each word of the input by its role.
func (e *editor) highlight(text []rune) string {
	if e.kind != commandInput {
		return string(text)
	}
	commands := splitCommands(string(text))
	for i, command := range commands {
		commands[i] = e.highlightCommand(command)
	}
	return strings.Join(commands, "\n")
}

func (e *editor) highlightCommand(command string) string {
	p := printer()
	a := e.analyse(command)
	var b strings.Builder
	done := 0
	for i, role := range a.whole.Roles {
		span := a.Spans[i]
		b.WriteString(command[done:span.Start])
		b.WriteString(p.Paint(roleColours[role], command[span.Start:span.End]))
		done = span.End
	}
	return b.String() + command[done:]
}
