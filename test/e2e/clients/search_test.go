//go:build clients

package clients

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// searching is a program in search/. It gets its embeddings from the model of the example.
func searching(words ...string) program {
	p := python(words...)
	p.manifest = "search/requirements.txt"
	p.fetch = append(p.fetch, "--ignore-requires-python") // langchain-redis names 3.13 as its last version
	p.env = append(p.env, "PYTHONPATH=DIR:SRC:SRC/../python:SRC/../../../../examples/agent-memory")
	return p
}

// searchers by name, with what each checks besides ingest, filter, nearest and restart.
var searchers = map[string]application{
	"redis-py":     {searching("use_redis_py.py"), "hybrid fusion aggregate"},
	"RedisVL hash": {searching("use_redisvl.py", "hash"), "hybrid fusion cache history router delete"},
	"RedisVL JSON": {searching("use_redisvl.py", "json"), "hybrid fusion cache history router delete"},
	"LangChain":    {searching("use_langchain.py"), "hybrid cache history delete"},
	"LangGraph":    {searching("use_langgraph.py"), "hybrid lookup checkpoints delete"},
	"redis-om":     {searching("use_redis_om.py"), "hybrid delete"},
	"example":      {searching("use_example.py"), "delete"},
}

// TestSearch runs the libraries for JSON and search against the peer with modules, and against ours.
func TestSearch(t *testing.T) {
	// The peer has no FT.HYBRID. It also misses "a\.b", with which LangGraph looks up a nested namespace.
	forPeer := strings.NewReplacer("fusion", "", "lookup", "")
	for _, name := range slices.Sorted(maps.Keys(searchers)) {
		a := searchers[name]
		t.Run("peer/"+name, func(t *testing.T) {
			search(t, testkit.StartModulePeer, a.program, forPeer.Replace(a.checks))
		})
		t.Run("sigrun/"+name, func(t *testing.T) { search(t, testkit.StartSigrun, a.program, a.checks) })
	}
}

func search(t *testing.T, start func(testing.TB, ...string) *testkit.Server, p program, checks string) {
	s := start(t, "--requirepass", password, "--appendonly", "yes")
	said := p.run(t, func(fault string) { faults[fault](t, s) }, fmt.Sprintf("redis://:%s@%s", password, s.Addr))
	judge(t, strings.Fields("ingest filter nearest restart "+checks), said)
}
