package exec

import (
	"crypto/tls"
	"crypto/x509"

	"sigrun/internal/config"
	"sigrun/internal/exec/session"
	"sigrun/internal/net/netio"
	"sigrun/internal/net/tlsconfig"
	"sigrun/internal/sys/logs"
)

// logInByCertificate implements tls-auth-clients-user. It logs a client in as the user that its
// certificate names: the common name, or the first URI that matches a user. If no user matches, the
// client stays the default user. An error means that the user has too many connections.
func (w *worker) logInByCertificate(s *session.Session) error {
	field := w.engine.Config.Int(config.TLSAuthClientsUser)
	if field == config.TLSUserOff {
		return nil
	}
	state := clientTLS(s.Conn)
	if state == nil {
		return nil
	}
	names := tlsconfig.URIs(state)
	if field == config.TLSUserFromCN {
		names = tlsconfig.CommonName(state)
	}
	name, ok := w.acl.logInByCertificate(s, names)
	if w.stats.Auditing() && len(names) > 0 {
		w.stats.AuditCertificate(s, names[0], ok)
	}
	switch {
	case !ok:
		return nil
	case w.engine.Config.Bool(config.HideUserDataFromLog):
		w.engine.Logf(logs.Verbose, "TLS: Auto-authenticated client as *redacted*")
	default:
		w.engine.Logf(logs.Verbose, "TLS: Auto-authenticated client as %s", name)
	}
	return w.users.join(s)
}

// clientTLS returns the TLS state of a client, or nil. If another member of a quorum group relays the connection, the
// state holds only the client certificate that the relaying member verified.
func clientTLS(c *netio.Conn) *tls.ConnectionState {
	origin := c.Socket().Origin()
	if origin == nil {
		return c.TLS()
	}
	leaf, err := x509.ParseCertificate(origin.Certificate)
	if err != nil { // the client presented no certificate
		return nil
	}
	chain := []*x509.Certificate{leaf}
	return &tls.ConnectionState{PeerCertificates: chain, VerifiedChains: [][]*x509.Certificate{chain}}
}
