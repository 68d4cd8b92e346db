package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"

	"sigrun/internal/base/textfile"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/cli/session"
	"sigrun/internal/tools/cli/shell"
	"sigrun/internal/tools/cli/terminal"
	"sigrun/internal/tools/shared/syntax"
)

// newShell returns a shell with the console that suits the standard streams.
func (p *program) newShell() *shell.Shell {
	sh := &shell.Shell{Session: p.session, Console: p.plain, Preferences: &shell.Preferences{}}
	if !isTerminal(p.stdin) {
		return sh
	}
	sh.Preferences.Load(p.session.Out)
	if p.has("--production") {
		sh.Preferences.Production = []string{"*"}
	}
	p.plain.ShowPrompt = true
	if isTerminal(p.session.Out) && os.Getenv("TERM") != "dumb" {
		sh.Console = terminal.New(p.session, sh.Preferences)
	}
	return sh
}

// runCommand runs the command that follows the options.
func (p *program) runCommand() error {
	s, ctx := p.session, context.Background()
	if err := p.completeCommand(); err != nil {
		return err
	}
	err := s.Connect(ctx)
	if shell.IsHelp(p.command) {
		p.plain.Help(p.command[1:])
		return nil
	}

	if err == session.ErrNeedlessPassword && syntax.Is(p.command, "ping") { // health checks give one in any case
		s.Endpoint.Password = ""
		err = s.Connect(ctx)
	}
	if err != nil {
		return err
	}
	err = s.Run(ctx, p.command, p.repeat)
	for err == nil && s.State.Subscribed() {
		err = s.ShowNext()
	}
	return err
}

// completeCommand applies the options that change the words of the command. --quoted-input unquotes each. -x appends
// all of standard input as one more, and -X puts it in the place of a given word.
func (p *program) completeCommand() error {
	if p.has("--quoted-input") {
		for i, quoted := range p.command {
			word, ok := unquote(quoted)
			if !ok {
				p.session.Printf("Invalid quoted string\n")
				return session.ErrReported
			}
			p.command[i] = word
		}
	}

	var at int // the argument that standard input replaces
	switch {
	case p.has("-x"):
		at = len(p.command)
		p.command = append(p.command, "")
	case p.has("-X"):
		at = slices.Index(p.command, p.given["-X"])
		if at < 0 {
			return errors.New("Using -X option but stdin tag not match.")
		}
	default:
		return nil
	}
	input, err := io.ReadAll(p.stdin)
	if err != nil {
		return errors.New("Reading from standard input: " + vfs.Reason(err))
	}
	if takesText(p.command[:at]) {
		input = textfile.Decode(input)
	}
	p.command[at] = string(input)
	return nil
}

// takesText reports whether the word after these is a program or a document. Any other value may be binary.
func takesText(words []string) bool {
	return syntax.Is(words, "function load", "script load") ||
		syntax.Is(words, "eval", "eval_ro") && len(words) == 1 ||
		syntax.Is(words, "json.set", "json.merge") && len(words) == 3
}

func readFile(path string) (string, error) {
	text, err := vfs.ReadFile(vfs.OS(""), path)
	if err != nil {
		return "", fmt.Errorf("Can't open file '%s': %s", path, vfs.Reason(err))
	}
	return string(textfile.Decode(text)), nil
}

// evalScript runs the file of --eval. A lone comma separates its keys from its arguments.
func (p *program) evalScript() error {
	script, err := readFile(p.given["--eval"])
	if err != nil {
		return err
	}
	keys, args := p.command, []string(nil)
	if comma := slices.Index(keys, ","); comma >= 0 {
		keys, args = keys[:comma], keys[comma+1:]
	}
	eval := slices.Concat([]string{"EVAL", script, strconv.Itoa(len(keys))}, keys, args)
	return p.session.Run(context.Background(), eval, p.repeat)
}

// debugScript runs the file of --eval in the server's debugger, and again after each "restart".
func (p *program) debugScript() error {
	if !p.has("--eval") {
		return fmt.Errorf("Options --ldb and --ldb-sync-mode require --eval.\n"+
			"Try %s --help for more information.", p.name)
	}
	mode := "yes"
	if p.has("--ldb-sync-mode") {
		mode = "sync"
	}
	p.repeat = 1
	sh := p.newShell()
	sh.Restartable = true

	s := p.session
	for {
		if err := s.Connect(context.Background()); err != nil {
			return err
		}
		if err := s.DebugNext(mode); err != nil { // or else the script would run for real
			return err
		}
		s.Printf("Lua debugging session started, please use:\n" +
			"quit    -- End the session.\n" +
			"restart -- Restart the script in debug mode again.\n" +
			"help    -- Show Lua script debugging commands.\n\n")
		if err := p.evalScript(); err != nil || !s.State.Debugging {
			return err
		}
		if err := sh.Loop(); err != shell.ErrRestart {
			return err
		}
		s.Printf("\n")
	}
}
