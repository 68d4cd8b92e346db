package client

import (
	"crypto/tls"
	"net"
	"slices"

	"sigrun/internal/net/tlsconfig"
)

const nameHint = "give the expected name with --sni, or skip this check with --no-verify-hostname"

// TLSConfig returns the configuration for a handshake with this server. e.TLS must not be nil. The caller owns the
// result.
func (e Endpoint) TLSConfig() *tls.Config {
	names := e.names()
	config := e.TLS.Clone()
	config.ServerName = names[0]
	if e.VerifyName {
		tlsconfig.ExpectServer(config, names, nameHint)
	}
	return config
}

// names returns the names accepted in the server's certificate. The first is the best choice for SNI.
//
// Clusters and Sentinels mostly name their servers by IP addresses, which certificates rarely contain. So a discovered
// server may also have the name that is announced for it, or share the host name of the seed.
func (e Endpoint) names() []string {
	var names []string
	switch host := e.host(); {
	case e.TLS.ServerName != "":
		names = []string{e.TLS.ServerName, e.Announced}
	case isIP(e.SeedHost):
		names = []string{e.Announced, host}
	case isIP(host):
		names = []string{e.Announced, e.SeedHost, host}
	default:
		names = []string{e.Announced, host, e.SeedHost}
	}
	return slices.DeleteFunc(names, func(name string) bool { return name == "" })
}

func isIP(host string) bool { return net.ParseIP(host) != nil }
