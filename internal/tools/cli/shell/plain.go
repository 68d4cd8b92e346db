package shell

import (
	"bufio"
	"context"
	"io"
	"os"
	"os/signal"
	"strings"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/textfile"
	"sigrun/internal/base/version"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/cli/session"
	"sigrun/internal/tools/reference"
	"sigrun/internal/tools/shared/format"
	"sigrun/internal/tools/shared/syntax"
)

// Banner names the cli. Scripts read the version from its second word.
func Banner(s *session.Session) string {
	if s.Names.OnTerminal {
		return "Sigrun cli " + version.Sigrun + " (compatible with valkey-cli " + version.Valkey + ")"
	}
	return "valkey-cli " + version.Valkey + " (sigrun:" + version.Sigrun + ")"
}

// Plain is the console for scripts. It behaves like valkey-cli with its input from a pipe.
type Plain struct {
	Session    *session.Session
	In         *bufio.Reader
	ShowPrompt bool
	ShowNotice bool // tell a subscriber how to go on

	peeked <-chan struct{} // closed once Listen's goroutine has let go of In
}

// Read implements Console.
func (p *Plain) Read() (string, error) {
	if p.ShowPrompt {
		p.Session.Printf("%s> ", Prompt(p.Session))
	}
	if p.peeked != nil {
		<-p.peeked
	}
	line, err := p.In.ReadString('\n')
	if err == io.EOF && line != "" {
		err = nil
	}
	return textfile.Trim(line), err
}

// Run implements Console.
func (p *Plain) Run(command []string, times int64) error {
	ctx := context.Background()
	if syntax.Is(command, "monitor") {
		var stop func()
		ctx, stop = signal.NotifyContext(ctx, os.Interrupt)
		defer stop()
	}
	start := clock.Real.Mono()
	err := p.Session.Run(ctx, command, times)
	NoteSlow(p.Session, clock.Real.Mono().Sub(start))
	return err
}

// NoteSlow prints how long a command took, if that was long.
func NoteSlow(s *session.Session, took time.Duration) {
	const slow = 500 * time.Millisecond
	if took >= slow && s.Format.Style == format.Standard && !s.State.Debugging {
		s.Printf("(%.2fs)\n", took.Seconds())
	}
}

// Listen implements Console. A goroutine watches the input meanwhile. Ctrl-C ends the subscriptions.
func (p *Plain) Listen() error {
	interrupted, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	ctx, wake := context.WithCancel(interrupted)
	peeked := make(chan struct{})
	p.peeked = peeked
	go func() {
		_, _ = p.In.Peek(1) // Read reports the failure
		close(peeked)
		wake()
	}()
	notice := ""
	if p.ShowNotice {
		notice = Notice(p.Session)
	}

	err := p.Session.Listen(ctx, notice)
	if interrupted.Err() == nil {
		return err
	}
	p.Session.Printf("Closing current connection. Ready to reconnect to %s server... \n", p.Session.Names.Product())
	return p.Session.Connect(context.Background())
}

// Notice returns the line that a waiting subscriber sees.
func Notice(s *session.Session) string {
	const notice = "Reading messages... (press Ctrl-C to quit or any key to type command)\r"
	switch {
	case s.Format.Style == format.Raw:
		return ""
	case s.Colour:
		return "\x1b[1;90m" + notice + "\x1b[0m"
	}
	return notice
}

// Docs asks the server for its commands, if the connection is free for that.
func (p *Plain) Docs() syntax.Docs {
	var r client.Reply
	if s := p.Session; s.Conn != nil && s.Refused() == "" && !s.State.InMulti && !s.State.Subscribed() {
		r, _ = s.Conn.Do("COMMAND", "DOCS") // on an error, fall back to the built-in docs
	}
	return syntax.FromReply(r)
}

// Help implements Console.
func (p *Plain) Help(topic []string) {
	const field = "  \x1b[33m%s:\x1b[0m %s\r\n"
	s := p.Session
	if len(topic) == 0 {
		s.Printf("%s\n%s", Banner(s), Overview)
		return
	}

	found := p.Docs().About(topic)
	if len(found) == 0 { // valkey-cli prints nothing here, so we can add our own help
		s.Printf("%s", reference.Terminal{}.Help(strings.Join(topic, " ")))
	}
	for _, spec := range found {
		s.Printf("\r\n  \x1b[1m%s\x1b[0m \x1b[90m%s\x1b[0m\r\n", syntax.Title(spec), syntax.Synopsis(spec))
		s.Printf(field, "summary", spec.Summary)
		if spec.Since != "" {
			s.Printf(field, "since", spec.Since)
		}
		if !strings.HasPrefix(topic[0], "@") {
			s.Printf(field, "group", spec.Group)
		}
	}
	s.Printf("\r\n")
}

// Overview is the answer to "help".
const Overview = `  help COMMAND         explain a command
  help SETTING         explain a setting; @settings lists them
  help @GROUP          list a group of commands, such as @hash; @ lists the groups
  N COMMAND            run a command N times
  connect HOST PORT    connect to another server
  clear, quit          clear the screen; exit

On a terminal:
  Tab                  complete a command, option, key or field
  Ctrl-R               search the history
  Ctrl-C               discard the line, or stop waiting for a reply
  COMMAND | PROGRAM    pass the reply to a shell command
  an open quote        continues on the next line
  :set NAME, noNAME    turn hints, pretty, pager, confirm, scan or production on or off

Put :set lines into ~/.sigrunclirc to keep them.
`
