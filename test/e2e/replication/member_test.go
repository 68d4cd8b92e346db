package fleets

import (
	"os"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// count returns all in the long form of the tests, and sample otherwise.
func count(sample, all int) int {
	if os.Getenv("SIGRUN_FAULTS") == "all" {
		return all
	}
	return sample
}

// kind is a make of server.
type kind string

const (
	sigrun    kind = "sigrun"
	sigrunAOF kind = "sigrun+aof"
	valkey    kind = "valkey"
	redis70   kind = "redis7.0"
	redis82   kind = "redis8.2"
)

// member is a server process, with a proxy for its replicas.
type member struct {
	*Node
	kind    kind
	process *testkit.Server
	proxy   *Proxy
	args    []string
}

// start runs a server with more config lines than Settings.
func start(t *testing.T, k kind, settings ...string) *member {
	t.Helper()
	m := &member{kind: k}
	for _, line := range slices.Concat(Settings, settings) {
		m.args = append(m.args, strings.Fields("--"+line)...)
	}
	switch k {
	case sigrunAOF:
		m.args = append(m.args, "--appendonly", "yes")
		fallthrough
	case sigrun:
		m.process = testkit.StartSigrun(t, m.args...)
	case valkey:
		m.process = testkit.StartPeer(t, m.args...)
	default:
		m.process = testkit.StartRedis(t, strings.TrimPrefix(string(k), "redis"), m.args...)
	}
	m.Node = NewNode(t, m.process.Port)
	m.proxy = NewProxy(t, m.Port)
	m.Connect()
	return m
}

// restart runs the server again, as a replica of primary unless that is nil.
func (m *member) restart(primary *member) {
	m.t.Helper()
	args := m.args
	if primary != nil {
		args = slices.Concat(args, []string{"--replicaof", Host, primary.proxy.Port})
	}
	m.process.Restart(args...)
	m.Connect()
}

// persist makes the data so far survive a kill.
func (m *member) persist() {
	m.t.Helper()
	m.AwaitFiles()
	if m.kind == sigrunAOF {
		m.Await("aof_buffer_length", "0")
	} else {
		m.Do("SAVE")
	}
}
