//go:build unix

package sentinel

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// The test's own connections use the plain ports. On servers, they may do too little for a Sentinel.
// It is not parallel: a process that starts while the script is written would keep it busy.
func TestTLSUsersHostNamesAndScripts(t *testing.T) {
	dir, ca := t.TempDir(), testkit.NewAuthority(t, testkit.Cert{Name: "authority"})
	cert, key := ca.Issue(testkit.Cert{Name: "localhost"})
	calls := filepath.Join(dir, "calls")
	for name, content := range map[string][]byte{"ca": ca.PEM, "cert": cert, "key": key, "calls": nil, "script": []byte("#!/bin/sh\necho \"$@\" >>" + calls)} {
		testkit.NoError(t, os.WriteFile(filepath.Join(dir, name), content, 0o700))
	}
	secure := func(port int) string {
		return fmt.Sprintf("tls-port %d\ntls-replication yes\ntls-ca-cert-file %s/ca\ntls-cert-file %[2]s/cert\ntls-key-file %[2]s/key\n", port, dir)
	}
	const server = `replica-announce-ip localhost
		rename-command config settings
		user default on nopass +ping +info +psync +replconf +failover
		user watcher on >secret +subscribe +publish +failover +script|kill +ping +info +multi +slaveof +config +client +exec &__sentinel__:hello
		`
	first, second := testkit.FreePort(t), testkit.FreePort(t)
	old := here.startServer(t, Sigrun, secure(first)+server)
	here.startServer(t, Sigrun, secure(second)+server+fmt.Sprint("replicaof localhost ", first))
	await(t, "the first sync", func() bool { return old.shows("INFO replication", "state=online") })
	var sentinels [2]*Process
	for i := range sentinels {
		sentinels[i] = here.startSentinel(t, Sigrun, secure(testkit.FreePort(t))+fmt.Sprintf(`sentinel monitor main localhost %d 2
			user default on nopass +@all -sentinel|is-master-down-by-addr
			user peer on >between +@all &*
			sentinel sentinel-user peer
			sentinel sentinel-pass between
			sentinel resolve-hostnames yes
			sentinel announce-hostnames yes
			sentinel announce-ip localhost
			sentinel down-after-milliseconds main `+patient+`
			sentinel auth-user main watcher
			sentinel auth-pass main secret
			sentinel rename-command main config settings
			sentinel notification-script main %s/script
			sentinel client-reconfig-script main %[2]s/script`, first, dir))
	}
	await(t, "the other Sentinel", func() bool { return sentinels[0].flagged("SENTINELS main", "sentinel") == 1 })
	sentinels[1].expect(rareHellos, "OK")
	sentinels[0].lead("COORDINATED")
	for _, call := range []string{"main leader start", "main observer start", "+switch-master main"} {
		call += fmt.Sprintf(" localhost %d localhost %d\n", first, second)
		await(t, call, func() bool { return strings.Contains(readFile(t, calls), call) })
	}
	await(t, "the new role in the file", func() bool {
		return strings.Contains(readFile(t, old.file), fmt.Sprint("replicaof localhost ", second))
	})
	for _, s := range sentinels {
		s.Stop() // and its scripts, which would write to dir while it is removed
	}
}
