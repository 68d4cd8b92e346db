package server_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// TestAudit checks that the audit file records actions and refusals with their users, but no secrets.
func TestAudit(t *testing.T) {
	path := filepath.Join(t.TempDir(), "audit.log")
	s := testkit.StartSigrun(t, "--audit-file", path, "--requirepass", "open-sesame", "--enable-protected-configs",
		"yes")
	c := s.Dial(t)
	c.Do("GET", "locked")
	c.Do("AUTH", "wrong-guess")
	c.MustDo("AUTH", "open-sesame")
	c.MustDo("SET", "k", "private-value")
	c.MustDo("CONFIG", "SET", "requirepass", "other-secret")
	c.MustDo("CONFIG", "SET", "maxmemory", "1gb")
	c.MustDo("CONFIG", "SET", "audit-events", "write read")
	c.MustDo("SET", "k2", "private-value")
	c.MustDo("CONFIG", "SET", "audit-file", "")
	c.MustDo("SET", "k3", "private-value")
	read := func() string {
		b, err := os.ReadFile(path)
		testkit.NoError(t, err)
		return string(b)
	}
	testkit.Eventually(t, "the events to be written", func() bool {
		return strings.Count(read(), "settings changed") == 2
	})
	text := read()
	for _, secret := range []string{"wrong-guess", "open-sesame", "other-secret", "private-value", "k3"} {
		if strings.Contains(text, secret) {
			t.Errorf("the audit file reveals %q", secret)
		}
	}
	var got []string
	for line := range strings.SplitSeq(strings.TrimSpace(text), "\n") {
		var m struct {
			Event, Result, User, Cmd string
			Keys, Args               []string
		}
		testkit.NoError(t, json.Unmarshal([]byte(line), &m))
		if m.Cmd == "ping" { // sent by the test harness while it waits for the server
			continue
		}
		got = append(got,
			strings.Join([]string{m.Event, m.Result, m.Cmd, strings.Join(append(m.Keys, m.Args...), " ")}, "/"))
	}
	want := []string{
		"denied/NOAUTH/get/locked", "auth/WRONGPASS/auth/", "auth/ok/auth/",
		"admin/ok/config|set/SET requirepass (redacted)", "admin/ok/config|set/SET maxmemory 1gb",
		"admin/ok/audit settings changed/", "write/ok/set/k2", "admin/ok/audit settings changed/",
	}
	if strings.Join(got, "\n") != strings.Join(want, "\n") {
		t.Errorf("events:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// TestRefusalsAreLimited: a client without rights can't fill the audit file, not even by
// connecting again and again. What is left out is counted.
func TestRefusalsAreLimited(t *testing.T) {
	const attempts = 300
	path := filepath.Join(t.TempDir(), "audit.log")
	s := testkit.StartSigrun(t, "--audit-file", path, "--requirepass", "secret")
	for range attempts {
		c := s.Dial(t)
		c.Pipeline([]string{"AUTH", "guess"}, []string{"GET", "k"}, []string{"GET", "k"}, []string{"CONFIG", "SET"})
		c.Close()
	}
	admin := s.Dial(t)
	admin.MustDo("AUTH", "secret")
	if admin.Info("sigrun_audit_suppressed") == "0" {
		t.Error("sigrun_audit_suppressed = 0, want more")
	}
	s.Stop()
	text, err := os.ReadFile(path)
	testkit.NoError(t, err)
	lines, events := 0, map[string]int{}
	for line := range strings.Lines(string(text)) {
		var m struct {
			Event, Result, Kind string
			Lines               int
		}
		testkit.NoError(t, json.Unmarshal([]byte(line), &m))
		lines++
		if m.Event == "suppressed" {
			events[m.Kind] += m.Lines
		} else if m.Result != "ok" {
			events[m.Event]++
		}
	}
	allCounted := events["auth"] == attempts && events["denied"] >= 3*attempts
	if !allCounted || lines > 2*attempts || !strings.Contains(string(text), `"event":"auth","result":"ok"`) {
		t.Errorf("got %d lines for %v, want at most %d with all events and the successful AUTH",
			lines, events, 2*attempts)
	}
}

func TestClientsCannotFloodTheLog(t *testing.T) {
	const attempts = 250
	s := testkit.StartSigrun(t)
	c := s.Dial(t)
	for range attempts {
		c.Do("PSYNC", "?", "x")
	}
	suppressed := c.Info("sigrun_log_suppressed")
	s.Stop()
	if log := s.Log(); strings.Count(log, "wrong offset") >= attempts || !strings.Contains(log, "Suppressed ") {
		t.Errorf("%s lines suppressed, want repeats dropped and summarized; log: %s", suppressed, s.LogTail())
	}
}
