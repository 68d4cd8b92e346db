package main

import (
	"strings"
	"testing"
)

func TestContainerCommand(t *testing.T) {
	for _, c := range []struct{ variable, args, want string }{
		{"", "", "sigrun server --protected-mode no"},
		{"", "--version", "sigrun server --version"},
		{"", "--port 1 -", "sigrun server --port 1 -"},
		{"", "/etc/valkey.conf --port 1", "sigrun server /etc/valkey.conf --port 1"},
		{"", "redis-server --protected-mode yes", "redis-server --protected-mode no --protected-mode yes"},
		{"SIGRUN_PROTECTED_MODE=yes", "sigrun server", "sigrun server"},
		{"VALKEY_EXTRA_FLAGS=--save 60 1", "valkey-server a.conf", "valkey-server a.conf --save 60 1"},
		{"REDIS_ARGS=--port 1", "", "sigrun server --protected-mode no --port 1"},
		{"VALKEY_EXTRA_FLAGS=--save 60 1", "valkey-cli ping", "valkey-cli ping"},
	} {
		name, value, _ := strings.Cut(c.variable, "=")
		getenv := func(wanted string) string { return map[string]string{name: value}[wanted] }
		if got := strings.Join(containerCommand(strings.Fields(c.args), getenv), " "); got != c.want {
			t.Errorf("%s %q runs %q, want %q", c.variable, c.args, got, c.want)
		}
	}
}
