package clustermgr

import (
	"bufio"
	"fmt"
	"strings"

	"sigrun/internal/tools/cli/session"
)

// tone is the ANSI colour of a message.
type tone int

const (
	plain   tone = 0
	step    tone = 29
	bad     tone = 31
	good    tone = 32
	warning tone = 33
)

// console talks to the operator.
type console struct {
	session *session.Session
	in      *bufio.Reader
}

func (c console) write(t tone, text string) {
	if t != plain && c.session.Colour {
		text = fmt.Sprintf("\x1b[%d;1m%s\x1b[0m", t, text)
	}
	c.session.Printf("%s", text)
}

// say writes a line.
func (c console) say(t tone, format string, args ...any) {
	c.write(t, fmt.Sprintf(format, args...)+"\n")
}

// ask prints a question and reads a line. It fails at the end of the input.
func (c console) ask(question string) (answer string, err error) {
	c.write(plain, question)
	answer, _ = c.in.ReadString('\n')
	if answer == "" {
		return "", session.ErrReported
	}
	return strings.TrimSpace(answer), nil
}

// confirm reports whether the operator answers "yes".
func (c console) confirm(question string) bool {
	answer, _ := c.ask(question + " (type 'yes' to accept): ")
	return answer == "yes"
}

// failure is an error that belongs on standard output, with the report that led to it.
type failure struct{ error }

func (f failure) Unwrap() error { return f.error }

func failf(format string, args ...any) error { return failure{fmt.Errorf(format, args...)} }

// list joins items with commas.
func list[T any](items []T) string {
	texts := make([]string, len(items))
	for i, item := range items {
		texts[i] = fmt.Sprint(item)
	}
	return strings.Join(texts, ",")
}
