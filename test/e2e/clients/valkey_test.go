//go:build clients

package clients

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// forValkey is a program in valkey/.
func forValkey(words ...string) program {
	p := python(words...)
	p.manifest = "valkey/requirements.txt"
	p.env = append(p.env, "PYTHONPATH=DIR:SRC:SRC/../python", "HOME=DIR", "MEM0_TELEMETRY=False",
		"HAYSTACK_TELEMETRY_ENABLED=False")
	return p
}

// redisson has its own folder, so that its Netty does not replace that of Lettuce.
func redisson(file string) program {
	p := java(file)
	p.manifest = "redisson/pom.xml"
	return p
}

const (
	storeChecks = "ingest filter nearest delete"
	glideChecks = storeChecks + " info aggregate fusion profile json"
)

// valkeyPrograms by the mode of the server, and by name.
var valkeyPrograms = map[string]map[string]application{
	"standalone": {
		"GLIDE RESP2": {forValkey("use_glide.py", "RESP2"), glideChecks + " cursor"},
		"GLIDE RESP3": {forValkey("use_glide.py", "RESP3"), glideChecks + " cursor"},
		"valkey-py":   {forValkey("use_valkey_py.py"), storeChecks + " info aggregate json"},
		"Haystack":    {forValkey("use_haystack.py"), storeChecks},
		"mem0 valkey": {forValkey("use_mem0.py", "valkey"), storeChecks},
		"LangGraph":   {forValkey("use_langgraph.py"), "ingest nearest"},
		"mem0 redis":  {forValkey("use_mem0.py", "redis"), storeChecks},
		"Redisson":    {redisson("RedissonIndexes.java"), "ingest delete"},
	},
	"cluster": {
		"GLIDE RESP2": {forValkey("use_glide.py", "RESP2"), glideChecks + " cursor"},
		"GLIDE RESP3": {forValkey("use_glide.py", "RESP3"), glideChecks + " cursor"},
		"Haystack":    {forValkey("use_haystack.py"), storeChecks},
		"mem0 valkey": {forValkey("use_mem0.py", "valkey"), storeChecks},
	},
}

// TestValkeyModules runs programs that were written for valkey-search and valkey-json. No peer has those modules.
func TestValkeyModules(t *testing.T) {
	for _, mode := range slices.Sorted(maps.Keys(valkeyPrograms)) {
		for _, name := range slices.Sorted(maps.Keys(valkeyPrograms[mode])) {
			t.Run(mode+"/"+name, func(t *testing.T) {
				a := valkeyPrograms[mode][name]
				judge(t, strings.Fields(a.checks), a.run(t, nil, mode, startInMode(t, mode)))
			})
		}
	}
}

// startInMode returns the port of a new server.
func startInMode(t *testing.T, mode string) string {
	if mode == "cluster" {
		return harness.StartCluster(t, 3, harness.Sigrun, harness.Sigrun, harness.Sigrun).Nodes[0].Port
	}
	return strconv.Itoa(testkit.StartSigrun(t).Port)
}
