package main

import (
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/internal/tools/shared/cmdline"
)

func TestHelp(t *testing.T) {
	type example struct {
		args   string
		status int
		want   string
	}
	examples := []example{
		{"help", 0, "sigrun help @settings"},
		{"help config get", 0, "syntax:  CONFIG GET"},
		{"help cluster nodes", 0, "syntax:  CLUSTER NODES"},
		{"help cluster up", 0, "--shards"},
		{"help RESTORE", 0, "syntax:  RESTORE"},
		{"help --maxmemory", 0, "setting: maxmemory"},
		{"help @sigrun", 0, "value-compression "},
		{"help @sentinel", 0, "SENTINEL FAILOVER"},
		{"help maxmemroy", 1, `Did you mean "maxmemory"?`},
		{"sever", 2, `Did you mean "server"?`},
		{"server --help", 0, "Default: 6379"},
		{"sentinel --help", 0, "sentinel monitor NAME"},
		{"server --prot 1", 1, "Did you mean '--port'?"},
	}
	for _, a := range commandTree(&cmdline.Env{}).Commands() {
		examples = append(examples, example{"help " + a.Name(), 0, "Usage: "})
	}
	sigrun := tool{testkit.SigrunBinary(t)}
	for _, e := range examples {
		got, complaint, status := sigrun.run(t, t.TempDir(), strings.Fields(e.args)...)
		if status != 0 {
			got = complaint
		}
		if status != e.status || !strings.Contains(got, e.want) {
			t.Errorf("%s: got status %d and %q, want %d and %q", e.args, status, got, e.status, e.want)
		}
	}
}
