// Package terminal is the cli's console for a person: a line editor with hints and completion,
// a history, readable replies, and a question before dangerous commands.
package terminal

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"strings"

	"github.com/reeflective/readline"
	"golang.org/x/term"

	"sigrun/internal/net/client"
	"sigrun/internal/tools/cli/session"
	"sigrun/internal/tools/cli/shell"
	"sigrun/internal/tools/shared/pretty"
	"sigrun/internal/tools/shared/syntax"
)

// Terminal implements shell.Console and session.Person on the standard streams.
type Terminal struct {
	session *session.Session
	prefs   *shell.Preferences
	server  *serverInfo
	editor  *editor
	output  output

	queued       []string     // the rest of several pasted commands
	program      string       // the shell command after "|" on the current line
	asksRedirect bool         // -c: a replica should send writes to its primary
	asked        *client.Conn // the connection that has sent CLIENT CAPA redirect
}

// New returns a terminal that is the Person of s. From now on, s follows redirections.
func New(s *session.Session, prefs *shell.Preferences) *Terminal {
	t := &Terminal{
		session:      s,
		prefs:        prefs,
		server:       newServerInfo(s),
		output:       output{session: s, prefs: prefs},
		asksRedirect: s.Follow,
	}
	historyPath := shell.Dotfile(".valkeycli_history", shell.Getenv("HISTFILE"))
	t.editor = newEditor(t.server, prefs, openHistory(historyPath, t.server))
	s.Person = t
	s.Follow = true
	return t
}

func screenSize() (width, height int) {
	width, height, err := term.GetSize(int(os.Stdout.Fd()))
	if err != nil || width == 0 || height == 0 {
		return 80, 24
	}
	return width, height
}

func printer() pretty.Printer {
	width, _ := screenSize()
	return pretty.Printer{Colour: os.Getenv("NO_COLOR") == "", Width: width}
}

func (t *Terminal) prompt() string {
	s, p := t.session, printer()
	prompt := pretty.Escape(shell.Prompt(s), "")
	if s.Conn != nil && !s.State.Debugging {
		t.server.refresh()
		if t.server.role != "" {
			prompt += " " + p.Paint(pretty.Cyan, t.server.role)
		}
	}
	if t.production() {
		prompt += " " + p.Paint(pretty.Red, "PRODUCTION")
	}
	return prompt + "> "
}

// Read implements shell.Console. It takes off a trailing "| program", which Run then uses.
func (t *Terminal) Read() (string, error) {
	t.program = ""
	if len(t.queued) == 0 {
		kind := commandInput
		if t.session.State.Debugging {
			kind = debuggerInput
		}
		text, err := t.editor.read(t.prompt(), kind)
		if errors.Is(err, readline.ErrInterrupt) { // Ctrl-C drops the line
			return "", nil
		}
		if err != nil {
			return "", err
		}
		t.queued = splitCommands(text)
	}
	line := t.queued[0]
	t.queued = t.queued[1:]

	pipe := syntax.Parse(line).Pipe
	if pipe == 0 || t.session.State.Debugging {
		return line, nil
	}
	t.program = strings.TrimSpace(line[pipe+1:])
	if t.program == "" {
		t.session.Logf(`A program must follow the |. To send the character itself, write "|".`)
		return "", nil
	}
	return line[:pipe], nil
}

// splitCommands cuts text at the line breaks outside quotes. It returns at least one part.
func splitCommands(text string) (commands []string) {
	open := false
	for line := range strings.SplitSeq(text, "\n") {
		if open {
			commands[len(commands)-1] += "\n" + line
		} else {
			commands = append(commands, line)
		}
		open = syntax.Parse(commands[len(commands)-1]).Open
	}
	return commands
}

// Run implements shell.Console.
func (t *Terminal) Run(command []string, times int64) error {
	s := t.session
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	run := func(ctx context.Context) error { return s.Run(ctx, command, times) }
	var err error
	if t.program != "" {
		err = t.output.pipe(ctx, t.program, run)
	} else {
		t.output.paging = times == 1
		err = run(ctx)
	}

	if ctx.Err() != nil {
		s.Printf("\n")
	}
	if err == nil && s.Conn == nil && !syntax.Is(command, "shutdown") { // closed by Ctrl-C or the debugger
		err = t.reconnect()
	}
	if err != nil || ctx.Err() != nil {
		t.queued = nil // later pasted commands may depend on the failed one
	}
	t.output.flush()
	t.server.ran(command)
	return err
}

func (t *Terminal) reconnect() error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	return t.session.Connect(ctx)
}

// Approve implements session.Person.
func (t *Terminal) Approve(command []string) bool {
	s := t.session
	standaloneReplica := t.server.role == "replica" && !t.server.cluster
	if t.asksRedirect && standaloneReplica && t.asked != s.Conn && !s.State.Debugging {
		_, _ = s.Conn.Do("CLIENT", "CAPA", "redirect") // only Valkey 8 and later know it
		t.asked = s.Conn
	}
	defer t.output.startClock()
	return s.State.Debugging || t.confirm(command)
}

// Show implements session.Person.
func (t *Terminal) Show(command []string, r client.Reply) { t.output.show(command, r) }

// Listen implements shell.Console. The key that ends it starts the next line.
func (t *Terminal) Listen() error {
	s := t.session
	stdin := int(os.Stdin.Fd())
	if len(t.queued) > 0 {
		return nil
	}

	cooked, err := term.MakeRaw(stdin)
	if err != nil {
		return err
	}
	out, errOut := s.Out, s.ErrOut
	s.Out, s.ErrOut = rawWriter{out}, rawWriter{errOut}
	ctx, wake := context.WithCancel(context.Background())
	pressed := make(chan string, 1)
	go func() {
		keys := make([]byte, 4096)
		n, _ := os.Stdin.Read(keys) // the editor reports the failure
		pressed <- string(keys[:n])
		wake()
	}()
	err = s.Listen(ctx, shell.Notice(s))
	keys := <-pressed
	s.Out, s.ErrOut = out, errOut
	err = errors.Join(err, term.Restore(stdin, cooked))
	if strings.Contains(keys, "\x03") { // Ctrl-C
		return errors.Join(err, t.reconnect())
	}
	t.editor.line.Keys.Feed(false, []rune(keys)...)
	return err
}
