package report

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"sync"

	"golang.org/x/term"
)

// screen keeps the lines of several goroutines apart. On a terminal it also owns the last line, which has a bar or an
// open question. Other lines appear above that one.
type screen struct {
	terminal io.Writer

	mu       sync.Mutex
	hasBar   bool
	question string
	failure  error // the first result that could not be written
}

const eraseLine = "\r\x1b[K"

// Width returns the columns of the terminal that a stream is, or 0 if it is none or cannot erase a line.
func Width(stream any) int {
	if !IsTerminal(stream) || os.Getenv("TERM") == "dumb" {
		return 0
	}
	columns, _, _ := term.GetSize(int(stream.(*os.File).Fd()))
	return cmp.Or(columns, 80)
}

// IsTerminal reports whether a reader or a writer is a terminal.
func IsTerminal(stream any) bool {
	file, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}

func (s *screen) print(to io.Writer, line string) {
	if s == nil {
		fmt.Fprintln(to, line)
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.erase()
	if _, err := fmt.Fprintln(to, line); err != nil && to != s.terminal {
		s.failure = cmp.Or(s.failure, err)
	}
	if s.question != "" && Width(s.terminal) > 0 {
		fmt.Fprint(s.terminal, s.question)
	}
}

// erase empties the last line.
func (s *screen) erase() {
	if s.hasBar || s.question != "" && Width(s.terminal) > 0 {
		fmt.Fprint(s.terminal, eraseLine)
	}
	s.hasBar = false
}

// draw replaces the bar, unless a question is open. A line that wraps could not be erased, so it is cut.
func (s *screen) draw(bar string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.question == "" {
		fmt.Fprintf(s.terminal, "%s%.*s", eraseLine, Width(s.terminal)-1, bar)
		s.hasBar = true
	}
}

// Ask shows a question on the last line, where it stays until Answered. The printer must come from New.
func (p Printer) Ask(question string) {
	p.screen.mu.Lock()
	defer p.screen.mu.Unlock()
	p.screen.erase()
	p.screen.question = question
	fmt.Fprint(p.screen.terminal, question)
}

// Answered frees the last line from a question. echoed says that the terminal has shown the user's newline.
func (p Printer) Answered(echoed bool) {
	p.screen.mu.Lock()
	defer p.screen.mu.Unlock()
	if p.screen.question != "" && !echoed {
		fmt.Fprintln(p.screen.terminal)
	}
	p.screen.question = ""
}

// Clear removes the bar or ends the question, before somebody else writes to the terminal. The printer must come from
// New.
func (p Printer) Clear() {
	p.Answered(false)
	p.Ask("")
}

// Failure returns why the output lacks a line, or nil. The printer must come from New.
func (p Printer) Failure() error {
	p.screen.mu.Lock()
	defer p.screen.mu.Unlock()
	return p.screen.failure
}
