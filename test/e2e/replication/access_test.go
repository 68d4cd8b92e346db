package replication

import (
	"net"
	"testing"

	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
	"sigrun/test/harness/workload"
)

// startTLS runs a server whose certificate comes from issuer, and returns its TLS port too.
func startTLS(t *testing.T, issuer, trusted *testkit.Authority, settings ...string) (*instance, string) {
	port := harness.FreePort(t)
	in := prepare(t, "tls-port "+port, "tls-replication yes",
		"tls-cert-file /crt", "tls-key-file /key", "tls-ca-cert-file /ca")
	cert, key := issuer.Issue(testkit.Cert{Name: "server"})
	for path, content := range map[string][]byte{"/crt": cert, "/key": key, "/ca": trusted.PEM} {
		testkit.NoError(t, vfs.WriteFileAtomic(in.files, path, content, 0o600))
	}
	return in.run(settings...), port
}

func TestTLS(t *testing.T) {
	each(t, methods, func(t *testing.T, m method) {
		if m.setting != dualChannel {
			harness.NotInSample(t)
		}
		ca := testkit.NewAuthority(t, testkit.Cert{Name: "CA"})
		primary, port := startTLS(t, ca, ca, m.setting)
		replica, replicaPort := startTLS(t, ca, ca, m.setting)
		p := &pair{primary, replica, harness.NewProxy(t, net.JoinHostPort(harness.Host, port)), workload.New(t)}
		p.load.During(primary.Node, func() {
			p.stallInSnapshot(2)
			p.load.WriteLarge(primary.Node)
			p.proxy.Release()
			replica.AwaitLink()
		})
		p.proxy.Hold()
		for range 24 { // enough to fill the socket
			primary.pour()
		}
		p.proxy.Release()
		p.converge(1)
		primary.AwaitReplicas(1)
		primary.Do("FAILOVER", "TO", harness.Host, replicaPort)
		p.swap()
		p.converge(0)
	})
}

func TestTLSNeedsTrust(t *testing.T) {
	cases := map[string]bool{"untrusted primary": true, "untrusted replica": false}
	each(t, cases, func(t *testing.T, primaryIsStranger bool) {
		ca := testkit.NewAuthority(t, testkit.Cert{Name: "CA"})
		ofPrimary, ofReplica := ca, testkit.NewAuthority(t, testkit.Cert{Name: "stranger"})
		if primaryIsStranger {
			ofPrimary, ofReplica = ofReplica, ofPrimary
		}
		primary, port := startTLS(t, ofPrimary, ca)
		replica, _ := startTLS(t, ofReplica, ca)
		replica.Do("SET", "k", "v")
		replica.ReplicaOf(port)
		replica.awaitLog("certificate")
		harness.Await(t, "a failed attempt", func() bool { return replica.Field("master_link_down_reason") != "" })
		replica.Expect("$1\r\nv", "GET", "k")
		primary.ExpectNumber("sync_full", 0)
	})
}

func TestReplicationUser(t *testing.T) {
	each(t, methods, func(t *testing.T, m method) {
		p := newPair(t, m.setting)
		p.primary.Do("ACL", "SETUSER", "copier", "on", ">right-secret", "+psync", "+sync", "+replconf", "+ping")
		p.primary.set("requirepass", "other-secret")
		p.replica.Do("ACL", "SETUSER", "default", "-@write") // must not apply to the stream
		p.follow()
		p.replica.awaitLog("NOAUTH")
		p.replica.Do("CONFIG", "SET", "primaryuser", "copier", "primaryauth", "wrong-secret")
		p.replica.awaitLog("Unable to AUTH to PRIMARY: -WRONGPASS")
		p.primary.ExpectNumber("sync_full", 0)
		p.replica.set("primaryauth", "right-secret")
		p.converge(1)

		p.primary.Do("ACL", "DELUSER", "copier")
		p.primary.AwaitReplicas(0)
		if p.primary.logged("-secret")+p.replica.logged("-secret") > 0 {
			t.Error("a password is in the log")
		}
	})
}
