package swarm

import (
	"slices"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// feature is a part of the servers' configuration. The zero value stands for leaving a feature out.
type feature struct {
	name     string
	settings []string
	// evidence is a field of INFO. The events begin once it is positive on some server.
	evidence string
}

// features has a row for each set of alternatives.
var features = [][]feature{
	{loops("1"), loops("2"), loops("4")},
	{policy("allkeys-adaptive"), policy("volatile-adaptive"), policy("allkeys-lru"), {}, {}, {}},
	{{"compression", []string{"value-compression yes"}, "sigrun_compressions"}, {}},
	{{"tier", []string{"tier-dir tier", "tier-max-size 64mb", "tier-min-value-size 1"}, "tier_reads"}, {}, {}},
	{aof("always"), aof("everysec"), {}, {}},
	{{name: "index"}, {}},
	{{name: "TLS", settings: []string{"tls-cluster yes", "tls-replication yes"}}, {}},
	{{name: "users", settings: []string{"primaryuser " + operator.user, "primaryauth " + operator.password}}, {}},
}

func loops(count string) feature {
	return feature{name: "loops=" + count, settings: []string{"io-threads " + count}}
}

func policy(name string) feature {
	return feature{name, []string{"maxmemory-policy " + name}, "evicted_keys"}
}

func aof(sync string) feature {
	return feature{name: "AOF=" + sync, settings: []string{"appendonly yes", "appendfsync " + sync}}
}

var commonSettings = []string{
	"value-compression no",
	"repl-backlog-size 512kb", // it counts towards maxmemory
	"busy-reply-threshold 600000",
	"shutdown-timeout 600",
	"tier-timeout 600000",
}

// ampleMemory is a value of maxmemory that no run reaches.
const ampleMemory = "1gb"

// usualMemory returns maxmemory for the time in which the applications run.
func (p *plan) usualMemory() string {
	if p.keepsAllKeys() && !p.has("tier") {
		return ampleMemory
	}
	return "8mb"
}

// kinds returns the configuration of each server.
func (r *run) kinds() []harness.Kind {
	k := harness.Sigrun.With(commonSettings...).With("maxmemory " + r.maxMemory)
	for _, f := range r.features {
		k = k.With(f.settings...)
	}
	if r.has("users") {
		k = k.With("aclfile " + testkit.Quote(writeACLFile(r.t)))
		k.Login = []string{operator.user, operator.password}
	}
	kinds := slices.Repeat([]harness.Kind{k}, r.setup.shards*r.setup.copies)
	if r.has("TLS") {
		files := harness.NewTLSFiles(r.t)
		r.tls = files.Authority.Client(&testkit.Cert{Name: "client"})
		for i := range kinds {
			kinds[i] = k.With(files.Settings()...).With("tls-port " + harness.FreePort(r.t))
		}
	}
	return kinds
}

// awaitEvidence waits until the load has put each feature to work.
func (r *run) awaitEvidence() {
	const maxWaits = 2000 // in which the clients write many times maxmemory
	for _, f := range r.features {
		if f.evidence == "" {
			continue
		}
		isPositive := func(n *harness.Node) bool { return n.Number(f.evidence) > 0 }
		for waits := 0; !slices.ContainsFunc(r.nodes(), isPositive); waits++ {
			if waits == maxWaits {
				r.t.Fatalf("%s is 0 on all servers, want it positive under %s", f.evidence, f.name)
			}
			r.awaitProgress()
		}
	}
}
