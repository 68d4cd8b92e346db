package tlsconfig

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"strings"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/testkit"
)

func TestExpectedPeerName(t *testing.T) {
	f := newFiles(t)
	for _, c := range []struct {
		expected, commonName, hosts string
		accepts                     bool
	}{
		{"", "x", "db.example", true},
		{"a.example DB.example", "x", "b.example db.example", true},
		{"db.example", "x", "web.example", false},
		{"db.example", "db.example", "", true},
		{"db.example", "db.example", "web.example", false},
		{"db.eu.example", "x", "*.eu.example", true},
		{"a.db.eu.example", "x", "*.eu.example", false},
		{"db.eu.example", "x", "d*.eu.example", false},
		{"*.eu.example", "x", "db.eu.example", false},
		{".eu.example", "x", "a.db.eu.example", true},
		{".eu.example", "x", "eu.example neu.example", false},
	} {
		f.pair(t, "server", testkit.Cert{Name: c.commonName, Hosts: strings.Fields(c.hosts)})
		o := usual()
		other, err := Load(f, clock.Real, o)
		testkit.NoError(t, err)
		o.PeerNames = c.expected
		ours, err := Load(f, clock.Real, o)
		testkit.NoError(t, err)

		_, _, dialing := shake(t, other.Config(AuthPeer), ours.Dialing())
		_, _, accepting := shake(t, ours.Config(AuthPeer), other.Dialing())
		if (dialing == nil) != c.accepts || (accepting == nil) != c.accepts {
			t.Errorf("%+v: got %v dialing and %v accepting, want success = %v", c, dialing, accepting, c.accepts)
		}
		if _, _, err := shake(t, ours.Config(AuthYes), other.Dialing()); err != nil {
			t.Errorf("%+v: an ordinary client got %v, want no check of its name", c, err)
		}
	}
}

func TestCommonNameCannotEscapeConstraints(t *testing.T) {
	leaf := &x509.Certificate{Subject: pkix.Name{CommonName: "db.example"}}
	issuer := &x509.Certificate{PermittedDNSDomains: []string{"web.example"}}
	if got := dnsNames([]*x509.Certificate{leaf, issuer}); len(got) > 0 {
		t.Errorf("got the names %q, want none", got)
	}
}
