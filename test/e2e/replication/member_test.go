package replication

import (
	"slices"
	"strings"
	"testing"

	"sigrun/test/harness"
)

const withAOF = "appendonly yes"

var (
	sigrun    = harness.Sigrun
	sigrunAOF = harness.Sigrun.With(withAOF)
	valkey    = harness.Valkey
)

func hasAOF(k harness.Kind) bool { return slices.Contains(k.Settings, withAOF) }

// describe names kinds for a subtest.
func describe(kinds ...harness.Kind) string {
	var names []string
	for _, k := range kinds {
		if hasAOF(k) {
			k.Name += "+AOF"
		}
		names = append(names, k.Name)
	}
	return strings.Join(names, " ")
}

// member is a server process, with a proxy for its replicas.
type member struct {
	*harness.Node
	proxy *harness.Proxy
}

func startMember(t *testing.T, k harness.Kind, settings ...string) *member {
	t.Helper()
	n := harness.StartMember(t, k, settings...)
	return &member{n, harness.NewProxy(t, n.Addr)}
}

// restartBehind runs the server again, as a replica that reaches primary through its proxy.
func (m *member) restartBehind(primary *member) {
	m.T().Helper()
	m.Restart(replicaOf(primary.proxy.Port))
}

// persist makes the data so far survive a kill.
func (m *member) persist() {
	m.T().Helper()
	m.AwaitSaves()
	if hasAOF(m.Kind) {
		m.AwaitField("aof_buffer_length", "0")
	} else {
		m.Do("SAVE")
	}
}
