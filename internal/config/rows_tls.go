package config

import "math"

// tlsRows are the settings of TLS.
var tlsRows = []row{
	{id: TLSAuthClients, name: "tls-auth-clients", kind: enum("no", "yes", "optional"), def: "yes", flags: Local},
	{id: TLSAuthClientsUser, name: "tls-auth-clients-user", kind: enum("CN", "URI", "off"), def: "off", flags: Local},
	{
		id: TLSAutoReloadInterval, name: "tls-auto-reload-interval", kind: integer(0, math.MaxInt32), def: "0",
		flags: Local,
	},
	{id: TLSCACertDir, name: "tls-ca-cert-dir", kind: optional, flags: Local | Volatile},
	{id: TLSCACertFile, name: "tls-ca-cert-file", kind: optional, flags: Local | Volatile},
	{id: TLSCertFile, name: "tls-cert-file", kind: optional, flags: Local | Volatile},
	{id: TLSCiphers, name: "tls-ciphers", kind: optional, flags: Local},
	{id: TLSCiphersuites, name: "tls-ciphersuites", kind: optional, flags: Local},
	{id: TLSClientCertFile, name: "tls-client-cert-file", kind: optional, flags: Local | Volatile},
	{id: TLSClientKeyFile, name: "tls-client-key-file", kind: optional, flags: Local | Volatile},
	{id: TLSClientKeyFilePass, name: "tls-client-key-file-pass", kind: optional, flags: Local | Sensitive},
	{id: TLSCluster, name: "tls-cluster", kind: boolKind{}, def: "no", flags: Local},
	{id: TLSDHParamsFile, name: "tls-dh-params-file", kind: optional, flags: Local | Volatile | NoEffect},
	{id: TLSExpectedPeerName, name: "tls-expected-peer-name", kind: optionalChecked(peerNames), flags: Local | Hidden},
	{id: TLSKeyFile, name: "tls-key-file", kind: optional, flags: Local | Volatile},
	{id: TLSKeyFilePass, name: "tls-key-file-pass", kind: optional, flags: Local | Sensitive},
	{id: TLSPort, name: "tls-port", kind: integer(0, 65535), def: "0", flags: Local},
	{
		id: TLSPreferServerCiphers, name: "tls-prefer-server-ciphers", kind: boolKind{}, def: "no",
		flags: Local | NoEffect,
	},
	{id: TLSProtocols, name: "tls-protocols", kind: optional, flags: Local},
	{id: TLSReplication, name: "tls-replication", kind: boolKind{}, def: "no", flags: Local},
	{
		id: TLSSessionCacheSize, name: "tls-session-cache-size", kind: integer(0, math.MaxInt32), def: "20480",
		flags: Local | NoEffect,
	},
	{
		id: TLSSessionCacheTimeout, name: "tls-session-cache-timeout", kind: integer(0, math.MaxInt32), def: "300",
		flags: Local,
	},
	{id: TLSSessionCaching, name: "tls-session-caching", kind: boolKind{}, def: "yes", flags: Local},
}
