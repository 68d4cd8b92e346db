package session

import (
	"strings"

	"sigrun/internal/net/resp"
	"sigrun/internal/tools/shared/format"
)

// DebugNext asks the server to run the next script in its debugger. mode is "yes" or "sync".
func (s *Session) DebugNext(mode string) error {
	err := s.runQuietly("SCRIPT", "DEBUG", mode)
	if err == nil {
		s.State.debugMode = mode
	}
	return err
}

// showDebuggerReply prints the debugger's answer to a command: a list of lines. If they end the session,
// the script's own reply follows, and the server hangs up.
func (s *Session) showDebuggerReply(command []string) error {
	r, err := s.Conn.Receive()
	if err != nil {
		return s.connectionLost(err)
	}
	if r.Kind != resp.Array { // the server has refused the script
		return s.show(command, r)
	}

	s.State.Debugging = true
	lines := r.Texts()
	for i, line := range lines {
		if strings.HasPrefix(line, "<endsession>") {
			lines[i] = ""
			s.State.Debugging = false
		} else if s.Colour {
			lines[i] = "\x1b[" + debugColour(line) + ";49m" + line + "\x1b[0m"
		}
	}

	s.Printf("%s%s", strings.Join(lines, s.Format.Between), s.Format.After)
	if s.State.Debugging {
		return nil
	}
	return s.endDebugging()
}

// endDebugging prints the script's own reply, and closes the connection.
func (s *Session) endDebugging() error {
	defer s.Close()
	s.Format.Style = format.Standard
	if !s.Interactive {
		s.Printf("Eval debugging session can't start:\n")
		return s.ShowNext()
	}
	changes := " -- dataset changes rolled back"
	if s.State.debugMode == "sync" {
		changes = ""
	}
	err := s.ShowNext()
	s.Printf("\n(Lua debugging session ended%s)\n\n", changes)
	return err
}

var debugColours = []struct{ tag, colour string }{
	{"<value>", "0;35"}, {"<retval>", "0;35"}, {"<hint>", "1;37"}, {"<error>", "0;31"},
	{"<reply>", "0;36"}, {"<command>", "0;32"}, {"<redis>", "0;32"}, {"<debug>", "1;37"},
}

func debugColour(line string) string {
	switch {
	case strings.HasPrefix(line, "->"): // the current line
		return "0;33"
	case strings.HasPrefix(line, "  #"): // a breakpoint
		return "1;37"
	}
	for _, c := range debugColours {
		if strings.Contains(line, c.tag) {
			return c.colour
		}
	}
	return "0;37"
}
