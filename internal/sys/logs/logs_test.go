package logs_test

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"strconv"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"sigrun/internal/base/clock"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
)

// noon is 23 November 2026, 12:00:00.007 UTC, in microseconds.
var noon = clock.UnixMicro(time.Date(2026, 11, 23, 12, 0, 0, 7e6, time.UTC).UnixMicro())

func newLogger(t *testing.T) (*logs.Logger, *strings.Builder) {
	t.Helper()
	local := time.Local
	time.Local = time.FixedZone("test", 3600)
	t.Cleanup(func() { time.Local = local })
	out := &strings.Builder{}
	return logs.New(logs.Options{PID: 4711, Clock: clock.NewManual(noon), Stdout: out}), out
}

func TestForms(t *testing.T) {
	for _, c := range []struct {
		form  logs.Form
		stamp logs.Stamp
		want  string
	}{
		{logs.Legacy, logs.LegacyStamp, "4711:M 23 Nov 2026 13:00:00.007 # say \"it\"\n\t\t\\u0001é\n"},
		{logs.Legacy, logs.ISO8601, "4711:M 2026-11-23T13:00:00.007+01:00 # say \"it\"\n\t\t\\u0001é\n"},
		{logs.Legacy, logs.Milliseconds, "4711:M 1795435200007 # say \"it\"\n\t\t\\u0001é\n"},
		{
			logs.Logfmt, logs.LegacyStamp,
			`pid=4711 role=primary timestamp="23 Nov 2026 13:00:00.007" level=warning message="say 'it' ` +
				`\t\u0001é"` + "\n",
		},
		{
			logs.JSON, logs.LegacyStamp,
			`{"pid":4711,"role":"primary","timestamp":"23 Nov 2026 13:00:00.007","level":"warning","message":"say ` +
				`\"it\"\n\t\u0001é"}` + "\n",
		},
	} {
		l, out := newLogger(t)
		l.SetForm(c.form, c.stamp)
		l.Logf(logs.Warning, "say %q\n\t\x01é", "it")
		if out.String() != c.want {
			t.Errorf("form %d, time %d:\n%q, want\n%q", c.form, c.stamp, out, c.want)
		}
	}
}

// Names of keys, clients and indexes appear in messages.
func TestMessageCannotForgeALine(t *testing.T) {
	for form, want := range map[logs.Form]string{
		logs.Legacy: "* a\n\t1:M forged\\r\\u001b[2K\\\n",
		logs.Logfmt: `message="a 1:M forged \u001b[2K\\"` + "\n",
	} {
		l, out := newLogger(t)
		l.SetForm(form, logs.LegacyStamp)
		l.Logf(logs.Notice, "%s", "a\n1:M forged\r\x1b[2K\\")
		if !strings.HasSuffix(out.String(), want) {
			t.Errorf("got %q, want it to end with %q", out, want)
		}
	}
}

// Every line in the JSON format parses, whatever its message.
func TestJSONIsJSON(t *testing.T) {
	l, out := newLogger(t)
	l.SetForm(logs.JSON, logs.ISO8601)
	for _, message := range []string{
		"", "a\"b\\c", "\x00\x1f\x7f\x80\xff", "\xc3", "\u00e9\U0001f600\u2028", "line\r\nline\n",
		strings.Repeat("\u00e9", 512),
	} {
		out.Reset()
		l.Logf(logs.Notice, "%s", message)
		if !utf8.ValidString(out.String()) || strings.Count(out.String(), "\n") != 1 {
			t.Errorf("%q is logged as %q, want one line of valid UTF-8", message, out)
		}
		var line map[string]any
		if err := json.Unmarshal([]byte(out.String()), &line); err != nil || len(line) != 5 {
			t.Errorf("%q is logged as %s (%v), want a JSON object with 5 fields", message, out, err)
		}
		if utf8.ValidString(message) && len(message) < 1000 && line["message"] != message {
			t.Errorf("message = %q, want %q", line["message"], message)
		}
	}
}

func TestLevels(t *testing.T) {
	want := []string{".-*#", "-*#", "*#", "#", ""}
	for n, marks := range want {
		l, out := newLogger(t)
		l.SetLevel(logs.Level(n))
		for _, level := range []logs.Level{logs.Debug, logs.Verbose, logs.Notice, logs.Warning} {
			l.Logf(level, "%%")
		}
		got := ""
		for line := range strings.Lines(out.String()) {
			got += strings.Fields(line)[5]
		}
		if got != marks {
			t.Errorf("loglevel %d writes %q, want %q", n, got, marks)
		}
	}
}

func TestLongMessagesAreCut(t *testing.T) {
	l, out := newLogger(t)
	l.SetForm(logs.JSON, logs.LegacyStamp)
	l.Logf(logs.Notice, "%s", strings.Repeat("\x00", 5000))
	var line struct{ Message string }
	if err := json.Unmarshal([]byte(out.String()), &line); err != nil || len(line.Message) != 1023 {
		t.Errorf("%d bytes of the message are left, want 1023 (%v)", len(line.Message), err)
	}
}

// TestFileMayMove writes, moves the file as a log rotation does, and writes on.
func TestFileMayMove(t *testing.T) {
	fsys := vfs.NewMem()
	l := logs.New(logs.Options{PID: 1, Clock: clock.NewManual(noon), FS: fsys, File: "/log"})
	l.Logf(logs.Notice, "one")
	l.Logf(logs.Notice, "two")
	if err := fsys.Rename("/log", "/log.1"); err != nil {
		t.Fatal(err)
	}
	l.Logf(logs.Notice, "three")
	for name, lines := range map[string]int{"/log.1": 2, "/log": 1} {
		b, err := vfs.ReadFile(fsys, name)
		if err != nil || strings.Count(string(b), "\n") != lines {
			t.Errorf("%s holds %q, want %d lines (%v)", name, b, lines, err)
		}
	}
}

func TestUnwritableFileIsNoFailure(t *testing.T) {
	fsys := vfs.NewFaulty(vfs.NewMem(), func(vfs.Op) vfs.Fault { return vfs.Fault{Err: fs.ErrPermission} })
	l := logs.New(logs.Options{Clock: clock.NewManual(noon), FS: fsys, File: "/log"})
	l.Logf(logs.Notice, "lost")
}

func TestSyslogGetsTheMessageAlone(t *testing.T) {
	var got string
	l := logs.New(logs.Options{Clock: clock.NewManual(noon), Syslog: func(l logs.Level, m string) {
		got += fmt.Sprint(l, m)
	}})
	l.Logf(logs.Warning, "a %d", 1)
	l.Logf(logs.Debug, "b")
	l.Flush(time.Minute)
	if got != "3a 1" {
		t.Errorf("syslog got %q, want %q", got, "3a 1")
	}
}

func TestNilLoggerIsSilent(t *testing.T) {
	var l *logs.Logger
	l.Logf(logs.Warning, "nobody hears")
	l.Raw("nothing")
}

// TestStalledReader: logging goes on, and every line is either delivered or counted.
func TestStalledReader(t *testing.T) {
	r, w := io.Pipe()
	defer r.Close()
	l := logs.New(logs.Options{Clock: clock.Real, Stdout: w, MayBlock: true})
	const lines = 2000
	for i := range lines {
		l.Logf(logs.Notice, "%900d", i)
	}
	in, delivered := bufio.NewScanner(r), 0
	for in.Scan() && strings.HasSuffix(in.Text(), " "+strconv.Itoa(delivered)) {
		delivered++
	}
	if want := fmt.Sprintf("Dropped %d log lines", lines-delivered); !strings.Contains(in.Text(), want) {
		t.Errorf("got %q, want %q", in.Text(), want)
	}
	l.Logf(logs.Notice, "again")
	if !in.Scan() || !strings.HasSuffix(in.Text(), "again") {
		t.Errorf("next line = %q, want the suffix again", in.Text())
	}
}
