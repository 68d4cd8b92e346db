package testkit

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"net/url"
	"sync/atomic"
	"testing"
	"time"
)

// Authority signs the certificates of a test.
type Authority struct {
	PEM []byte // the authority's own certificate

	t    testing.TB // nil outside of tests
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

// Cert describes a certificate to issue.
type Cert struct {
	Name  string
	Hosts []string // DNS names; without any, the certificate is for the loopback addresses
	URIs  []string
	From  time.Duration // start of validity, relative to now; default -1 hour
	For   time.Duration // length of validity; default 1 day
}

// serials numbers certificates.
var serials atomic.Int64

// NewAuthority returns a self-signed certificate authority described by c.
func NewAuthority(t testing.TB, c Cert) *Authority {
	t.Helper()
	a, err := MakeAuthority(c)
	NoError(t, err)
	a.t = t
	return a
}

// MakeAuthority returns a self-signed certificate authority for use outside tests. Only its Sign method may be called.
func MakeAuthority(c Cert) (*Authority, error) { return makeAuthority(c, nil) }

// Intermediate returns an authority that a has signed.
func (a *Authority) Intermediate(c Cert) *Authority {
	a.t.Helper()
	below, err := makeAuthority(c, a)
	NoError(a.t, err)
	below.t = a.t
	return below
}

func makeAuthority(c Cert, parent *Authority) (*Authority, error) {
	template, err := c.template()
	if err != nil {
		return nil, err
	}
	template.IsCA, template.BasicConstraintsValid = true, true
	template.KeyUsage = x509.KeyUsageCertSign
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	if parent == nil {
		parent = &Authority{cert: template, key: key}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent.cert, &key.PublicKey, parent.key)
	if err != nil {
		return nil, err
	}
	cert, err := x509.ParseCertificate(der)
	return &Authority{PEM: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), cert: cert, key: key}, err
}

func (c Cert) template() (*x509.Certificate, error) {
	if c.From == 0 {
		c.From = -time.Hour
	}
	if c.For == 0 {
		c.For = 24 * time.Hour
	}
	from := time.Now().Add(c.From)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(4096 + serials.Add(1)),
		Subject:      pkix.Name{CommonName: c.Name},
		NotBefore:    from, NotAfter: from.Add(c.For),
		DNSNames:    c.Hosts,
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	if len(c.Hosts) == 0 {
		template.IPAddresses = []net.IP{net.IPv4(127, 0, 0, 1), net.IPv6loopback}
	}
	for _, text := range c.URIs {
		u, err := url.Parse(text)
		if err != nil {
			return nil, err
		}
		template.URIs = append(template.URIs, u)
	}
	return template, nil
}

// Issue returns a certificate for servers and clients on this machine, and its key,
// as PEM.
func (a *Authority) Issue(c Cert) (cert, key []byte) {
	a.t.Helper()
	cert, key, err := a.Sign(c)
	NoError(a.t, err)
	return cert, key
}

// Sign issues a certificate and its key, as PEM. Unlike Issue, it returns errors, so it works outside tests.
func (a *Authority) Sign(c Cert) (cert, key []byte, err error) {
	template, err := c.template()
	if err != nil {
		return nil, nil, err
	}
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	der, err := x509.CreateCertificate(rand.Reader, template, a.cert, &private.PublicKey, a.key)
	if err != nil {
		return nil, nil, err
	}
	raw, err := x509.MarshalPKCS8PrivateKey(private)
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: raw}), err
}

// Client returns a client configuration that trusts a. It has a client certificate
// unless c is nil.
func (a *Authority) Client(c *Cert) *tls.Config {
	a.t.Helper()
	pool := x509.NewCertPool()
	pool.AddCert(a.cert)
	cfg := &tls.Config{RootCAs: pool, ServerName: "127.0.0.1"}
	if c != nil {
		pair, err := tls.X509KeyPair(a.Issue(*c))
		NoError(a.t, err)
		cfg.Certificates = []tls.Certificate{pair}
	}
	return cfg
}
