package report

import (
	"io"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"sigrun/internal/base/clock"
	"sigrun/internal/testkit"
)

// onTerminal returns the lines that a terminal of 50 columns shows after use has printed to it.
func onTerminal(t *testing.T, use func(p Printer, now *clock.Manual)) string {
	t.Setenv("TERM", "xterm")
	control, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0)
	testkit.NoError(t, err)
	defer control.Close()
	fd := int(control.Fd())
	testkit.NoError(t, unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0))
	testkit.NoError(t, unix.IoctlSetWinsize(fd, unix.TIOCSWINSZ, &unix.Winsize{Row: 24, Col: 50}))
	number, err := unix.IoctlGetInt(fd, unix.TIOCGPTN)
	testkit.NoError(t, err)
	terminal, err := os.OpenFile("/dev/pts/"+strconv.Itoa(number), os.O_RDWR|unix.O_NOCTTY, 0)
	testkit.NoError(t, err)

	p, now := New(terminal, terminal), clock.NewManual(0)
	p.Clock = now
	use(p, now)
	terminal.Close()
	written, _ := io.ReadAll(control) // a closed terminal ends with an error
	lines := strings.Split(string(written), "\r\n")
	for i, line := range lines {
		parts := strings.Split(line, eraseLine)
		lines[i] = parts[len(parts)-1]
	}
	return strings.Join(lines, "\n")
}

func TestBar(t *testing.T) {
	for name, c := range map[string]struct {
		then func(p Printer, advance func())
		want string
	}{
		"alone": {func(Printer, func()) {}, "[==        ] 2 of 8 keys, 2 keys/s, 3s left"},
		"lines": {
			func(p Printer, advance func()) {
				p.Say("result")
				advance()
				p.Warn("doubt")
				advance()
			},
			"result\nwarning: doubt\n[=======   ] 6 of 8 keys, 2 keys/s, 1s left",
		},
		"question": {
			func(p Printer, advance func()) {
				p.Ask("Sure? ")
				advance()
				p.Say("result")
				advance()
			},
			"result\nSure? ",
		},
		"too long": {
			func(p Printer, _ func()) { p.Progress(nil, strings.Repeat("x", 99), 0, 0) }, strings.Repeat("x", 49),
		},
		"end": {func(p Printer, _ func()) { p.Clear() }, ""},
	} {
		got := onTerminal(t, func(p Printer, now *clock.Manual) {
			m := p.Meter("", Keys, 8)
			advance := func() {
				now.Advance(time.Second)
				m.Add(2)
			}
			advance()
			c.then(p, advance)
		})
		if got != c.want {
			t.Errorf("%s: the terminal shows %q, want %q", name, got, c.want)
		}
	}
}
