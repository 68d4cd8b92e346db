package server

import (
	"crypto/tls"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/config"
	"sigrun/internal/net/peer"
	"sigrun/internal/net/tlsconfig"
	"sigrun/internal/sys/logs"
)

// credentials holds the TLS certificates and keys, and reloads them when the settings or the files change.
type credentials struct {
	*Options
	set atomic.Pointer[tlsconfig.Set] // the certificates in use; nil until TLS is first enabled

	mu              sync.Mutex // guards what follows, and is held while files are read
	currentOptions  tlsconfig.Options
	previous        *tlsconfig.Set // the previous certificates, kept for a config rollback
	previousOptions tlsconfig.Options
	loadedAt        clock.Mono // when files were last read, by clock.Real.Mono
}

// tlsSettings are the settings that affect tlsconfig.Load.
var tlsSettings = []config.ID{
	config.TLSSessionCacheTimeout, config.TLSCluster, config.TLSReplication,
	config.TLSSessionCaching, config.TLSCertFile, config.TLSKeyFile, config.TLSKeyFilePass,
	config.TLSClientCertFile, config.TLSClientKeyFile, config.TLSClientKeyFilePass, config.TLSDHParamsFile,
	config.TLSCACertFile, config.TLSCACertDir, config.TLSProtocols, config.TLSCiphers, config.TLSCiphersuites,
	config.TLSExpectedPeerName,
}

// errTLS is the error of CONFIG SET for TLS settings that cannot be applied.
var errTLS = errors.New("Unable to update TLS configuration. Check server logs.")

// settings returns the options for tlsconfig.Load.
func (c *credentials) settings() tlsconfig.Options {
	str, on := c.Config.String, c.Config.Bool
	checksClients := c.Config.Int(config.TLSAuthClients) != config.TLSAuthNo
	return tlsconfig.Options{
		CertFile:       str(config.TLSCertFile),
		KeyFile:        str(config.TLSKeyFile),
		KeyPass:        str(config.TLSKeyFilePass),
		ClientCertFile: str(config.TLSClientCertFile),
		ClientKeyFile:  str(config.TLSClientKeyFile),
		ClientKeyPass:  str(config.TLSClientKeyFilePass),
		CACertFile:     str(config.TLSCACertFile),
		CACertDir:      str(config.TLSCACertDir),
		DHParamsFile:   str(config.TLSDHParamsFile),
		Protocols:      str(config.TLSProtocols),
		Ciphers:        str(config.TLSCiphers),
		Ciphersuites:   str(config.TLSCiphersuites),
		PeerNames:      str(config.TLSExpectedPeerName),
		NeedCA:         checksClients || on(config.TLSCluster) || on(config.TLSReplication),
		Resume:         on(config.TLSSessionCaching),
		ResumeSeconds:  c.Config.Int(config.TLSSessionCacheTimeout),
	}
}

// wanted reports whether any setting asks for TLS.
func (c *credentials) wanted() bool {
	return c.Config.Int(config.TLSPort) != 0 || c.Config.Bool(config.TLSReplication) || c.Config.Bool(config.TLSCluster)
}

// apply applies a change of settings. Open connections keep what they have negotiated.
func (c *credentials) apply() error {
	securesLinks := c.Config.Bool(config.TLSReplication) || c.Config.Bool(config.TLSCluster)
	if c.Config.String(config.TLSExpectedPeerName) != "" && !securesLinks {
		c.Logf(logs.Warning, "tls-expected-peer-name has no effect without tls-replication or tls-cluster.")
	}
	if !c.wanted() {
		return nil
	}
	return c.load()
}

// load reads the files and starts to use them. After an error the current ones stay in use. A
// rollback of the settings restores the earlier certificates, even if their files can no longer be
// read.
func (c *credentials) load() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	o := c.settings()
	set, err := tlsconfig.Load(c.FS, c.Clock, o)
	switch {
	case err == nil:
		c.logNotes(set)
	case c.Config.RollingBack() && c.previous != nil && c.previousOptions == o:
		set = c.previous
	default:
		c.Logf(logs.Warning, "%v", err)
		return errTLS
	}
	c.previous, c.previousOptions = c.set.Load(), c.currentOptions
	c.currentOptions = o
	c.set.Store(set)
	c.loadedAt = clock.Real.Mono()
	return nil
}

// logNotes logs the settings that set cannot honour.
func (c *credentials) logNotes(set *tlsconfig.Set) {
	for _, note := range set.Notes {
		c.Logf(logs.Notice, "%s", note)
	}
}

// handshake returns the configuration for the next handshake.
func (c *credentials) handshake() *tls.Config {
	auth := tlsconfig.AuthYes
	switch c.Config.Int(config.TLSAuthClients) {
	case config.TLSAuthNo:
		auth = tlsconfig.AuthNo
	case config.TLSAuthOptional:
		auth = tlsconfig.AuthOptional
	}
	return c.set.Load().Config(auth)
}

var errNoCertificate = errors.New("no TLS certificate is loaded")

// acceptingNodes returns the configuration for a connection from a cluster node, which always
// needs a certificate.
func (c *credentials) acceptingNodes() (*tls.Config, error) {
	set := c.set.Load()
	if set == nil {
		return nil, errNoCertificate
	}
	return set.Config(tlsconfig.AuthPeer), nil
}

// dialer returns a dialer for links to other servers. It uses TLS while the setting secure is on.
func (c *credentials) dialer(secure config.ID) peer.Dialer {
	return peer.Dialer{
		Source: func() string { return c.Config.String(config.BindSourceAddr) },
		TLS: func() (*tls.Config, error) {
			if !c.Config.Bool(secure) {
				return nil, nil
			}
			set := c.set.Load()
			if set == nil {
				return nil, errNoCertificate
			}
			return set.Dialing(), nil
		},
	}
}

// replicationDialer returns a dialer that connects as a replica does.
func (c *credentials) replicationDialer() peer.Dialer {
	d := c.dialer(config.TLSReplication)
	d.Multipath = func() bool { return c.Config.Bool(config.ReplMPTCP) }
	return d
}

// reloadIfDue checks the files for changes once per tls-auto-reload-interval. It does so in the
// background, so a hanging disk blocks nothing.
func (c *credentials) reloadIfDue() {
	period := c.Config.Int(config.TLSAutoReloadInterval)
	if period == 0 || !c.wanted() || !c.mu.TryLock() { // if mu is held, the files are being read already
		return
	}
	if clock.Real.Mono().Sub(c.loadedAt) < time.Duration(period)*time.Second {
		c.mu.Unlock()
		return
	}
	go func() {
		defer c.mu.Unlock()
		c.check()
	}()
}

// check reloads the certificate files, and uses them if they have changed and are valid. The caller holds c.mu.
func (c *credentials) check() {
	c.loadedAt = clock.Real.Mono()
	set, err := tlsconfig.Load(c.FS, c.Clock, c.currentOptions)
	switch {
	case err != nil:
		c.Logf(logs.Warning, "%v", err)
		c.Logf(logs.Warning, "Background TLS reload failed")
	case set.Same(c.set.Load()):
		c.Logf(logs.Debug, "TLS reload skipped: materials unchanged")
	default:
		c.Logf(logs.Notice, "TLS materials changed, reloading in background")
		c.logNotes(set)
		c.set.Store(set)
		c.Logf(logs.Notice, "TLS materials reloaded successfully")
	}
}
