//go:build unix

package sentinel

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// The test's own connections use the plain ports. On servers, they may do too little for a Sentinel.
// It is not parallel: a process that starts while the script is written would keep it busy.
func TestTLSUsersHostNamesAndScripts(t *testing.T) {
	dir := t.TempDir()
	calls, script := filepath.Join(dir, "calls"), filepath.Join(dir, "script")
	testkit.NoError(t, os.WriteFile(calls, nil, 0o600))
	testkit.NoError(t, os.WriteFile(script, []byte("#!/bin/sh\necho \"$@\" >>"+calls), 0o700))
	tlsFiles := strings.Join(harness.NewTLSFiles(t).Settings(), "\n")
	secure := func(port int) string { return fmt.Sprintf("tls-port %d\ntls-replication yes\n%s\n", port, tlsFiles) }

	const server = `replica-announce-ip localhost
		rename-command config settings
		user default on nopass +ping +info +psync +replconf +failover
		user watcher on >secret +subscribe +publish +failover +script|kill +ping +info +multi +slaveof +config +client +exec &__sentinel__:hello
		`
	first, second := testkit.FreePort(t), testkit.FreePort(t)
	old := harness.StartMonitored(t, sigrun, secure(first)+server)
	harness.StartMonitored(t, sigrun, secure(second)+server+fmt.Sprint("replicaof localhost ", first))
	old.AwaitReplicas(1)
	var sentinels [2]harness.Sentinel
	for i := range sentinels {
		config := fmt.Sprintf(`sentinel monitor main localhost %d 2
			user default on nopass +@all -sentinel|is-master-down-by-addr
			user peer on >between +@all &*
			sentinel sentinel-user peer
			sentinel sentinel-pass between
			sentinel resolve-hostnames yes
			sentinel announce-hostnames yes
			sentinel announce-ip localhost
			sentinel down-after-milliseconds main 600000
			sentinel auth-user main watcher
			sentinel auth-pass main secret
			sentinel rename-command main config settings
			sentinel notification-script main %s
			sentinel client-reconfig-script main %[2]s`, first, script)
		sentinels[i] = harness.StartSentinel(t, sigrun, secure(testkit.FreePort(t))+config)
	}
	harness.Await(t, "the other Sentinel", func() bool { return sentinels[0].CountHealthy("sentinel") == 1 })
	expect(sentinels[1], rareHellos, "OK")
	sentinels[0].FailOver("COORDINATED")
	for _, call := range []string{"main leader start", "main observer start", "+switch-master main"} {
		call += fmt.Sprintf(" localhost %d localhost %d\n", first, second)
		harness.Await(t, call, func() bool { return strings.Contains(readFile(t, calls), call) })
	}
	harness.Await(t, "the new role in the file", func() bool {
		return strings.Contains(readFile(t, old.ConfigFile), fmt.Sprint("replicaof localhost ", second))
	})
	for _, s := range sentinels {
		s.Process.Stop() // and its scripts, which would write to dir while it is removed
	}
}
