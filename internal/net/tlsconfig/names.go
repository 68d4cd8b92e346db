package tlsconfig

import (
	"crypto/tls"
	"encoding/asn1"
	"strings"
)

var oidCommonName = asn1.ObjectIdentifier{2, 5, 4, 3}

// CommonName is the first common name in the peer's verified certificate; nil without
// such a certificate or name.
func CommonName(s *tls.ConnectionState) []string {
	if len(s.VerifiedChains) == 0 {
		return nil
	}
	for _, n := range s.PeerCertificates[0].Subject.Names {
		if name, ok := n.Value.(string); ok && n.Type.Equal(oidCommonName) {
			return whole(nil, name)
		}
	}
	return nil
}

// URIs are the URIs among the other names in such a certificate, in its order.
func URIs(s *tls.ConnectionState) (names []string) {
	if len(s.VerifiedChains) == 0 {
		return nil
	}
	for _, u := range s.PeerCertificates[0].URIs {
		names = whole(names, u.String())
	}
	return names
}

// whole appends name, unless it is empty, or a zero byte in it may hide from some
// readers what follows.
func whole(names []string, name string) []string {
	if name == "" || strings.IndexByte(name, 0) >= 0 {
		return names
	}
	return append(names, name)
}
