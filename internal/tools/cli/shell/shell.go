// Package shell reads commands from standard input and runs them, along with the cli's own
// commands: help, connect, :set and so on. A [Console] adapts it to a pipe or to a terminal.
package shell

import (
	"context"
	"errors"
	"io"
	"net"
	"strconv"
	"strings"

	"sigrun/internal/tools/cli/session"
	"sigrun/internal/tools/shared/syntax"
)

// Console is where commands come from.
type Console interface {
	// Read returns the next command line, or io.EOF.
	Read() (string, error)
	// Run sends a command a number of times and shows the replies.
	Run(command []string, times int64) error
	// Listen shows a subscriber's messages until there is more input.
	Listen() error
	// Help explains the commands of a topic, or the cli itself if topic is empty.
	Help(topic []string)
}

// Shell runs the lines of a console in a session.
type Shell struct {
	*session.Session
	Console     Console
	Preferences *Preferences
	Restartable bool // a script from --eval is being debugged
}

// ErrRestart says that the user wants to debug the script again.
var ErrRestart = errors.New("restart")

// Loop runs lines until the input ends, the user quits or restarts, or a failure is fatal.
func (sh *Shell) Loop() error {
	sh.Interactive = true
	defer func() { sh.Interactive = false }()
	for {
		line, err := sh.Console.Read()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}

		err = sh.execute(line)
		if err == nil && sh.State.Subscribed() {
			err = sh.Console.Listen()
		}
		_, fatal := errors.AsType[session.Fatal](err)
		switch {
		case err == io.EOF:
			return nil
		case err == ErrRestart, fatal && sh.Person == nil: // a person can decide how to go on
			return err
		}
		sh.Report(err)
	}
}

// split returns the words of a line. ok is false if a quote is not closed.
func (sh *Shell) split(line string) (words []string, ok bool) {
	name, code, hasCode := strings.Cut(line, " ")
	if sh.State.Debugging && hasCode && (name == "e" || name == "eval") {
		return []string{name, code}, true // Lua needs its quotes
	}
	return syntax.Split(line)
}

// execute runs one line. It returns io.EOF if the user quits.
func (sh *Shell) execute(line string) error {
	words, ok := sh.split(line)
	command, times := CutCount(words)
	switch {
	case !ok:
		sh.Printf("Invalid argument(s)\n")
		sh.NoteFailure(strings.Fields(line))
	case len(words) == 0:
	case times <= 0:
		sh.Printf("Invalid %s repeat command option value.\n", sh.Names.Program())
	case syntax.Is(words, "quit", "exit"):
		return io.EOF
	case strings.HasPrefix(words[0], ":"):
		if err := sh.Preferences.Apply(sh.Names.Program(), words); err != nil {
			sh.Printf("%v\n", err)
		}
	case syntax.Is(words, "restart"):
		if sh.Restartable {
			return ErrRestart
		}
		sh.Printf("Use 'restart' only in Lua debugging mode.\n")
	case syntax.Is(words, "connect") && len(words) == 3:
		sh.Endpoint = sh.Endpoint.At(net.JoinHostPort(words[1], words[2]))
		sh.Endpoint.SeedHost = "" // the user has named this server, so the earlier one's certificate will not do
		return sh.Connect(context.Background())
	case syntax.Is(words, "clear") && len(words) == 1:
		sh.Printf("\x1b[H\x1b[2J")
	case IsHelp(command) && !sh.State.Debugging:
		sh.Console.Help(command[1:])
	default:
		return sh.Console.Run(command, times)
	}
	return nil
}

// CutCount takes the number off a line such as "3 PING". Without one, times is 1.
func CutCount(words []string) (command []string, times int64) {
	if len(words) < 2 {
		return words, 1
	}
	times, err := strconv.ParseInt(words[0], 10, 64)
	switch {
	case errors.Is(err, strconv.ErrRange), words[0] == "":
		return words[1:], 0
	case err != nil:
		return words, 1
	}
	return words[1:], times
}

// IsHelp reports whether a command asks the cli for help.
func IsHelp(command []string) bool { return syntax.Is(command, "help", "?") }

// Prompt returns where the session is, without the final "> ".
func Prompt(s *session.Session) string {
	switch {
	case s.Conn == nil:
		return "not connected"
	case s.State.Debugging:
		return "lua debugger"
	}

	prompt := s.Endpoint.Addr
	if s.Endpoint.Unix {
		prompt = "valkey " + prompt
	}
	if s.State.DB != 0 {
		prompt += "[" + strconv.Itoa(s.State.DB) + "]"
	}

	if s.State.InMulti {
		prompt += "(TX)"
	}
	if s.State.Subscribed() {
		prompt += "(subscribed mode)"
	}
	return prompt
}
