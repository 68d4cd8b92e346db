package tlsconfig

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/sys/vfs"
)

// Client holds the TLS options of a command-line tool. Unset ones are empty.
type Client struct {
	CAFile, CADir         string // if both are empty, the system's CAs are trusted
	CertFile, KeyFile     string // one of them is enough if it holds both parts
	ServerName            string // sent as SNI, and expected in the certificate
	Ciphers, Ciphersuites string
	Insecure              bool // accept any certificate
}

// Load reads the files that c names. The configuration checks who signed the server's certificate. The name depends on
// the connection, so [ExpectServer] adds that check.
func (c Client) Load(fs vfs.FS, clk clock.Clock) (*tls.Config, error) {
	now := func() time.Time { return clk.Wall().Time() }
	l := &loader{fs: fs, now: now(), set: &Set{}}
	o := Options{CACertFile: c.CAFile, CACertDir: c.CADir, Ciphers: c.Ciphers, Ciphersuites: c.Ciphersuites}
	suites, err := l.suites(o)
	if err != nil {
		return nil, err
	}
	rules := &tls.Config{CipherSuites: suites.upTo12, Time: now}
	versions{tls.VersionTLS12, tls.VersionTLS13}.restrict(rules, suites.only13)
	if c.CAFile != "" || c.CADir != "" || c.Insecure {
		rules.ClientCAs, err = l.authorities(o)
	} else {
		rules.ClientCAs, err = SystemAuthorities(fs, clk)
	}
	if err != nil {
		return nil, err
	}
	var own tls.Certificate
	if file := cmp.Or(c.CertFile, c.KeyFile); file != "" {
		if own, err = l.pair("Client", file, cmp.Or(c.KeyFile, file), ""); err != nil {
			return nil, err
		}
		l.completeChain(&own)
	}
	config := dialingConfig(rules, own)
	config.ServerName = c.ServerName
	if c.Insecure {
		config.VerifyConnection = rules.VerifyConnection
	}
	return config, nil
}

// Dialing returns a configuration for a connection to another server. The caller owns it.
func (s *Set) Dialing() *tls.Config { return s.dialing.Clone() }

// dialingConfig derives the configuration for outgoing connections from the one for incoming connections.
//
// The dialed address says nothing about the certificate: Sentinels and FAILOVER name servers by addresses that
// certificates rarely contain. crypto/tls cannot skip the name alone, so VerifyConnection checks the chain.
func dialingConfig(server *tls.Config, own tls.Certificate) *tls.Config {
	return &tls.Config{
		MinVersion:           server.MinVersion,
		MaxVersion:           server.MaxVersion,
		CipherSuites:         server.CipherSuites,
		Time:                 server.Time,
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &own, nil },
		InsecureSkipVerify:   true,
		VerifyConnection: func(s tls.ConnectionState) error {
			if server.ClientCAs == nil { // x509 would fall back to the system's authorities
				return errNoCA
			}
			o := x509.VerifyOptions{
				Roots: server.ClientCAs, Intermediates: x509.NewCertPool(), CurrentTime: server.Time(),
			}
			for _, c := range s.PeerCertificates[1:] {
				o.Intermediates.AddCert(c)
			}
			chains, err := s.PeerCertificates[0].Verify(o)
			if err != nil {
				return unverified(s, err)
			}
			s.VerifiedChains = chains
			return server.VerifyConnection(s)
		},
	}
}
