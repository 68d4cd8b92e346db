package server_test

import (
	"crypto/tls"
	"net"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// TestLinksExpectAPeerName covers each kind of link. The rules for names are tested in package tlsconfig.
func TestLinksExpectAPeerName(t *testing.T) {
	testkit.Slow(t)
	const refusal = "but tls-expected-peer-name is"
	ca := testkit.NewAuthority(t, testkit.Cert{Name: "ca"})
	secure := harness.Sigrun.With("tls-replication yes", "tls-cluster yes", "repl-diskless-sync-delay 0")
	ours := secure.With(harness.IssueTLSFiles(t, ca, "db.example").Settings()...)
	ours = ours.With("tls-expected-peer-name db.example")
	foreign := secure.With(harness.IssueTLSFiles(t, ca, "web.example").Settings()...)
	port := harness.FreePort(t)
	foreign.Start(t, "tls-port "+port)

	t.Run("replication and MIGRATE", func(t *testing.T) {
		n := ours.Start(t)
		n.Run("SET k v")
		n.Expect("-IOERR", "MIGRATE", harness.Host, port, "k", "0", "60000")
		n.ReplicaOf(port)
		n.Process.WaitLog(refusal)
		n.Do("CONFIG", "SET", "tls-expected-peer-name", "db.example web.example")
		n.AwaitLink()
	})
	t.Run("Sentinel", func(t *testing.T) {
		ownPort, otherPort := harness.FreePort(t), harness.FreePort(t)
		ours.Start(t, "tls-port "+ownPort)
		impostor := foreign.Start(t, "tls-port "+otherPort)
		s := harness.StartSentinel(t, ours, "sentinel monitor own "+harness.Host+" "+ownPort+" 2\n"+
			"sentinel monitor other "+harness.Host+" "+otherPort+" 2\n")
		impostor.Process.WaitLog("bad certificate")
		s.Await("a link to its own server", func() bool { return !s.Shows("SENTINEL MASTER own", "disconnected") })
	})
	t.Run("cluster bus", func(t *testing.T) {
		n := harness.StartClusterNode(t, ours, "tls-port "+harness.FreePort(t), "loglevel verbose")
		config := ca.Client(&testkit.Cert{Name: "web.example"})
		config.ServerName = "db.example"
		conn, err := tls.Dial("tcp", net.JoinHostPort(n.Host, n.BusPort), config)
		testkit.NoError(t, err) // in TLS 1.3, the client's handshake ends before the server's check
		defer conn.Close()
		n.Process.WaitLog(refusal)
	})
	t.Run("quorum", func(t *testing.T) {
		const noSecret = `quorum-secret ""`
		harness.StartGroup(t, ours.With(noSecret), ours.With(noSecret)).Members[1].Public.Run("SET k v")
		g := harness.PlanGroup(t, ours.With(noSecret), foreign.With(noSecret, "tls-expected-peer-name db.example"))
		for _, m := range g.Members {
			m.Start()
		}
		for _, m := range g.Members {
			m.AwaitReply("INFO quorum", "is refused")
		}
	})
}
