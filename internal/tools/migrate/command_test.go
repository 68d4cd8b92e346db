package migrate

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"os"
	"reflect"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/internal/tools/shared/cmdline"
	"sigrun/internal/tools/shared/dataset"
	"sigrun/internal/tools/shared/report"
)

// parse returns the options that a command line would run with, and what the command has printed.
func parse(args string) (o Options, complaint string) {
	var out strings.Builder
	env := &cmdline.Env{Out: report.New(&out, &out), Getenv: os.Getenv, Context: context.Background}
	c := &commandLine{env: env}
	env.Execute(c.command(moveHelp, c.defineMove, func(context.Context) error { return nil }), strings.Fields(args))
	return c.Options, out.String()
}

func TestMigrateCertificates(t *testing.T) {
	authority := testkit.NewAuthority(t, testkit.Cert{Name: "ca"})
	cert, key := authority.Issue(testkit.Cert{Name: "client"})
	t.Chdir(t.TempDir())
	testkit.NoError(t, os.WriteFile("ca", authority.PEM, 0o600))
	testkit.NoError(t, os.WriteFile("key", key, 0o600))
	testkit.NoError(t, os.WriteFile("both", append(cert, key...), 0o600))

	o, complaint := parse("--target-cacert ca --target-cert both redis://a rediss://b")
	if complaint != "" {
		t.Fatal(complaint)
	}
	config := o.Target.TLS
	issued, err := tls.X509KeyPair(cert, key)
	testkit.NoError(t, err)
	handshake := tls.ConnectionState{Version: tls.VersionTLS12, PeerCertificates: []*x509.Certificate{issued.Leaf}}
	trusts := config.VerifyConnection(handshake) == nil && o.Target.VerifyName
	own, err := config.GetClientCertificate(nil)
	testkit.NoError(t, err)
	if o.Source.TLS != nil || len(own.Certificate) != 1 || !trusts {
		t.Errorf("got %+v, want TLS only for the target, with the certificate and the CA", o)
	}

	for args, want := range map[string]string{
		"--source-cacert ca redis://a b":         "need --source-tls or a rediss:// URL",
		"--source-cacert key rediss://a b":       "CA certificate(s) file/directory: key",
		"--target-address redis://:secret@c a b": "must be host:port",
		"--sample redis://:secret@a b":           "is missing its value",
	} {
		if _, got := parse(args); !strings.Contains(got, want) || strings.Contains(got, "secret") {
			t.Errorf("%s: got %q, want %q and no password", args, got, want)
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
		if o, complaint := parse(urls); complaint != "" || !reflect.DeepEqual(o.Selection, want) {
			t.Errorf("%s selects %#v, want %#v. %s", urls, o.Selection, want, complaint)
		}
	}
}
