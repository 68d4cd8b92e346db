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
	// evidence is a field of INFO. The events begin once it has reached enough on some server.
	evidence string
	enough   int
}

// features has a row for each set of alternatives.
var features = [][]feature{
	{loops("1"), loops("2"), loops("4")},
	{policy("allkeys-adaptive"), policy("volatile-adaptive"), policy("allkeys-lru"), {}, {}, {}},
	{{}, {}, container, {}, {}},
	{compression, {}},
	{tier, {}, {}},
	{aof("always"), aof("everysec"), {}, {}},
	{{name: "index"}, {}},
	{teams, {}},
	{{name: "TLS", settings: []string{"tls-cluster yes", "tls-replication yes"}}, {}},
	{{name: "users", settings: []string{"primaryuser " + operator.user, "primaryauth " + operator.password}}, {}},
}

var (
	container   = feature{name: "container", settings: []string{"value-compression auto", "appendonly yes"}}
	compression = feature{
		name: "compression", settings: []string{"value-compression yes", "value-compression-idle-seconds 0"},
		evidence: "sigrun_compressions", enough: 1,
	}
	tier = feature{
		name: "tier", settings: []string{"tier-dir tier", "tier-max-size 64mb", "tier-min-value-size 1"},
		evidence: "tier_reads", enough: 1,
	}
)

func loops(count string) feature {
	return feature{name: "loops=" + count, settings: []string{"io-threads " + count}}
}

func policy(name string) feature {
	return feature{name: name, settings: []string{"maxmemory-policy " + name}, evidence: "evicted_keys", enough: 1500}
}

func aof(sync string) feature {
	return feature{name: "AOF=" + sync, settings: []string{"appendonly yes", "appendfsync " + sync}}
}

var commonSettings = []string{
	"value-compression no",
	"repl-backlog-size 512kb", // the backlog counts towards maxmemory
	"busy-reply-threshold 600000",
	"shutdown-timeout 600",
	"tier-timeout 600000",
}

// ampleMemory is a value of maxmemory that no run reaches.
const ampleMemory = "1gb"

// usualMemory returns maxmemory for the time in which the applications run.
func (p *plan) usualMemory() string {
	if p.has("container") {
		return advisedMemory
	}
	if p.keepsAllKeys() && !p.has("tier") {
		return ampleMemory
	}
	if p.has("teams") {
		return "14mb"
	}
	return "8mb"
}

// commonKind returns the configuration that all servers share.
func (r *run) commonKind() harness.Kind {
	k := harness.Sigrun.With(commonSettings...).With("maxmemory " + r.maxMemory)
	for _, f := range r.features {
		k = k.With(f.settings...)
	}
	if r.has("teams") {
		k = k.With("database-maxmemory-policy " + r.teamPolicies())
	}
	if r.has("teams") && !r.has("container") { // the applications keep as much of the tier as they have without teams
		k = k.With("tier-max-size 88mb")
	}
	if r.has("users") {
		k = k.With("aclfile " + testkit.Quote(writeACLFile(r.t)))
		k.Login = []string{operator.user, operator.password}
	}
	if r.has("TLS") {
		files := harness.NewTLSFiles(r.t)
		r.tls = files.Authority.Client(&testkit.Cert{Name: "client"})
		k = k.With(files.Settings()...)
	}
	return k
}

// newKind returns the configuration of one more server.
func (r *run) newKind() harness.Kind {
	k := r.common
	if r.has("TLS") {
		k = k.With("tls-port " + harness.FreePort(r.t))
	}
	if r.has("container") {
		k = confine(r.t, k)
	}
	return k
}

// awaitEvidence waits until the load has put each feature to work.
func (r *run) awaitEvidence() {
	const maxWaits = 2000 // in which the clients write many times maxmemory
	for waits := 0; r.has("container") && !r.isFull.Load(); waits++ {
		if waits == maxWaits {
			r.t.Fatal("no server has refused a write or evicted a key, want a full one")
		}
		r.awaitProgress()
	}
	for _, f := range r.features {
		takesMinutes := f.evidence == "evicted_keys" && r.has("tier") && r.isSharded() // to fill so many tiers
		if f.evidence == "" || takesMinutes {
			continue
		}
		hasEnough := func(n *harness.Node) bool { return n.Number(f.evidence) >= f.enough }
		for waits := 0; !slices.ContainsFunc(r.nodes(), hasEnough); waits++ {
			if waits == maxWaits {
				r.t.Fatalf("%s is below %d on all servers, want more under %s", f.evidence, f.enough, f.name)
			}
			r.awaitProgress()
		}
	}
}
