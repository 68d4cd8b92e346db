package server

import (
	"strings"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/sys/vfs"
)

// TestAuditTakesCommandsWithoutArguments sends every command without its required arguments, while an audit file
// records the refusals.
func TestAuditTakesCommandsWithoutArguments(t *testing.T) {
	s := startOn(t, vfs.NewMem(), clock.Real, "audit-file", "/audit.log", "audit-events", "write")
	c := client(t, s)
	for _, spec := range s.table.Commands() {
		if !spec.ArityOK(1) && !c.Do(spec.Name).IsError() {
			t.Errorf("%s ran without arguments", spec.Name)
		}
	}
}

func TestMalformedConfigSetHidesValues(t *testing.T) {
	c := client(t, startOn(t, vfs.NewMem(), clock.Real))
	c.MustDo("CONFIG", "SET", "slowlog-log-slower-than", "0")
	c.Do("CONFIG", "SET", "requirepass", "open", "sesame")
	got := string(c.MustDo("SLOWLOG", "GET").Raw)
	if !strings.Contains(got, "requirepass") || strings.Contains(got, "sesame") {
		t.Errorf("the slow log has %q, want requirepass without its value", got)
	}
}
