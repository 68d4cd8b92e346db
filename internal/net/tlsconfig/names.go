package tlsconfig

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
)

// ExpectServer makes config, a copy of the result of [Client.Load], accept only a certificate that is valid for one of
// the host names or IP addresses. names must not be empty. hint is appended to the error.
func ExpectServer(config *tls.Config, names []string, hint string) {
	addCheck(config, func(s tls.ConnectionState) error {
		leaf := s.PeerCertificates[0]
		if slices.ContainsFunc(names, func(name string) bool { return leaf.VerifyHostname(name) == nil }) {
			return nil
		}
		return fmt.Errorf("%w; %s", leaf.VerifyHostname(names[0]), hint)
	})
}

// expectPeer makes config accept only a certificate that has one of the names of tls-expected-peer-name.
func expectPeer(config *tls.Config, expected []string) {
	addCheck(config, func(s tls.ConnectionState) error {
		names := dnsNames(s.VerifiedChains[0])
		if slices.ContainsFunc(expected, func(want string) bool { return hasName(names, want) }) {
			return nil
		}
		return fmt.Errorf("the certificate is for %q, but tls-expected-peer-name is %q", names, expected)
	})
}

// addCheck has every handshake, even a resumed one, pass check after the checks that config has already.
func addCheck(config *tls.Config, check func(tls.ConnectionState) error) {
	earlier := config.VerifyConnection
	config.VerifyConnection = func(s tls.ConnectionState) error {
		if err := earlier(s); err != nil {
			return err
		}
		if err := check(s); err != nil {
			return unverified(s, err)
		}
		return nil
	}
}

// unverified wraps err as crypto/tls would, so that callers can tell a bad certificate from a bad network.
func unverified(s tls.ConnectionState, err error) error {
	return &tls.CertificateVerificationError{UnverifiedCertificates: s.PeerCertificates, Err: err}
}

// dnsNames returns the names of a chain's leaf. As in Redis, the common name stands in if there is no DNS name. But
// package x509 does not apply an authority's name constraints to a common name, so under constraints it does not count.
func dnsNames(chain []*x509.Certificate) []string {
	leaf := chain[0]
	constrained := slices.ContainsFunc(chain, func(c *x509.Certificate) bool {
		return len(c.PermittedDNSDomains)+len(c.ExcludedDNSDomains) > 0
	})
	if len(leaf.DNSNames) > 0 || constrained {
		return leaf.DNSNames
	}
	return []string{leaf.Subject.CommonName}
}

// hasName reports whether the names of a certificate, which may have wildcards, cover want. If want begins with a dot,
// it stands for all names below that domain.
func hasName(names []string, want string) bool {
	if !strings.HasPrefix(want, ".") {
		return (&x509.Certificate{DNSNames: names}).VerifyHostname(want) == nil
	}
	return slices.ContainsFunc(names, func(name string) bool {
		return len(name) > len(want) && strings.EqualFold(name[len(name)-len(want):], want)
	})
}
