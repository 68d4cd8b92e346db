package main

import (
	"strings"
	"testing"
)

func TestContainerCommand(t *testing.T) {
	for _, c := range []struct{ variable, args, want string }{
		{"", "", "sigrun server --protected-mode private"},
		{"", "--version", "sigrun server --version"},
		{"", "--port 1 -", "sigrun server --port 1 -"},
		{"", "/etc/valkey.conf --port 1", "sigrun server /etc/valkey.conf --port 1"},
		{"", "redis-server --protected-mode yes", "redis-server --protected-mode private --protected-mode yes"},
		{"SIGRUN_PROTECTED_MODE=yes", "sigrun server", "sigrun server"},
		{"VALKEY_EXTRA_FLAGS=--save 60 1", "valkey-server a.conf", "valkey-server a.conf --save 60 1"},
		{"REDIS_ARGS=--port 1", "", "sigrun server --protected-mode private --port 1"},
		{"VALKEY_EXTRA_FLAGS=--save 60 1", "valkey-cli ping", "valkey-cli ping"},
	} {
		name, value, _ := strings.Cut(c.variable, "=")
		getenv := func(wanted string) string { return map[string]string{name: value}[wanted] }
		if got := strings.Join(containerCommand(strings.Fields(c.args), getenv), " "); got != c.want {
			t.Errorf("%s %q runs %q, want %q", c.variable, c.args, got, c.want)
		}
	}
}

func TestContainerVariables(t *testing.T) {
	for _, c := range []struct{ variables, args, want string }{
		{"REDIS_PASSWORD=pw", "", "SIGRUN_REQUIREPASS=pw"},
		{"REDIS_PASSWORD=pw VALKEY_PASSWORD=pw", "redis-server a.conf", "SIGRUN_REQUIREPASS=pw"},
		{"REDIS_PASSWORD=pw", "sh -c redis-server", "SIGRUN_REQUIREPASS=pw"},
		{"REDIS_PASSWORD=pw", "sh /start-sentinel.sh", ""},
		{"VALKEY_PASSWORD_FILE=/run/pw", "", "SIGRUN_REQUIREPASS_FILE=/run/pw"},
		{"REDIS_PASSWORD=pw SIGRUN_REQUIREPASS=pw", "", ""},
		{"REDIS_PASSWORD= ALLOW_EMPTY_PASSWORD=yes", "", ""},
		{"REDIS_PASSWORD=pw", "redis-server a.conf --sentinel", ""},
		{"REDIS_PASSWORD= REDIS_TLS_ENABLED=yes", "valkey-cli ping", ""},
		{"REDIS_PORT=tcp://10.0.0.1:6379 REDIS_MASTER_SERVICE_HOST=10.0.0.1 REDIS_REPLICATION_MODE=master", "", ""},

		{"REDIS_PASSWORD=", "", "REDIS_PASSWORD is empty. Give it a value, or remove it"},
		{"REDIS_PASSWORD=a SIGRUN_REQUIREPASS=b", "",
			"SIGRUN_REQUIREPASS and REDIS_PASSWORD differ. Remove one of the two"},
		{"VALKEY_AOF_ENABLED=yes", "",
			"VALKEY_AOF_ENABLED has no effect in this image. Remove it, and use SIGRUN_APPENDONLY"},
	} {
		values := map[string]string{}
		for variable := range strings.FieldsSeq(c.variables) {
			name, value, _ := strings.Cut(variable, "=")
			values[name] = value
		}
		env := environment(func(name string) (string, bool) {
			value, isSet := values[name]
			return value, isSet
		})
		added, err := containerVariables(containerCommand(strings.Fields(c.args), env.get), env)
		got := strings.Join(added, " ")
		if err != nil {
			got = err.Error()
		}
		if got != c.want {
			t.Errorf("%s %q: got %q, want %q", c.variables, c.args, got, c.want)
		}
	}
}
