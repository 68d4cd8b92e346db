package server

import (
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
	"sigrun/internal/net/tlsconfig"
	"sigrun/internal/sys/logs"
)

// logInByCertificate implements tls-auth-clients-user. It logs a client in as the user that its
// certificate names: the common name, or the first URI that matches a user. If no user matches, the
// client stays the default user.
func (c *credentials) logInByCertificate(w *exec.Worker, x *session.Session) {
	field := c.Config.Int(config.TLSAuthClientsUser)
	if field == config.TLSUserOff {
		return
	}
	state := x.Conn.TLS()
	if state == nil {
		return
	}
	names := tlsconfig.URIs(state)
	if field == config.TLSUserFromCN {
		names = tlsconfig.CommonName(state)
	}
	name, ok := w.Access.LogInByCertificate(x, names)
	switch {
	case ok && c.Config.Bool(config.HideUserDataFromLog):
		c.Logf(logs.Verbose, "TLS: Auto-authenticated client as *redacted*")
	case ok:
		c.Logf(logs.Verbose, "TLS: Auto-authenticated client as %s", name)
	}
}
