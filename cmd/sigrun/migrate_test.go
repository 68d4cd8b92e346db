package main

import (
	"crypto/tls"
	"crypto/x509"
	"os"
	"reflect"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/internal/tools/shared/dataset"
)

func TestMigrateStatuses(t *testing.T) {
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	t.Setenv("SIGRUN_TARGET_PASSWORD", "secret")
	sigrun := tool{testkit.SigrunBinary(t)}
	from, to := testkit.StartSigrun(t), testkit.StartSigrun(t, "--requirepass", "secret")
	from.Do("SET", "k", "v")
	urls := from.Addr + " redis://" + to.Addr

	sigrun.expect(t, "", "migrate verify --json "+urls, exitDifferent, `"reason":"missing on the target"`)
	sigrun.expect(t, "", "migrate "+urls+" --scan", exitUndecided, "Cut over now?") // nobody answers
	sigrun.expect(t, "", "migrate --scan --yes "+urls, exitTrouble, "Pass --replace")
	sigrun.expect(t, "", "migrate --scan --yes --replace --drain 0 "+urls, 0, to.Addr+" is the primary")
	sigrun.expect(t, "", "migrate verify "+urls, 0, "No differences")
}

func TestMigrateCertificates(t *testing.T) {
	authority := testkit.NewAuthority(t, testkit.Cert{Name: "ca"})
	cert, key := authority.Issue(testkit.Cert{Name: "client"})
	t.Chdir(t.TempDir())
	testkit.NoError(t, os.WriteFile("ca", authority.PEM, 0o600))
	testkit.NoError(t, os.WriteFile("key", key, 0o600))
	testkit.NoError(t, os.WriteFile("both", append(cert, key...), 0o600))

	var f migrateFlags
	testkit.NoError(t, f.parse(strings.Fields("--target-cacert ca --target-cert both redis://a rediss://b")))
	config := f.options.Target.TLS
	issued, err := tls.X509KeyPair(cert, key)
	testkit.NoError(t, err)
	handshake := tls.ConnectionState{Version: tls.VersionTLS12, PeerCertificates: []*x509.Certificate{issued.Leaf}}
	trusts := config.VerifyConnection(handshake) == nil && f.options.Target.VerifyName
	own, err := config.GetClientCertificate(nil)
	testkit.NoError(t, err)
	if f.options.Source.TLS != nil || len(own.Certificate) != 1 || !trusts {
		t.Errorf("got %+v, want TLS only for the target, with the certificate and the CA", f.options)
	}

	for args, want := range map[string]string{
		"--source-cacert ca redis://a b":         "need --source-tls or a rediss:// URL",
		"--source-cacert key rediss://a b":       "CA certificate(s) file/directory: key",
		"--target-address redis://:secret@c a b": "must be host:port",
		"--sample redis://:secret@a b":           "is missing its value",
	} {
		err := new(migrateFlags).parse(strings.Fields(args))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: got error %v, want %q and no password", args, err, want)
		}
	}
}

func TestURLSelectsADatabase(t *testing.T) {
	for urls, want := range map[string]dataset.Selection{
		"redis://a b/":             {},
		"redis://a/3 b":            {OneDB: true, SourceDB: 3},
		"a redis://:p%2Fw@b:1/0":   {OneDB: true},
		"redis://:p%2Fw@a/1 b:2/2": {OneDB: true, SourceDB: 1, TargetDB: 2},
	} {
		var f migrateFlags
		testkit.NoError(t, f.parse(strings.Fields(urls)))
		if got := f.options.Selection; !reflect.DeepEqual(got, want) {
			t.Errorf("%s selects %#v, want %#v", urls, got, want)
		}
	}
}

func TestMigrateChecksAConfigFile(t *testing.T) {
	sigrun := tool{testkit.SigrunBinary(t)}
	t.Chdir(t.TempDir())
	const withRole = "user ada on nopass role=reader\nrole reader ~* +get\n"
	for name, text := range map[string]string{
		"roles.conf": withRole, "acl.conf": "aclfile users.acl", "users.acl": "# as in Redis 8.8\n" + withRole,
		"comment.conf": "maxmemory 1gb # enough", "norole.conf": "user ada role=missing",
	} {
		testkit.NoError(t, os.WriteFile(name, []byte(text), 0o600))
	}
	sigrun.expect(t, "", "migrate --check roles.conf", 0, "no errors")
	sigrun.expect(t, "", "migrate --check acl.conf", 0, "no errors")
	sigrun.expect(t, "", "migrate --check comment.conf", 1, "does not start a comment")
	sigrun.expect(t, "", "migrate --check norole.conf", 1, "role does not exist")
}
