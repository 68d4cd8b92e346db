package server

import (
	"os"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// TestTitle checks that the process title can be set, even to a text longer than the original arguments, without
// corrupting the settings that were read from them.
func TestTitle(t *testing.T) {
	s := testkit.StartSigrun(t, "--set-proc-title", "yes")
	c := s.Dial(t)
	settings := func() string { return string(c.MustDo("CONFIG", "GET", "*").Raw) }
	pid := c.Info("process_id")
	port := c.MustDo("CONFIG", "GET", "port").Elems[1].Text
	shown := func() string {
		b, err := os.ReadFile("/proc/" + pid + "/cmdline")
		testkit.NoError(t, err)
		return strings.TrimRight(string(b), "\x00")
	}
	if got := shown(); !strings.Contains(got, ":"+port) || strings.ContainsRune(got, 0) {
		t.Errorf("the title is %q, want the port %s and no NUL", got, port)
	}
	long := strings.Repeat("x", 1000)
	for _, template := range []string{"T {port} {tls-port} {server-mode}", "T " + long, "short"} {
		c.MustDo("CONFIG", "SET", "proc-title-template", template)
		before := settings()
		want := strings.NewReplacer("{port}", port, "{tls-port}", strconv.Itoa(0), " {server-mode}",
			"").Replace(template)
		if got := shown(); got != want && (len(want) < len(long) || !strings.HasPrefix(want, got)) {
			t.Errorf("the title is %q, want %q", got, want)
		}
		if settings() != before {
			t.Error("settings have changed with the title")
		}
	}
}
