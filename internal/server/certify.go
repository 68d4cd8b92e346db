package server

import (
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
	"sigrun/internal/net/tlsconfig"
	"sigrun/internal/sys/logs"
)

// certify makes a client the user whom its certificate names (the setting
// tls-auth-clients-user): its common name, or the first of its URIs that is a user's.
// A client whose certificate names nobody is who it would have been without.
func (c *credentials) certify(w *exec.Worker, x *session.Session) {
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
