package main

import (
	"os"
	"testing"

	"sigrun/internal/testkit"
)

func TestMigrateStatuses(t *testing.T) {
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	t.Setenv("SIGRUN_TARGET_PASSWORD", "secret")
	sigrun := tool{testkit.SigrunBinary(t)}
	from, to := testkit.StartSigrun(t), testkit.StartSigrun(t, "--requirepass", "secret")
	from.Do("SET", "k", "v")
	urls := from.Addr + " redis://" + to.Addr
	move := "migrate --scan --accept restart " + urls // the source has no config file

	sigrun.expect(t, "", "migrate verify --json "+urls, 1, `"reason":"missing on the target"`)
	sigrun.expect(t, "", move, 3, "Cut over now?") // nobody answers
	sigrun.expect(t, "", move+" --yes", 2, "Pass --replace")
	sigrun.expect(t, "", move+" --yes --replace --drain 0", 0, to.Addr+" is the primary")
	sigrun.expect(t, "", "migrate verify "+urls, 0, "No differences")
}

func TestMigrateChecksAConfigFile(t *testing.T) {
	sigrun := tool{testkit.SigrunBinary(t)}
	t.Chdir(t.TempDir())
	const withRole = "user ada on nopass role=reader\nrole reader ~* +get\n"
	for name, text := range map[string]string{
		"roles.conf": withRole, "acl.conf": "aclfile users.acl", "users.acl": "# as in Redis 8.8\n" + withRole,
		"comment.conf": "maxmemory 1gb # enough", "norole.conf": "user ada role=missing",
		"sentinel.conf": "sentinel monitor prod 127.0.0.1 6379 2",
	} {
		testkit.NoError(t, os.WriteFile(name, []byte(text), 0o600))
	}
	sigrun.expect(t, "", "migrate --check roles.conf", 0, "no errors")
	sigrun.expect(t, "", "migrate --check acl.conf", 0, "no errors")
	sigrun.expect(t, "", "migrate --check comment.conf", 1, "does not start a comment")
	sigrun.expect(t, "", "migrate --check norole.conf", 1, "role does not exist")
	sigrun.expect(t, "", "migrate --check sentinel.conf", 1, "check-config FILE --sentinel")
	sigrun.expect(t, "", "check-config sentinel.conf --sentinel", 0, "no errors")
}
