package terminal

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"strings"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/cli/session"
	"sigrun/internal/tools/cli/shell"
	"sigrun/internal/tools/shared/format"
)

// output takes replies to the screen, to the pager, or to a shell command.
type output struct {
	session *session.Session
	prefs   *shell.Preferences
	program func([]byte) // if not nil, receives the replies instead of the screen
	paging  bool         // long replies are held for the pager until flush
	long    string       // the reply held for the pager
	sent    clock.Mono   // when the last command left
}

func (o *output) startClock() { o.sent = clock.Real.Mono() }

func (o *output) show(command []string, r client.Reply) {
	s := o.session
	took := clock.Real.Mono().Sub(o.sent)
	if o.program != nil && r.Err == nil {
		f := s.Format
		if f.Style == format.Standard {
			f.Style = format.Raw
		}
		o.program(f.Append(nil, r))
		return
	}

	var text string
	switch {
	case o.prefs.NoPretty || s.Format.Style != format.Standard:
		text = string(s.Plain(command, r))
	default:
		text = printer().Reply(command, r)
	}

	if o.paging && command != nil && !fits(text) {
		o.long = text
	} else {
		s.Printf("%s", text)
	}
	if command != nil {
		shell.NoteSlow(s, took)
	}
}

// flush shows a long reply. It has waited until the command is over, so that Ctrl-C in the pager
// does not close the connection.
func (o *output) flush() {
	o.page(o.long)
	o.long = ""
	o.paging = false
}

// fits reports whether text fits on the screen.
func fits(text string) bool {
	width, height := screenSize()
	return strings.Count(text, "\n") < height && len(text) < width*height
}

// page prints text, through the pager if it is long and there is one.
func (o *output) page(text string) {
	pager := cmp.Or(strings.TrimSpace(os.Getenv("PAGER")), "less")
	if o.prefs.NoPager || fits(text) || !runPager(pager, text) {
		o.session.Printf("%s", text)
	}
}

// runPager reports whether the pager could be started.
func runPager(pager, text string) (ran bool) {
	if _, err := exec.LookPath(strings.Fields(pager)[0]); err != nil {
		return false
	}
	_, stop := signal.NotifyContext(context.Background(), os.Interrupt) // Ctrl-C is for the pager
	defer stop()
	cmd := shellCommand(pager)
	cmd.Stdin = strings.NewReader(text)
	cmd.Env = append(os.Environ(), "LESS=-R "+cmp.Or(os.Getenv("LESS"), "-FX"))
	return cmd.Run() == nil || cmd.ProcessState != nil
}

func shellCommand(line string) *exec.Cmd {
	cmd := exec.Command("/bin/sh", "-c", line)
	if runtime.GOOS == "windows" {
		cmd = exec.Command("cmd", "/C", line)
	}
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	return cmd
}

// pipe passes the replies of run to a shell command. An endless command such as MONITOR ends
// once that has stopped reading.
func (o *output) pipe(ctx context.Context, line string, run func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	cmd := shellCommand(line)
	in, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return session.Failure(err)
	}

	var broken error
	o.program = func(text []byte) {
		if broken != nil { // not at the first failure: a single reply must not cost the connection
			cancel()
		}
		_, broken = in.Write(text)
	}

	err = run(ctx)
	if err == nil && o.session.State.Subscribed() {
		err = o.session.Listen(ctx, "")
		o.session.Close()
	}
	o.program = nil
	in.Close()
	_ = cmd.Wait() // the program prints its own errors
	return err
}

// rawWriter adds the carriage returns that a terminal in raw mode leaves out.
type rawWriter struct{ io.Writer }

// Write implements io.Writer.
func (w rawWriter) Write(p []byte) (int, error) {
	_, err := w.Writer.Write(bytes.ReplaceAll(p, []byte("\n"), []byte("\r\n")))
	return len(p), err
}
