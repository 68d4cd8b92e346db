package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// withCertificate returns a kind of server with a certificate for host, its TLS port, and the tools' options for it.
func withCertificate(t *testing.T, ca *testkit.Authority, host string) (k harness.Kind, port, options string) {
	files, port := harness.IssueTLSFiles(t, ca, host), harness.FreePort(t)
	k = harness.Sigrun.With(files.Settings()...).With("tls-port "+port, "tls-auth-clients no")
	return k.With("repl-diskless-sync-delay 0"), port, "--tls --cacert " + files.CA
}

// expectNameCheck runs a command line, which must print success or else refuse a certificate's name.
func expectNameCheck(t *testing.T, line, success string, accepts bool) {
	t.Helper()
	output, _ := runLine(t, line)
	refused := strings.Contains(output, "x509: ")
	if refused == accepts || accepts && !strings.Contains(output, success) {
		t.Errorf("%s: want the certificate accepted: %v; got\n%s", line, accepts, output)
	}
}

func TestToolsCheckTheServersName(t *testing.T) {
	testkit.Slow(t)
	k, port, trust := withCertificate(t, testkit.NewAuthority(t, testkit.Cert{Name: "ca"}), "localhost")
	k.Start(t)
	const named = "$OPTIONS -h $HOST -p $PORT"
	for tool, success := range map[string]string{
		"cli " + named + " PING":                    "PONG",
		"cli " + named + " --export - --all":        "Exported",
		"cli $OPTIONS --cluster info $HOST:$PORT":   "not configured as a cluster node",
		"benchmark " + named + " -n 1 -c 1 -q PING": "p50=",
		consoleLine + named:                         "#token=",
		"backup store " + named:                     "0 keys",
		"quorum shards $HOST:$PORT@1 $OPTIONS":      "shards: ERR",
	} {
		for _, c := range []struct {
			host, options string
			accepts       bool
		}{
			{"localhost", trust, true},
			{"localhost", trust + " --sni other.example", false},
			{harness.Host, trust, false},
			{harness.Host, trust + " --sni localhost", true},
			{harness.Host, trust + " --no-verify-hostname", true},
			{harness.Host, "--tls --no-verify-hostname", false}, // the authority still counts
		} {
			line := strings.NewReplacer("$HOST", c.host, "$PORT", port, "$OPTIONS", c.options).Replace(tool)
			expectNameCheck(t, line, success, c.accepts)
		}
	}

	link := filepath.Join(t.TempDir(), "valkey-cli")
	testkit.NoError(t, os.Symlink(testkit.SigrunBinary(t), link))
	output, _ := exec.Command(link, strings.Fields(trust+" -p "+port+" PING")...).CombinedOutput()
	if string(output) != "PONG\n" {
		t.Errorf("the probe of another project's chart got %q, want PONG", output)
	}
	options := strings.Fields(trust)
	withSystemCAs := exec.Command(link, "--tls", "-p", port, "PING")
	withSystemCAs.Env = append(os.Environ(), "SSL_CERT_FILE="+options[slices.Index(options, "--cacert")+1])
	if output, _ := withSystemCAs.CombinedOutput(); !strings.Contains(string(output), "--no-verify-hostname") {
		t.Errorf("with the system's authorities, a certificate for another name got %q, want it refused", output)
	}
}

func TestToolsCheckTheNamesOfDiscoveredNodes(t *testing.T) {
	testkit.Slow(t)
	ca := testkit.NewAuthority(t, testkit.Cert{Name: "ca"})
	seed, port, trust := withCertificate(t, ca, "localhost")
	other, _, _ := withCertificate(t, ca, "other.example")
	cluster := harness.StartCluster(t, 2, seed.With("tls-cluster yes"), other.With("tls-cluster yes"))
	named := trust + " -h localhost -p " + port
	redirected := "cli -c " + named + " SET a 1"
	expectAll := func(accepts bool) {
		t.Helper()
		expectNameCheck(t, "cli "+trust+" --cluster info localhost:"+port, "in 2 primaries", accepts)
		expectNameCheck(t, "cli -c "+named+" --export - --all", "Exported", accepts)
		expectNameCheck(t, "benchmark --cluster "+named+" -n 2 -c 2 -q PING", "p50=", accepts)
		expectNameCheck(t, "backup store "+named, "0 keys", accepts)
	}
	expectAll(false)
	expectNameCheck(t, redirected, "OK", false)

	cluster.Nodes[1].Run("CONFIG SET cluster-announce-hostname other.example")
	cluster.Nodes[0].AwaitReply("CLUSTER SLOTS", "other.example")
	expectAll(true)

	likeSeed := harness.IssueTLSFiles(t, ca, "localhost")
	cluster.Nodes[1].Do("CONFIG", "SET", "tls-cert-file", likeSeed.Cert, "tls-key-file", likeSeed.Key)
	expectNameCheck(t, redirected, "OK", true)
}
