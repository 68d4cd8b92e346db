// Package cli is "sigrun cli", which stands in for valkey-cli and redis-cli. This package reads the command line and
// picks the mode. The packages below it do the work:
//
//	format      replies as valkey-cli prints them
//	syntax      COMMAND DOCS as a grammar: hints, completions, mistakes, examples
//	session     the connection: commands, redirections, subscriptions, the debugger, SYNC
//	modes       --scan, --bigkeys, --stat, --latency, --pipe and their like
//	clustermgr  --cluster
//	shell       commands from standard input
//	pretty      replies for people
//	terminal    the line editor and all else that only a person gets
package cli

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/term"

	"sigrun/internal/base/textfile"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/cli/modes"
	"sigrun/internal/tools/cli/session"
	"sigrun/internal/tools/cli/shell"
)

// program is one run of the cli.
type program struct {
	*options
	name    string
	stdin   io.Reader
	session *session.Session
	plain   *shell.Plain // reads stdin through a buffer
}

// mode is something that the cli does instead of running commands.
type mode struct {
	options string // space-separated options; any one selects the mode
	run     func(*program) error
}

// modeTable returns the modes in order of precedence.
func modeTable() []mode {
	simple := func(run func(*session.Session, modes.Options) error) func(*program) error {
		return connected(func(p *program) error { return run(p.session, p.modes) })
	}
	saveFunctions := func(p *program) error { return p.session.SaveRDB(p.given["--functions-rdb"], true) }
	return []mode{
		{bulkOptions, (*program).runBulk}, // first, so that no mode ignores --dry-run
		{"--cluster", (*program).manageCluster},
		{"--latency-history", simple(modes.LatencyHistory)},
		{"--latency", simple(modes.Latency)},
		{"--latency-dist", simple(modes.LatencyDist)},
		{"--replica --slave", connected(func(p *program) error { return p.session.Replicate() })},
		{"--rdb", connected(func(p *program) error { return modes.SaveRDB(p.session, p.given["--rdb"]) })},
		{"--functions-rdb", connected(saveFunctions)},
		{"--pipe", connected(func(p *program) error { return modes.Pipe(p.session, p.modes, p.stdin) })},
		{"--bigkeys", simple(modes.BigKeys)},
		{"--memkeys --memkeys-samples", simple(modes.MemKeys)},
		{"--hotkeys --hotkeys-count", simple(modes.HotKeys)},
		{"--stat", simple(modes.Stat)},
		{"--scan", simple(modes.Scan)},
		{"--lru-test", simple(modes.LRUTest)},
		{"--intrinsic-latency", func(p *program) error { return modes.IntrinsicLatency(p.session, p.modes) }},
		{"--test_hint", (*program).printHint},
		{"--test_hint_file", (*program).checkHints},
		{"--ldb --ldb-sync-mode", (*program).debugScript},
		{"--eval", connected((*program).evalScript)},
	}
}

// connected makes a mode connect first.
func connected(run func(*program) error) func(*program) error {
	return func(p *program) error {
		if err := p.session.Connect(context.Background()); err != nil {
			return err
		}
		return run(p)
	}
}

// Run runs the cli under the given name and returns its exit status, 0 or 1. If stdin and stdout are terminals, they
// must be those of the process, because the line editor uses them directly.
func Run(name string, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	s := &session.Session{Out: stdout, ErrOut: stderr}
	s.Names.OnTerminal = isTerminal(stdout) && isTerminal(stderr)
	defer s.Close()
	p := &program{name: name, stdin: stdin, session: s, plain: &shell.Plain{Session: s}}
	if err := p.run(args); err != nil {
		s.Report(err)
		return 1
	}
	return 0
}

// isTerminal reports whether a reader or a writer is a terminal.
func isTerminal(stream any) bool {
	file, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}

func (p *program) run(args []string) (err error) {
	_, fakeTerminal := os.LookupEnv("FAKETTY") // Valkey's tests set it
	terminal := fakeTerminal || isTerminal(p.session.Out)
	p.plain.ShowNotice = terminal
	if p.options, err = parseOptions(args, terminal, p.session.ErrOut); err != nil {
		return err
	}
	switch {
	case p.has("--help"):
		p.session.Printf(usage, shell.Banner(p.session), p.name)
		return nil
	case p.has("--version", "-v"):
		p.session.Printf("%s\n", shell.Banner(p.session))
		return nil
	}

	p.openInput()
	if err := p.configure(); err != nil {
		return err
	}
	for _, m := range modeTable() {
		if p.has(strings.Fields(m.options)...) {
			return m.run(p)
		}
	}
	if len(p.command) > 0 {
		return p.runCommand()
	}

	// The shell starts even without a connection. Each command tries again.
	err = p.session.Connect(context.Background())
	p.session.Report(err)
	return p.newShell().Loop()
}

// openInput prepares standard input for reading lines. It is text, unless -x or -X takes it as a value.
func (p *program) openInput() {
	if isTerminal(p.stdin) {
		p.plain.In = bufio.NewReader(p.stdin)
		return
	}
	lines := p.stdin
	if !p.has("-x", "-X") {
		lines = textfile.NewReader(lines)
	}
	p.plain.In = bufio.NewReader(lines)
	if p.has("--askpass") { // the buffer holds what follows the password
		p.stdin = p.plain.In
	}
}

// configure applies the options to the session.
func (p *program) configure() (err error) {
	s := p.session
	if p.server.Password, err = p.password(); err != nil {
		return err
	}
	if err := p.server.CheckTLS(""); err != nil {
		return fmt.Errorf("Error: %w", err)
	}
	if s.Endpoint, err = p.server.Endpoint(); err != nil {
		return fmt.Errorf("Could not negotiate a TLS connection: %w", err)
	}

	s.Endpoint.PasswordHint = client.PasswordSource{}.Hint()
	if p.has("--cluster-from") {
		s.Endpoint.PasswordHint += " The source of an import takes --cluster-from-pass."
	}
	s.Endpoint.DialTimeout = p.timeout
	s.Endpoint.RESP3 = p.has("-3", "--json", "--quoted-json") && !p.has("-2")
	if p.has("-4") {
		s.Endpoint.Prefer = "tcp4"
	} else if p.has("-6") {
		s.Endpoint.Prefer = "tcp6"
	}

	s.Format = p.format
	s.Options = session.Options{
		Interval:      p.interval,
		Follow:        p.has("-c"),
		FailOnError:   p.has("-e"),
		ShowPushes:    p.showPushes,
		OptionalRESP3: !p.has("-3"),
		Colour:        strings.Contains(os.Getenv("TERM"), "xterm") && os.Getenv("NO_COLOR") == "",
	}
	return nil
}

// password returns the password from the prompt, the command line or the environment, in this order.
func (p *program) password() (string, error) {
	onCommandLine := p.server.Password != "" || p.has("-a", "--pass")
	if onCommandLine && !p.has("--no-auth-warning") {
		p.session.Logf("Warning: Using a password with '-a' or '-u' option " +
			"on the command line interface may not be safe.")
	}
	if p.has("--askpass") {
		return p.askPassword("Please input password: ")
	}
	return cmp.Or(p.server.Password, client.CLIPassword(os.Getenv)), nil
}

func (p *program) askPassword(prompt string) (string, error) {
	if !isTerminal(p.stdin) {
		line, _ := p.plain.Read() // no input means no password
		password, err := textfile.Secret([]byte(line))
		if errors.Is(err, textfile.ErrNUL) {
			return "", fmt.Errorf("The password on standard input: %w", err)
		}
		return password, nil
	}
	fmt.Fprint(p.session.ErrOut, prompt)
	defer fmt.Fprintln(p.session.ErrOut)
	password, err := term.ReadPassword(int(os.Stdin.Fd()))
	return string(password), err
}
