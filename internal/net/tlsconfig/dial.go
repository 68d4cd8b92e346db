package tlsconfig

import (
	"crypto/tls"
	"crypto/x509"
)

// Dialing returns a configuration for a connection to another server. The caller owns it.
func (s *Set) Dialing() *tls.Config { return s.dialing.Clone() }

// dialingConfig derives the client's side from the server's.
//
// As in Valkey, the other server needs a certificate from a trusted authority, under any name.
// Sentinels and FAILOVER name servers by addresses that certificates rarely contain. crypto/tls
// cannot skip the name alone, so VerifyConnection checks the chain.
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
			if _, err := s.PeerCertificates[0].Verify(o); err != nil {
				return err
			}
			return server.VerifyConnection(s)
		},
	}
}
