package cli_test

import (
	"bufio"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/creack/pty"
	"github.com/hinshun/vt10x"

	"sigrun/internal/testkit"
	"sigrun/internal/tools/cli/clitest"
	"sigrun/test/harness"
)

const (
	screenWidth, screenHeight = 100, 14

	ctrlC, ctrlD, ctrlR, ctrlU, up = "\x03", "\x04", "\x12", "\x15", "\x1b[A"
)

// screen is a terminal emulator with the cli in it.
type screen struct {
	t    *testing.T
	cmd  *exec.Cmd
	tty  *os.File
	view vt10x.Terminal
}

// open starts the cli and waits for its prompt.
func open(t *testing.T, port int, with call) *screen {
	with.Args = "-t 120 " + with.Args // the cli's internal requests must not time out on a slow machine
	with.Env = "TERM=xterm INPUTRC=/dev/null HOME=" + t.TempDir() + " " + with.Env
	s := &screen{t: t, cmd: ours(t).Command(t, port, with)}
	s.view = vt10x.New(vt10x.WithSize(screenWidth, screenHeight))
	var err error
	s.tty, err = pty.StartWithSize(s.cmd, &pty.Winsize{Cols: screenWidth, Rows: screenHeight})
	testkit.NoError(t, err)
	t.Cleanup(s.close)
	go func() {
		for in := bufio.NewReader(s.tty); s.view.Parse(in) == nil; {
		}
	}()
	s.press("", ">")
	return s
}

func (s *screen) close() {
	if testkit.Covering() && s.cmd.Process.Signal(syscall.SIGUSR2) == nil { // the cli saves its coverage and exits
		_ = s.cmd.Wait()
	}
	kill(s.cmd)
	s.tty.Close()
}

// startPeer starts Valkey if peers are enabled, and otherwise Sigrun.
func startPeer(t *testing.T) *testkit.Server { return harness.Valkey.OrSigrun().Start(t).Process }

// text returns the screen without trailing space, and with HOST for each server's address.
func (s *screen) text() string {
	return mask(clitest.Untimed(mask(s.view.String(), ` +\n`, "\n")), `127\.0\.0\.1:\d+`, "HOST")
}

// press types keys, and waits until the screen ends with the given rows.
func (s *screen) press(keys string, rows ...string) {
	s.t.Helper()
	_, err := s.tty.WriteString(keys)
	testkit.NoError(s.t, err)
	want := strings.Join(rows, "\n")
	s.await(want, func() bool { return strings.HasSuffix(strings.TrimRight(s.text(), "\n"), want) })
}

func (s *screen) await(what string, done func() bool) {
	s.t.Helper()
	for deadline := time.Now().Add(time.Minute); !done(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			s.t.Fatalf("want\n%s\nbut the screen is\n%s", what, strings.TrimSpace(s.text()))
		}
	}
}

// enter types a line, and expects the given rows right below it.
func (s *screen) enter(line string, rows ...string) {
	s.t.Helper()
	s.press(line+"\r", append([]string{line}, rows...)...)
}

// coloured waits until a text appears in a colour. The rows with it must be ASCII.
func (s *screen) coloured(text string, want vt10x.Color) {
	s.t.Helper()
	s.await(text+" in another colour", func() bool {
		rows := strings.Split(s.view.String(), "\n")
		s.view.Lock()
		defer s.view.Unlock()
		for y, row := range rows {
			if x := strings.Index(row, text); x >= 0 {
				return s.view.Cell(x, y).FG == want
			}
		}
		return false
	})
}
