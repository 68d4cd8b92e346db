package transport

import (
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"sync"
	"time"

	"sigrun/internal/quorum"
)

// Credentials are how members recognize each other.
type Credentials struct {
	// Secrets are the values of quorum-secret. This member proves that it knows the first, and accepts a proof of any.
	// Strangers can test guesses offline, so each must be long and random.
	Secrets []string

	// Client and Server supply the TLS configurations if there are no Secrets. The transport does not modify them.
	// Server's must set ClientCAs. TLS 1.3 and the verification of both ends are enforced.
	Client func() (*tls.Config, error)
	Server func() *tls.Config
}

// keyPurpose separates these keys from any others that are derived from the same secret. It is part of the protocol.
const keyPurpose = "sigrun quorum link ed25519"

// noExpiry is the date that RFC 5280 gives to a certificate that never expires. TLS does not resume sessions whose
// certificate has expired.
var noExpiry = time.Date(9999, time.December, 31, 23, 59, 59, 0, time.UTC)

var (
	errNoCredentials = errors.New("set quorum-secret, or configure a TLS certificate and a CA certificate")
	errUnknownKey    = errors.New("the peer's key does not come from an accepted secret")
)

// clientConfig returns the configuration for dialling host.
func (t *Transport) clientConfig(k kind, host string) (*tls.Config, error) {
	credentials := t.opts.Credentials()
	base, err := t.keys.forClient(credentials)
	if err != nil {
		return nil, err
	}
	config := credentials.restrict(base, k)
	if config.ServerName == "" {
		config.ServerName = host
	}
	if config.VerifyConnection == nil && config.VerifyPeerCertificate == nil {
		config.InsecureSkipVerify = false
	}
	if verify := config.VerifyConnection; verify != nil {
		config.VerifyConnection = func(s tls.ConnectionState) error { return asDistrust(verify(s)) }
	}
	return config, nil
}

// serverConfig returns the configuration for an accepted connection.
func (t *Transport) serverConfig(k kind) (*tls.Config, error) {
	credentials := t.opts.Credentials()
	base, err := t.keys.forServer(credentials)
	if err != nil {
		return nil, err
	}
	config := credentials.restrict(base, k)
	if config.ClientCAs != nil {
		config.ClientAuth = tls.RequireAndVerifyClientCert
	}
	return config, nil
}

// restrict returns a copy of base with the rules that hold at both ends.
func (c Credentials) restrict(base *tls.Config, k kind) *tls.Config {
	config := base.Clone()
	config.MinVersion, config.MaxVersion = tls.VersionTLS13, tls.VersionTLS13
	config.GetConfigForClient = nil // the config it returns would bypass these restrictions
	// Each relayed client costs a handshake, so pipes resume TLS sessions. That is not allowed with configured
	// certificates, because the client ports issue session tickets for those too.
	config.SessionTicketsDisabled = k != kindPipe || len(c.Secrets) == 0
	config.DynamicRecordSizingDisabled = true
	config.NextProtos = []string{k.prefix()} // so the handshake fails if the plain prefix was altered
	return config
}

// asDistrust wraps a non-nil err in quorum.ErrWrongSecret.
func asDistrust(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", quorum.ErrWrongSecret, err)
}

// keyring caches the TLS configuration derived from the latest secrets. It is used for both dialling and accepting.
type keyring struct {
	mu      sync.Mutex
	secrets []string
	config  *tls.Config
}

func (r *keyring) forClient(c Credentials) (*tls.Config, error) {
	if len(c.Secrets) > 0 {
		return r.forSecrets(c.Secrets)
	}
	if c.Client != nil {
		if config, err := c.Client(); config != nil || err != nil {
			return config, err
		}
	}
	return nil, errNoCredentials
}

func (r *keyring) forServer(c Credentials) (*tls.Config, error) {
	if len(c.Secrets) > 0 {
		return r.forSecrets(c.Secrets)
	}
	if c.Server != nil {
		// Without ClientCAs, package tls would trust the system's authorities.
		if config := c.Server(); config != nil && config.ClientCAs != nil {
			return config, nil
		}
	}
	return nil, errNoCredentials
}

func (r *keyring) forSecrets(secrets []string) (*tls.Config, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !slices.Equal(secrets, r.secrets) {
		config, err := configFromSecrets(secrets)
		if err != nil {
			return nil, fmt.Errorf("deriving a key from the quorum secret: %w", err)
		}
		r.secrets, r.config = slices.Clone(secrets), config
	}
	return r.config, nil
}

// configFromSecrets returns a configuration that checks only the public key in the peer's certificate. The handshake
// proves that the peer has the private key. Each result has its own session cache and ticket keys, so no ticket
// outlives its secret.
func configFromSecrets(secrets []string) (*tls.Config, error) {
	var keys []ed25519.PrivateKey
	for _, secret := range secrets {
		seed, err := hkdf.Key(sha256.New, []byte(secret), nil, keyPurpose, ed25519.SeedSize)
		if err != nil {
			return nil, err
		}
		keys = append(keys, ed25519.NewKeyFromSeed(seed))
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: noExpiry}
	// Ed25519 signing needs no source of randomness.
	der, err := x509.CreateCertificate(nil, template, template, keys[0].Public(), keys[0])
	if err != nil {
		return nil, err
	}
	tickets := new(tls.Config) // shared, or each clone of the config would have its own ticket keys
	return &tls.Config{
		WrapSession:        tickets.EncryptTicket,
		UnwrapSession:      tickets.DecryptTicket,
		ClientSessionCache: tls.NewLRUClientSessionCache(quorum.MaxMembers),
		Certificates:       []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: keys[0]}},
		ClientAuth:         tls.RequireAnyClientCert,
		InsecureSkipVerify: true,
		VerifyConnection:   func(s tls.ConnectionState) error { return verifyKey(s.PeerCertificates[0], keys) },
	}, nil
}

func verifyKey(leaf *x509.Certificate, accepted []ed25519.PrivateKey) error {
	for _, key := range accepted {
		if key.Public().(ed25519.PublicKey).Equal(leaf.PublicKey) {
			return nil
		}
	}
	return errUnknownKey
}
